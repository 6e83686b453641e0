package catalog

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"holdfast/internal/rules/gtid"
)

// Snapshot is a snapshot in the restic repository, as "restic snapshots --json" prints it.
type Snapshot struct {
	ID       string    `json:"id"`
	Time     time.Time `json:"time"`
	Hostname string    `json:"hostname"`
	Tags     []string  `json:"tags"`
}

// The values of the tag "holdfast", which state what a snapshot contains.
const (
	kindFull        = "full"
	kindIncremental = "incremental"
	kindProof       = "proof"
	kindLogs        = "logs"
	kindReplay      = "replay"
	kindFault       = "fault"
)

// Backup is a copy of all data of one node. It is a backup in the sense of the manual only if its
// Proof says so.
type Backup struct {
	ID    string
	Base  string // the backup that this one continues; "" for a full one
	Node  string
	Begun time.Time
	Time  time.Time // when the copy was complete; zero: unknown, see Read
	Size  int64     // of the restored data, in bytes

	Cluster string   // uuid of the Galera cluster
	Seqno   int64    // the last transaction in Galera's count
	GTID    GTID     // the last transaction in the binary logs; zero without wsrep_gtid_mode
	Last    Position // the last one of them that has a seqno; zero in a backup of an earlier release

	// LSN is InnoDB's position, from which the next incremental copy continues. It means something
	// only to the same server process: a state transfer replaces the data, and needs a restart.
	LSN           string
	ServerStarted int64 // in seconds since 1970
	Version       string

	// Lists for messages: the tables whose rows Galera does not replicate, and the key files of encrypted tables.
	Unreplicated, KeyFiles string
	HasKeys                bool       // the backup contains these files
	KeyService             KeyService // instead of files

	Proof  Proof
	Replay Replay

	snapshots   []string  // ids in the repository: the copy, then its proofs and replays
	firstProven time.Time // by any of its proofs; zero: never
}

// Proof is the result of a restore into a scratch server.
type Proof struct {
	Time    time.Time // zero: the backup was not restored yet
	Counted int64     // the tables whose rows were counted, and compared with the cluster
	Tables  int64     // all tables, except those of the server itself
	Problem string    // why the backup cannot be used; "" if it can
}

// IsTested reports whether the backup was restored and found complete, and still can be restored while its keys exist.
func (b Backup) IsTested() bool { return !b.Proof.Time.IsZero() && b.Proof.Problem == "" }

// IsProven reports whether the backup is tested, and can also be restored after the loss of all nodes.
func (b Backup) IsProven() bool { return b.IsTested() && b.KeyProblem() == "" }

// IsFull reports whether the backup needs no other one.
func (b Backup) IsFull() bool { return b.Base == "" }

// Kind returns "full" or "incremental".
func (b Backup) Kind() string {
	if b.IsFull() {
		return kindFull
	}
	return kindIncremental
}

// String describes the result for a list.
func (p Proof) String() string {
	switch {
	case p.Time.IsZero():
		return "not restored yet"
	case p.Problem != "":
		return "cannot be used: " + p.Problem
	}
	return fmt.Sprintf("proven: counted %d of %d tables", p.Counted, p.Tables)
}

// Room returns the free space that a copy or a restore of the backup needs, in bytes.
func (b Backup) Room() int64 { return b.Size * 11 / 10 }

// Cursor returns the point in the binary logs at which the backup ends.
func (b Backup) Cursor() Cursor {
	if b.GTID.IsZero() {
		return Cursor{}
	}
	if b.Last.Seqno == 0 {
		return Cursor{GTID: b.GTID, Last: Position{Number: b.GTID.Seqno, Seqno: b.Seqno}, Seqno: b.Seqno, exactOn: b.Node}
	}
	return Cursor{GTID: b.GTID, Last: b.Last, Seqno: b.Seqno}
}

// Snapshot returns the id of the copy in the repository.
func (b Backup) Snapshot() string { return b.snapshots[0] }

// Catalog is the content of the repository.
type Catalog struct {
	Backups []Backup // the oldest first
	Logs    []Logs
	Faults  []Fault // the oldest first
	// Unreadable are the reasons why snapshots of the store are not in the catalog.
	Unreadable []string

	orphans []string // proofs and replays of backups that do not exist any more
}

// UnreadableRemedy is what to do about unreadable snapshots.
const UnreadableRemedy = "repair the store, as in DAMAGED STORE of man holdfast-backup"

// DescribeUnreadable returns the problem of a catalog with unreadable snapshots.
func (c Catalog) DescribeUnreadable() string {
	text := "the list of the backup store is not complete: " + c.Unreadable[0]
	if more := int64(len(c.Unreadable) - 1); more > 0 {
		text += ", and " + FormatCount(more, "more snapshot")
	}
	return text
}

