package restore

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"holdfast/backup/catalog"
	"holdfast/backup/server"
	"holdfast/backup/shortfall"
	"holdfast/internal/base/sqltext"
	"holdfast/internal/rules/bootstrap"
	"holdfast/internal/rules/wsrep"
	"holdfast/internal/system/binlog"
)

// readPresent returns what the nodes have now. Without Pacemaker, it knows only this node.
func (h Restorer) readPresent(ctx context.Context) (p present, err error) {
	p = present{time: time.Now(), node: h.Node}
	if state, err := h.Server.ReadState(ctx); err == nil && !(bootstrap.Position{UUID: state.Cluster()}).IsNone() {
		p.running = state.Cluster()
		p.applied, _ = h.Server.ReadApplied(ctx) // a server outside of the primary component refuses
		return p, nil
	}
	if h.Cluster == nil { // "restore files" also works on a machine that is no node
		h.Host, _ = h.ConnectToPacemaker(ctx)
	}
	p.clusters, p.isPartial = map[string]string{}, h.Cluster == nil
	if h.Cluster != nil {
		if p.running, err = h.runningCluster(ctx); err != nil || p.running != "" {
			return present{time: p.time, running: p.running}, err
		}
		if p.clusters, err = h.Cluster.DataUUIDs(ctx); err != nil {
			return p, err
		}
	}
	if state, written := h.readGrastate(ctx); !written.IsZero() && !state.Position.IsNone() {
		p.clusters[p.node], p.stopped, p.wasLast = state.Position.UUID, written, state.IsClean() && state.SafeToBootstrap
	}
	return p, nil
}

// runningCluster returns the UUID of the Galera cluster; "" if no node is promoted.
func (h Restorer) runningCluster(ctx context.Context) (string, error) {
	nodes, err := h.Cluster.Nodes(ctx)
	if err != nil || !slices.ContainsFunc(nodes, func(n catalog.Node) bool { return n.Promoted }) {
		return "", err
	}
	return h.Cluster.GaleraUUID(ctx)
}

// readGrastate returns grastate.dat of this node, and when it was written; zero values if the data are damaged.
func (h Restorer) readGrastate(ctx context.Context) (wsrep.Grastate, time.Time) {
	l, err := h.Server.ReadLayout(ctx)
	if err != nil {
		return wsrep.Grastate{}, time.Time{}
	}
	path := filepath.Join(l.Datadir, "grastate.dat")
	text, _ := os.ReadFile(path) // the parser refuses an empty text
	state, err := wsrep.ParseGrastate(text)
	info, statError := os.Stat(path)
	if err != nil || statError != nil {
		return wsrep.Grastate{}, time.Time{}
	}
	return state, info.ModTime()
}

// findTableShortfalls returns the tables of restored data that cannot be read, and those that were created since the
// backup b with an engine that Galera does not replicate.
func findTableShortfalls(ctx context.Context, restored server.Client, b catalog.Backup) (found []shortfall.Shortfall, err error) {
	unreadable, err := restored.ListUnreadable(ctx)
	if err != nil {
		return nil, err
	}
	if len(unreadable) > 0 {
		s := shortfall.Shortfall{Problem: "these restored tables cannot be read: " + binlog.Printable(catalog.FormatList(unreadable))}
		if b.KeyFiles != "" {
			s.Remedy = "check that this node has the keys of the backup: " + b.KeyFiles
		}
		found = append(found, s)
	}
	omitted, err := restored.ReadOmissions(ctx)
	if list := binlog.Printable(catalog.FormatList(omitted.UnreplicatedTables)); list != "" && list != b.Unreplicated {
		found = append(found, unreplicatedTables(b, list))
	}
	return found, err
}

// findIdleEvents returns the events that no node of a restored cluster runs. The node that made the backup did not know
// whether they are enabled, as with a backup of 0.3.
func findIdleEvents(ctx context.Context, restored server.Client) (found []shortfall.Shortfall, err error) {
	rows, err := restored.Query(ctx, "SELECT db, name FROM mysql.event WHERE status = 'SLAVESIDE_DISABLED' ORDER BY db, name;")
	if err != nil {
		return nil, fmt.Errorf("list the restored events: %w", err)
	}
	for _, row := range rows {
		found = append(found, shortfall.IdleEvent(sqltext.TableName{Database: row[0], Table: row[1]}.String()))
	}
	return found, nil
}
