package state

import (
	"encoding/json"
	"errors"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"time"

	"holdfast/cluster/config"
	"holdfast/internal/rules/backupstatus"
	"holdfast/internal/rules/equality"
	"holdfast/internal/rules/findings"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/rules/schemachange"
	"holdfast/internal/rules/verdict"
	"holdfast/internal/system/mariadb/options"
)

// The files through which the programs on a node see each other. Only root can open them, because every user who can
// open a lock file could lock it.
const (
	LockFile       = "/run/holdfast/cluster.lock"
	BackupLockFile = "/run/holdfast/backup.lock"
	ProgressFile   = "/run/holdfast/progress.json"
)

// Question selects the parts of a report. A node answers an unknown one with the smallest report.
type Question string

// The questions.
const (
	Activity      Question = "activity"      // what runs on the node; quick enough to be asked every second
	Health        Question = "health"        // also the server, and what status shows
	Configuration Question = "configuration" // also what check compares between the nodes
	Replicas      Question = "replicas"      // also what can keep writes on one node; it reads the list of all tables
	Certificates  Question = "certificates"  // what the server offers to clients
)

// Report is what a node tells the others about itself. It has no secret. Nodes of different releases read each other's
// reports, so fields are only added.
type Report struct {
	Node        string   `json:"node"`
	IsChanging  bool     `json:"changing"`   // holdfast-cluster, or a program that it started, has the lock of the node
	IsBackingUp bool     `json:"backing_up"` // the same for holdfast-backup
	IsRekeying  bool     `json:"rekeying"`   // the node has a file of rekey
	CanMigrate  bool     `json:"migrates"`   // always true; a node of 0.3 requires it
	Progress    Progress `json:"progress,omitzero"`

	CanRefuseWrites bool `json:"single_writer,omitempty"` // false from a release without SINGLE_WRITER
	CanOpenPort     bool `json:"writer_port,omitempty"`   // false from a release without WRITER_PORT

	Server           *Server              `json:"server,omitempty"`
	ServerError      string               `json:"server_error,omitempty"`
	IsServerSilent   bool                 `json:"server_silent,omitempty"` // it is down or hangs; a refused login is no proof of that
	IsServerHanging  bool                 `json:"server_hangs,omitempty"`  // a query would wait for its timeout
	Addresses        []netip.Addr         `json:"addresses,omitzero"`      // nil after an error
	IsTakeoverSilent bool                 `json:"takeover_silent,omitempty"`
	Versions         map[string]string    `json:"versions,omitempty"`
	PendingRestart   string               `json:"pending_restart,omitempty"` // the reason
	CertificateEnd   time.Time            `json:"certificate_end,omitzero"`
	Backup           *backupstatus.Status `json:"backup,omitempty"`
	Disks            []findings.Disk      `json:"disks,omitempty"`
	FullDirectories  []string             `json:"full_directories,omitempty"`
	Restore          verdict.Restore      `json:"restore,omitzero"`
	IsHalfInstalled  bool                 `json:"half_installed,omitempty"`
	Differences      []string             `json:"differences,omitempty"` // from its settings; only in the answer to another node

	OptionsDigest string     `json:"options_digest,omitempty"` // of server.cnf
	Judgement     *Judgement `json:"judgement,omitempty"`      // only in the answer to another node
	Receipt       *Receipt   `json:"receipt,omitempty"`

	Settings     map[string]string `json:"settings,omitempty"`
	Options      map[string]string `json:"options,omitempty"`
	Events       *Events           `json:"events,omitempty"`
	LacksMetrics bool              `json:"no_metrics,omitempty"`
	DownLinks    []CorosyncLink    `json:"down_links,omitempty"`

	AreAppliersSized bool `json:"sized_appliers,omitempty"` // their number in Options follows from the machine

	Equality  *equality.Pulse     `json:"equality,omitempty"` // only in a pulse
	Alter     *schemachange.Pulse `json:"alter,omitempty"`    // the same
	Alerts    *verdict.AlertPulse `json:"alerts,omitempty"`   // the same
	Replica   *Replica            `json:"replica,omitempty"`
	Samples   *Samples            `json:"samples,omitempty"`
	GTIDs     *GTIDs              `json:"gtids,omitempty"`
	ClientTLS *ClientTLS          `json:"client_tls,omitempty"`
	Fencing   *FenceReport        `json:"fencing,omitempty"`
	BackupRun *BackupRun          `json:"backup_run,omitempty"`
}