// clockSlack is how far the clocks of two nodes may differ.
const clockSlack = time.Hour

// Read returns the content of a repository. It ignores snapshots of other programs.
//
// If a snapshot is from the future, the clock of its node was wrong. Its time is then unknown, and
// it counts as the oldest one. Otherwise it would count as the newest one for years, and retention
// would delete all others.
func Read(snapshots []Snapshot, now time.Time) Catalog {
	var c Catalog
	proofs := map[string][]Snapshot{}
	for _, s := range snapshots {
		tags := s.values()
		isResult := tags["holdfast"] == kindProof || tags["holdfast"] == kindReplay
		if !isResult && s.Time.After(now.Add(clockSlack)) {
			s.Time = time.Time{}
		}
		switch tags["holdfast"] {
		case kindFull, kindIncremental:
			if b, err := readBackup(s, tags); err != nil {
				c.Unreadable = append(c.Unreadable, err.Error())
			} else {
				c.Backups = append(c.Backups, b)
			}
		case kindLogs:
			if l, err := readLogs(s, tags); err != nil {
				c.Unreadable = append(c.Unreadable, err.Error())
			} else {
				c.Logs = append(c.Logs, l)
			}
		case kindFault:
			c.Faults = append(c.Faults, readFault(s, tags))
		case kindProof, kindReplay:
			proofs[tags["id"]] = append(proofs[tags["id"]], s)
		}
	}
	slices.SortFunc(c.Backups, func(a, b Backup) int {
		return cmp.Or(a.Time.Compare(b.Time), cmp.Compare(a.ID, b.ID))
	})
	slices.SortFunc(c.Logs, func(a, b Logs) int { return a.Time.Compare(b.Time) })
	for i := range c.Backups {
		b := &c.Backups[i]
		for _, s := range proofs[b.ID] {
			b.snapshots = append(b.snapshots, s.ID)
			b.addResult(s)
		}
		delete(proofs, b.ID)
	}
	for _, rest := range proofs {
		for _, s := range rest {
			c.orphans = append(c.orphans, s.ID)
		}
	}
	c.markBrokenChains()
	return c.WithFaults()
}

// addResult sets the proof or the replay of a backup from a snapshot, unless the backup has a newer
// one. A skipped replay never replaces a result.
func (b *Backup) addResult(s Snapshot) {
	if s.values()["holdfast"] == kindProof {
		p := readProof(s)
		if !p.Time.Before(b.Proof.Time) {
			b.Proof = p
		}
		if p.Problem == "" && (b.firstProven.IsZero() || p.Time.Before(b.firstProven)) {
			b.firstProven = p.Time
		}
		return
	}
	r := readReplay(s)
	if r.hasResult() == b.Replay.hasResult() && !r.Time.Before(b.Replay.Time) || r.hasResult() && !b.Replay.hasResult() {
		b.Replay = r
	}
}

// markBrokenChains sets the problem of the backups that cannot be restored any more, because one
// that they continue is missing or damaged.
func (c Catalog) markBrokenChains() {
	for i := range c.Backups {
		b := &c.Backups[i]
		chain, err := c.Chain(*b)
		if err != nil {
			b.Proof.Problem = err.Error()
			continue
		}
		for _, base := range chain[:len(chain)-1] {
			if base.Proof.Problem != "" && b.Proof.Problem == "" {
				b.Proof.Problem = "it continues " + base.ID + ", which cannot be used"
			}
		}
	}
}

// readBackup returns the backup that a snapshot and its tags describe, without its proof.
func readBackup(s Snapshot, tags map[string]string) (Backup, error) {
	b := Backup{
		ID: tags["id"], Base: tags["base"], Node: s.Hostname, Time: s.Time, Cluster: tags["cluster"],
		LSN: tags["lsn"], Version: tags["version"], snapshots: []string{s.ID},
		Unreplicated: unescape(tags["unreplicated"]), KeyFiles: unescape(tags["keys"]), HasKeys: tags["keys-stored"] != "",
		KeyService: KeyService(tags["key-service"]),
	}
	var errs [6]error
	var begun int64
	begun, errs[0] = strconv.ParseInt(tags["begun"], 10, 64)
	b.Size, errs[1] = strconv.ParseInt(tags["size"], 10, 64)
	b.Seqno, errs[2] = strconv.ParseInt(tags["seqno"], 10, 64)
	b.ServerStarted, errs[3] = strconv.ParseInt(tags["started"], 10, 64)
	b.Last, errs[5] = parsePosition(tags["last"])
	if text := tags["gtid"]; text != "" {
		b.GTID, errs[4] = gtid.Parse(text)
	}
	if err := errors.Join(errs[:]...); err != nil {
		return b, fmt.Errorf("the snapshot %s has wrong tags: %w", s.ID, err)
	}
	if !b.Time.IsZero() {
		b.Begun = time.Unix(begun, 0)
	}
	return b, nil
}

