// Package findings judges the clock, fencing, certificates and timing, for every program that reports on them. So
// crmbridge doctor, holdfast-cluster check and the verdict have the same limits and the same remedies. It does no I/O.
package findings

import (
	"fmt"
	"time"
)

// Grade is the severity of a finding.
type Grade string

// The grades.
const (
	OK      Grade = "ok"
	Warning Grade = "warning" // records are less exact, or the cluster is slower than it could be
	Error   Grade = "error"   // records are missing, or the cluster is not safe
)

// Finding is the result of one check, and the remedy.
type Finding struct {
	Check  string `json:"check"`
	Grade  Grade  `json:"grade"`
	What   string `json:"what"`
	Remedy string `json:"remedy,omitempty"`
}

// Good returns a finding without a problem.
func Good(check, what string) Finding { return Finding{check, OK, what, ""} }

// Warn returns a finding with the grade [Warning].
func Warn(check, what, remedy string) Finding { return Finding{check, Warning, what, remedy} }

// Fail returns a finding with the grade [Error].
func Fail(check, what, remedy string) Finding { return Finding{check, Error, what, remedy} }

// String returns the finding with its remedy, as one sentence.
func (f Finding) String() string {
	if f.Remedy == "" {
		return f.What
	}
	return f.What + "; " + f.Remedy
}

// Clock judges the clock of a node. maxError is 0 if it is unknown.
func Clock(isSynchronised bool, maxError time.Duration) Finding {
	const name, good = "Clock", "the clock is synchronised"
	switch {
	case !isSynchronised:
		return Warn(name, "the clock is not synchronised, so you cannot compare the times in the logs of two nodes",
			"install chrony, or check its time servers with: chronyc sources")
	case maxError > 0:
		return Good(name, fmt.Sprintf("%s, maximum error %v", good, maxError.Round(time.Microsecond)))
	}
	return Good(name, good)
}

// ExpiryWarning is how long before its end a certificate is a problem. The timer renews it 60 days before.
const ExpiryWarning = 30 * 24 * time.Hour

// Certificate judges the end of a certificate. name begins the sentence. An expired certificate does not affect
// existing connections, so a failover would be the first thing to fail.
func Certificate(name string, end, now time.Time, remedy string) Finding {
	const check = "Certificate"
	date := end.UTC().Format(time.DateTime) + " UTC"
	switch {
	case !now.Before(end):
		return Fail(check, name+" expired on "+date+", so new connections fail", remedy)
	case end.Sub(now) < ExpiryWarning:
		return Warn(check, name+" expires on "+date, remedy)
	}
	return Good(check, name+" is valid until "+date)
}