// Progress is the part of a node in its last request.
type Progress struct {
	Request    string            `json:"request"`
	IsRunning  bool              `json:"running"`
	Outcome    nodestate.Outcome `json:"outcome"`
	HasChanged bool              `json:"changed"`
	Count      int               `json:"count"`    // of all messages
	Messages   []string          `json:"messages"` // the last ones
	Error      string            `json:"error,omitempty"`
	IsUndone   bool              `json:"undone,omitempty"` // after the failure, the server runs with its old files again
}

// Events are the scheduled events of a server.
type Events struct {
	IsSchedulerOn bool             `json:"scheduler"`
	ByName        map[string]Event `json:"by_name"` // DATABASE.NAME
}

// Event is a scheduled event on one server.
type Event struct {
	State string `json:"state"` // ENABLED, DISABLED or SLAVESIDE_DISABLED
	// IsGuarded: it works only if it has changed a row, as in the handbook, so it may run on several nodes.
	IsGuarded bool `json:"guarded,omitempty"`
}

// Progress reads the part of this node in its last request.
func (o *Observation) Progress() Progress {
	var p Progress
	_ = json.Unmarshal([]byte(o.Read(ProgressFile)), &p) // there is none before the first request after a boot
	p.IsRunning = p.Outcome == nodestate.Pending && !o.Unit(Worker).IsDown()
	if p.Outcome == nodestate.Failed {
		trial := o.Trial()
		p.IsUndone = trial.IsUndone && trial.Request == p.Request
	}
	return p
}

// Report returns the report of this node.
func (o *Observation) Report(q Question) Report {
	r := Report{Node: o.Node, CanMigrate: true, IsChanging: o.IsLocked(LockFile), IsBackingUp: o.IsLocked(BackupLockFile), Progress: o.Progress()}
	r.IsRekeying, r.CanRefuseWrites, r.CanOpenPort = o.hasRekeyFile(), true, true
	if q == Replicas {
		r.Replica = o.replica()
	}
	if seqno, isAsked := q.gtidSeqno(); isAsked {
		r.GTIDs = o.gtids(seqno)
	}
	r.Samples = o.samples(q)
	if q == Certificates {
		r.ClientTLS = o.clientTLS()
	} else if q == BackupProgress {
		r.BackupRun = o.backupRun()
	} else if q == Receipts {
		r.Receipt = o.receipt()
	} else if q.isAboutFencing() {
		r.Fencing = o.fenceReport(o.NodeSettings(), q)
	}
	if q != Health && q != Configuration {
		return r
	}
	Together(
		func() { r.CertificateEnd = o.CertificateEnd() },
		func() { r.Versions = o.Versions() },
		func() { r.PendingRestart = o.pendingRestart() },
		func() { r.IsHalfInstalled = o.SavedCIB().Turn().Node == o.Node && o.IsHalfInstalled() },
		func() { r.SetServer(o.Server()) },
		func() { o.addQuickFacts(&r) })
	if s, err := o.Settings(); err == nil {
		r.Settings, r.OptionsDigest = s.Shared(), o.optionsDigest()
	}
	if q == Configuration {
		r.Options, r.Events, r.LacksMetrics = o.sharedOptions(), o.events(), !o.Exists(MetricsFile)
		r.DownLinks = o.downLinks()
		r.AreAppliersSized = r.Options[Appliers] == o.OwnOptions().Get(Appliers)
	}
	return r
}

// Pulse returns the part of the report that needs no program and no server. It is short enough to be sent every second.
func (o *Observation) Pulse() Report {
	r := Report{Node: o.Node, IsChanging: o.IsLocked(LockFile)}
	if o.addQuickFacts(&r); r.Backup != nil {
		r.Backup.Notes, r.Backup.Replay, r.Backup.Problem = nil, "", ""
	}
	return r
}

func (o *Observation) addQuickFacts(r *Report) {
	r.Addresses, r.IsTakeoverSilent = o.Addresses(), verdict.IsTakeoverSilent(o.Stat(verdict.AliveFile).Modified, o.Now())
	r.Disks, r.FullDirectories, r.Restore = o.Disks(), o.FullDirectories(), o.Restore()
	_ = json.Unmarshal([]byte(o.Read(backupstatus.StatusFile)), &r.Backup) // there is none without holdfast-backup
}