// Tags returns the tags of a new backup, which Read reads.
func (b Backup) Tags() []string {
	number := func(n int64) string { return strconv.FormatInt(n, 10) }
	return tags("holdfast", b.Kind(), "id", b.ID, "base", b.Base, "begun", number(b.Begun.Unix()), "size", number(b.Size),
		"cluster", b.Cluster, "seqno", number(b.Seqno), "gtid", b.GTID.String(), "last", b.Last.String(), "lsn", b.LSN,
		"started", number(b.ServerStarted), "version", b.Version, "unreplicated", escape(b.Unreplicated), "keys", escape(b.KeyFiles),
		"keys-stored", map[bool]string{true: "yes"}[b.HasKeys], "key-service", string(b.KeyService))
}

// Notes returns a sentence for each thing that the backup cannot bring back.
func (b Backup) Notes() []string {
	var notes []string
	if b.Unreplicated != "" {
		notes = append(notes, "Galera does not replicate the rows of these tables, so the backup has only the rows that were written on "+
			b.Node+" until then; convert the tables to InnoDB: "+b.Unreplicated)
	}
	if b.KeyService == OutsideService {
		notes = append(notes, "the backup does not contain the keys of encrypted tables, and no restore works without them; "+
			"keep a copy outside of the cluster: "+b.KeyFiles)
	}
	return notes
}

// readProof returns the result of a restore, which is in the tags of a snapshot.
func readProof(s Snapshot) Proof {
	tags := s.values()
	p := Proof{Time: s.Time, Problem: tags["problem"]}
	p.Counted, _ = strconv.ParseInt(tags["counted"], 10, 64) // for messages only
	p.Tables, _ = strconv.ParseInt(tags["tables"], 10, 64)
	return p
}

// Tags returns the tags of the proof of a backup.
func (p Proof) Tags(id string) []string {
	return tags("holdfast", kindProof, "id", id, "counted", strconv.FormatInt(p.Counted, 10),
		"tables", strconv.FormatInt(p.Tables, 10), "problem", p.Problem)
}

// Of returns the part of the catalog that belongs to one Galera cluster. A restored cluster has a
// new UUID, and uses the same GTIDs again. So the backups and binary logs of two clusters must not
// be mixed.
func (c Catalog) Of(cluster string) Catalog {
	c.Backups = slices.DeleteFunc(slices.Clone(c.Backups), func(b Backup) bool { return b.Cluster != cluster })
	c.Logs = slices.DeleteFunc(slices.Clone(c.Logs), func(l Logs) bool { return l.Cluster != cluster })
	c.Faults = slices.DeleteFunc(slices.Clone(c.Faults), func(f Fault) bool { return f.Cluster != cluster })
	return c
}

// Clusters returns the UUIDs of the Galera clusters that have backups.
func (c Catalog) Clusters() []string {
	var clusters []string
	for _, b := range c.Backups {
		if !slices.Contains(clusters, b.Cluster) {
			clusters = append(clusters, b.Cluster)
		}
	}
	return clusters
}

// Find returns the backup with an id.
func (c Catalog) Find(id string) (Backup, bool) {
	i := slices.IndexFunc(c.Backups, func(b Backup) bool { return b.ID == id })
	if i < 0 {
		return Backup{}, false
	}
	return c.Backups[i], true
}

// Chain returns what has to be restored for a backup, in this order: the full backup, the
// incremental ones, and the backup itself. It returns an error if one is missing, but does not
// check whether they are proven.
func (c Catalog) Chain(b Backup) ([]Backup, error) {
	chain := []Backup{b}
	for !chain[0].IsFull() {
		base, ok := c.Find(chain[0].Base)
		if !ok || len(chain) > len(c.Backups) {
			return nil, fmt.Errorf("it needs the backup %s, which is not in the store", chain[0].Base)
		}
		chain = slices.Insert(chain, 0, base)
	}
	return chain, nil
}

// newestTested returns the last backup that match accepts and that is tested.
func (c Catalog) newestTested(match func(Backup) bool) (Backup, bool) {
	for _, b := range slices.Backward(c.Backups) {
		if b.IsTested() && match(b) {
			return b, true
		}
	}
	return Backup{}, false
}

// anyBackup makes newestTested accept each tested backup.
func anyBackup(Backup) bool { return true }
