package check

import (
	"context"
	"fmt"
	"io"
	"os"
	"time"

	"holdfast/cib"
	"holdfast/crmbridge/archive"
	"holdfast/crmbridge/journal"
	"holdfast/crmbridge/kernel"
	"holdfast/crmbridge/unit"
	"holdfast/internal/rules/backupstatus"
	"holdfast/internal/rules/findings"
	"holdfast/internal/system/corosync"
	"holdfast/internal/system/pacemaker"
)

// Print prints each finding with its remedy, and then the number of problems: warnings and errors
// together.
func Print(out io.Writer, found []findings.Finding) {
	problems := 0
	for _, f := range found {
		fmt.Fprintf(out, "%-8s %s: %s\n", f.Grade, f.Check, f.What)
		if f.Remedy != "" {
			fmt.Fprintf(out, "%-8s   -> %s\n", "", f.Remedy)
		}
		if f.Grade != findings.OK {
			problems++
		}
	}
	fmt.Fprintf(out, "\nProblems found: %d\n", problems)
}

// requestTimeout is the timeout for reading the quorum, and for reading the CIB.
const requestTimeout = 30 * time.Second

// Run runs all checks on this node. Good results are findings too, with the grade OK. A service
// that cannot be reached is a finding, not an error.
func Run(ctx context.Context, store archive.Store) []findings.Finding {
	found := []findings.Finding{checkClock(kernel.ReadClock()), checkPersistentJournal("/var/log/journal")}
	found = append(found, checkDaemon(unit.ReadState(ctx, journal.Unit)), checkQuorum(readQuorum(ctx)))
	if settings, err := corosync.ReadSettings(ctx); err == nil { // otherwise checkQuorum has reported it
		found = append(found, findings.Token(settings.Token))
	}
	state, status, err := readCluster(ctx)
	if err != nil {
		found = append(found, findings.Fail("Pacemaker", err.Error(), "if Pacemaker is stopped, start it; otherwise run crmbridge doctor as root or as a member of the group haclient"))
	} else {
		found = append(found, checkCluster(state, status)...)
	}
	found = append(found, checkCertificate(ServerCertificate, time.Now())...)
	found = append(found, checkBackup(backupstatus.StatusFile, time.Now())...)
	kept, err := store.Summarize()
	found = append(found, checkKept(kept, err, time.Now()))
	return append(found, checkJournal(journal.Read(ctx))...)
}

// checkClock checks that the clock of this node is synchronised. c and err are the results of
// kernel.ReadClock.
func checkClock(c kernel.Clock, err error) findings.Finding {
	if err != nil {
		return findings.Warn("Clock", err.Error(), "")
	}
	return findings.Clock(c.Synchronized, c.MaxError)
}

// checkPersistentJournal checks that dir exists. Only then journald keeps the journal when the node
// restarts (journald.conf(5), Storage=auto).
func checkPersistentJournal(dir string) findings.Finding {
	const name = "Journal on disk"
	if _, err := os.Stat(dir); err != nil {
		return findings.Warn(name, fmt.Sprintf("%v: the journal is only in memory, so after a power cut crmbridge lacks the events before it, and when the service was lost", err),
			"mkdir -p /var/log/journal && systemd-tmpfiles --create --prefix /var/log/journal && systemctl restart systemd-journald")
	}
	return findings.Good(name, dir+" exists")
}

// checkDaemon checks that systemd can be reached, and that the daemon is running. s and err are the
// results of unit.ReadState.
func checkDaemon(s unit.State, err error) findings.Finding {
	const name = "Daemon"
	switch {
	case err != nil:
		return findings.Fail("systemd", err.Error(), "start dbus: systemctl start dbus.socket")
	case s.Active != "active":
		return findings.Fail(name, fmt.Sprintf("the crmbridge daemon is not running: its unit is %s (%s)", s.Active, s.Sub),
			"systemctl start holdfast-crmbridge; if the start fails, journalctl -u holdfast-crmbridge shows the reason")
	}
	return findings.Good(name, "running since "+s.Changed.Real.Local().Format(time.DateTime))
}