// LinkProblem returns what holdfast-takeover.service has found on the links of this node, with the remedy; or "".
func (o *Observation) LinkProblem() string { return strings.TrimSpace(o.Read(verdict.AliveFile)) }

// SetServer sets the state of the server, or why it is unknown.
func (r *Report) SetServer(server Server, err error) {
	if err != nil {
		r.ServerError, r.IsServerSilent = err.Error(), errors.Is(err, ErrServerDown) || errors.Is(err, ErrSilent)
		r.IsServerHanging = errors.Is(err, ErrSilent)
	} else {
		r.Server, r.Equality = &server, server.Pulse
	}
}

// Settings reads the settings of this node.
func (o *Observation) Settings() (config.Settings, error) {
	return config.Parse(config.File, o.Read(config.File), o.Node)
}

// Reports returns the reports of this node and of the other nodes that answer, by node.
func (o *Observation) Reports(q Question) map[string]Report {
	return once(o, "reports "+string(q), func() map[string]Report {
		reports := map[string]Report{}
		var own Report
		var answers [][]byte
		Together(func() { own = o.Report(q) }, func() { answers = o.Ask(string(q)) })
		for _, answer := range answers {
			if r := (Report{}); json.Unmarshal(answer, &r) == nil {
				reports[r.Node] = r
			}
		}
		reports[o.Node] = own
		return reports
	})
}

func (o *Observation) pendingRestart() string {
	switch file := o.ChangedOptionFile(); {
	case o.NeedsReboot():
		return "new packages need a reboot"
	case o.UsesOldLibraries():
		return "upgraded libraries are not in use"
	case file != "":
		return file + " has changed"
	}
	return ""
}

var (
	// ownOption matches the options that are meant to differ between nodes, or that can follow the size of a machine.
	ownOption = regexp.MustCompile(`^(wsrep_node_|wsrep_sst_(receive_address|donor)|server_id|gtid_domain_id|log_bin$|report_|bind_address|innodb_buffer_pool_|` +
		`auto_increment_offset|(ist\.recv|gmcast\.listen)_|gmcast\.segment|ssl_(cert|key)$|socket\.ssl_(cert|key)$|sst\.t(cert|key)$)`)
	secretOption = regexp.MustCompile(`(?i)passw|_auth$|secret|token|filekey|(encrypt|access|api)_?key|_init_|^init_`)
	// secretValue matches the arguments of a program, as in inno-backup-opts, and a URL with a password.
	secretValue = regexp.MustCompile(`(?i)(passw(or)?d|secret|token|key)[= ]|(^|[ "'])-p\S|//[^/]*:[^/]*@`)
)

// sharedOptions returns the options of the server that should be the same on all nodes.
func (o *Observation) sharedOptions() map[string]string {
	sizes := Capacity{}.Sizes() // those of the own file follow from each machine
	delete(sizes, Appliers)     // release 0.3 compares them
	all := without(o.Options(), slices.DeleteFunc(o.OwnOptions(), func(own options.Option) bool { return sizes[own.Name] == 0 }))
	shared := slices.Concat(all, options.ParseProvider(all.Get(Provider))).Map()
	maps.DeleteFunc(shared, func(name, value string) bool {
		return name == Provider || name == GCache || ownOption.MatchString(name) || secretOption.MatchString(name) || secretValue.MatchString(value)
	})
	return shared
}

// EventsQuery returns the state of the scheduler, and then that of each event.
const EventsQuery = `SELECT '', @@GLOBAL.event_scheduler;
SELECT CONCAT(db, '.', name), status, UPPER(CONVERT(body USING latin1)) LIKE '%ROW\_COUNT()%' FROM mysql.event`

func (o *Observation) events() *Events {
	if !o.Unit(MariaDB).IsActive() {
		return nil
	}
	rows, err := o.Query(EventsQuery, quickQuery)
	if err != nil || len(rows) == 0 {
		return nil
	}
	events := Events{IsSchedulerOn: slices.Contains(rows[0], "ON"), ByName: map[string]Event{}}
	for _, row := range rows[1:] {
		if len(row) == 3 {
			events.ByName[row[0]] = Event{State: row[1], IsGuarded: row[2] == "1"}
		}
	}
	return &events
}
