package verdict

import (
	"time"

	"holdfast/internal/findings"
)

// Gist is the part of a verdict whose change is worth an alert.
type Gist struct {
	Level            Level `json:"level"`
	SurvivesLoss     bool  `json:"survives_loss"`
	HasFailedFencing bool  `json:"failed_fencing"`
	// FullDisks has the node and the grade of each disk that fills up. Another warning must not hide it for days.
	FullDisks string `json:"full_disks,omitempty"`
	// Unequal has the nodes that differ or were outvoted, for the same reason.
	Unequal string `json:"unequal,omitempty"`
}

// Gist returns the gist of the verdict.
func (v Verdict) Gist() Gist {
	g := Gist{Level: v.Level, SurvivesLoss: v.SurvivesLoss}
	for _, n := range v.Nodes {
		g.HasFailedFencing = g.HasFailedFencing || n.Fencing == FencingFailed
		if n.Difference.Count > 0 || n.Outvoted != "" {
			g.Unequal += n.Name + " "
		}
		for _, disk := range n.Disks {
			if grade := disk.Judge(n.Name).Grade; grade != findings.OK {
				g.FullDisks += n.Name + ":" + string(grade) + " "
			}
		}
	}
	return g
}

func (g Gist) isDown() bool { return g.Level == Critical || g.Level == Unknown }

const (
	// alertWindow is a number of verdicts, one a second. Half of it outlasts a failover, and the time for which Corosync
	// waits for a lost node by default.
	alertWindow = 20
	alertRetry  = time.Minute
)

// Alerts decides when the alert command runs.
type Alerts struct {
	Told   Gist // what the command has last reported with success
	recent []Gist
	failed time.Time
}

// NewAlerts returns the state after a boot, in which a healthy cluster is no news.
func NewAlerts() Alerts { return Alerts{Told: Gist{Level: OK, SurvivesLoss: true}} }

// IsDue takes each verdict, and reports whether the command must run for it. The majority of the last verdicts counts, so one
// second neither causes an alert nor prevents one.
func (a *Alerts) IsDue(g Gist, now time.Time) bool {
	a.recent = append(a.recent[max(0, len(a.recent)-alertWindow+1):], g)
	like := 0
	for _, other := range a.recent {
		if other == g || other.isDown() && g.isDown() && !a.Told.isDown() {
			like++
		}
	}
	return g != a.Told && 2*like > alertWindow && now.Sub(a.failed) >= alertRetry
}

// Record takes the result of a run of the command.
func (a *Alerts) Record(g Gist, hasSucceeded bool, now time.Time) {
	if hasSucceeded {
		a.Told = g
	} else {
		a.failed = now
	}
}