// readQuorum reads from Corosync whether this partition is quorate.
func readQuorum(ctx context.Context) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	c, err := corosync.NewDialer().Dial(ctx, "quorum")
	if err != nil {
		return false, err
	}
	defer c.Close()
	q, err := corosync.FollowQuorum(ctx, c)
	if err != nil {
		return false, err
	}
	for {
		e, err := q.Next(ctx)
		if err != nil || e.Kind == corosync.QuorumChanged {
			return e.Quorate, err
		}
	}
}

// checkQuorum checks that Corosync can be reached and that this partition is quorate. quorate and
// err are the results of readQuorum.
func checkQuorum(quorate bool, err error) findings.Finding {
	switch {
	case err != nil:
		return findings.Fail("Corosync", err.Error(), "if Corosync is stopped, start it; otherwise run crmbridge doctor as root or with the primary group haclient")
	case !quorate:
		return findings.Fail("Corosync", "this node has no quorum", "run corosync-quorumtool -s to see which nodes are missing; check the network between the nodes")
	}
	return findings.Good("Corosync", "running, and this node has quorum")
}

// readCluster reads the whole CIB, and the status that Pacemaker derives from it.
func readCluster(ctx context.Context) (cib.State, *pacemaker.Status, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	cluster := pacemaker.New()
	state, err := cluster.CIB(ctx)
	if err != nil {
		return state, nil, err
	}
	status, err := cluster.WholeStatus(ctx)
	return state, status, err
}

// checkKept checks that the records for reports are saved, and intact. s and err are the results of archive.Store.Summarize.
func checkKept(s archive.Summary, err error, now time.Time) findings.Finding {
	const name = "Kept records"
	const remedy = "free the disk of /var/lib, and start the daemon; journalctl -u holdfast-crmbridge shows why it does not save"
	switch {
	case err != nil:
		return findings.Warn(name, err.Error(), "run crmbridge doctor as root")
	case len(s.Damaged) > 0:
		return findings.Warn(name, fmt.Sprintf("%d files are damaged, for example %s", len(s.Damaged), s.Damaged[0]), "delete the file; within an hour, the daemon copies it from another node")
	case s.FirstDay == "":
		return findings.Warn(name, "there are none; the daemon saves the first a minute after its start", remedy)
	case now.Sub(s.Saved) > 5*archive.SaveInterval:
		return findings.Warn(name, "nothing was saved since "+s.Saved.Local().Format(time.DateTime), remedy)
	}
	return findings.Good(name, "they go back to "+s.FirstDay)
}

// checkJournal checks that this node's journal has entries of crmbridge, and that none of them was
// removed or altered. It does not detect that the
// newest entries are missing. l and err are the results of journal.Read.
func checkJournal(l *journal.Log, err error) []findings.Finding {
	const name = "Records"
	switch {
	case err != nil:
		return []findings.Finding{findings.Fail(name, err.Error(), "run crmbridge doctor as root or as a member of the group systemd-journal")}
	case l.Len() == 0:
		return []findings.Finding{findings.Fail(name, "the journal of this node has no entries of crmbridge", "systemctl enable --now holdfast-crmbridge")}
	}
	found := []findings.Finding{findings.Good(name, fmt.Sprintf("the journal has %d entries of crmbridge", l.Len()))}
	if _, problems := l.Verify(); len(problems) > 0 {
		found = append(found, findings.Fail("Chain", fmt.Sprintf("journal entries of crmbridge are missing or altered: %d problems", len(problems)), "crmbridge verify lists the problems"))
	}
	if l.Foreign > 0 {
		found = append(found, findings.Warn("Chain", fmt.Sprintf("%d journal entries have the identifier crmbridge, but the crmbridge daemon did not write them", l.Foreign), "journalctl SYSLOG_IDENTIFIER=crmbridge -o verbose shows the program (_EXE) and the user (_UID) of each entry"))
	}
	if _, err := l.Records(); err != nil {
		found = append(found, findings.Fail(name, err.Error(), ""))
	}
	return found
}
