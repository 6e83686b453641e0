package pacemaker

import (
	"context"
	"time"

	"holdfast/cib"
	"holdfast/internal/system/pacemaker/ipc"
	"holdfast/internal/system/qb"
)

// SavedCIBFile has the last configuration that Pacemaker has saved on this node, also while it does not run.
const SavedCIBFile = "/var/lib/pacemaker/cib/cib.xml"

// dialCIB connects to the CIB manager. The caller must close the connection.
func dialCIB(ctx context.Context) (*qb.Conn, error) { return dial(ctx, ipc.ServiceCIB) }

// readCIB returns this node's CIB.
func readCIB(ctx context.Context) (cib.State, error) {
	conn, err := dialCIB(ctx)
	if err != nil {
		return cib.State{}, err
	}
	defer conn.Close()
	snapshot, err := ipc.QueryCIB(ctx, conn)
	if err != nil {
		return cib.State{}, err
	}
	return cib.Read(snapshot.CIB), nil
}

// Follow calls changed with the present CIB, and again after each change. The document is valid only during the call.
// Follow returns when ctx ends, or when the connection to the CIB manager is lost.
func (*Cluster) Follow(ctx context.Context, changed func(*cib.Document)) error {
	return follow(ctx, func(u ipc.Update) { changed(u.Document) })
}

func follow(ctx context.Context, updated func(ipc.Update)) error {
	conn, err := dialCIB(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	return ipc.FollowCIB(ctx, conn, updated, func(error) {})
}

// dial connects to one of Pacemaker's daemons. The caller must close the connection.
func dial(ctx context.Context, service string) (*qb.Conn, error) {
	dialer, err := ipc.NewDialer()
	if err != nil {
		return nil, err
	}
	return dialer.Dial(ctx, service)
}

// sendToAttrd sends changes to the attribute manager without running a tool. It ends at the first
// error.
func sendToAttrd(ctx context.Context, changes ...Change) error {
	conn, err := dial(ctx, ipc.ServiceAttributes)
	if err != nil {
		return err
	}
	defer conn.Close()
	attributes := ipc.OpenAttributes(conn)
	for _, ch := range changes {
		if ch.Value == "" {
			err = attributes.Delete(ctx, ch.Node, ch.Name)
		} else {
			err = attributes.Update(ctx, ch.Node, ch.Name, ch.Value)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// cibTimeout is the time for visibleInCIB. After it, waitVisible uses crm_mon, which also reports
// offline nodes.
const cibTimeout = 200 * time.Millisecond

// visibleInCIB reads the CIB until it has the changes. It returns false after cibTimeout or an
// error.
func visibleInCIB(ctx context.Context, changes []Change) bool {
	ctx, cancel := context.WithTimeout(ctx, cibTimeout)
	defer cancel()
	conn, err := dialCIB(ctx)
	if err != nil {
		return false
	}
	defer conn.Close()
	for {
		snapshot, err := ipc.QueryCIB(ctx, conn)
		if err != nil {
			return false
		}
		if hasChanges(cib.Read(snapshot.CIB).Transient(), changes) {
			return true
		}
		select {
		case <-ctx.Done():
			return false
		case <-time.After(pollPause):
		}
	}
}

// hasChanges reports whether the transient attributes in the CIB have the changed values. Only the
// last change of an attribute counts. Unlike missingChange, it does not ignore offline nodes.
func hasChanges(attributes Attributes, changes []Change) bool {
	want := map[Change]string{} // by node and name
	for _, c := range changes {
		want[Change{Node: c.Node, Name: c.Name}] = c.Value
	}
	for key, value := range want {
		if attributes[key.Node][key.Name] != value {
			return false
		}
	}
	return true
}

// CIB returns this node's CIB. It runs no tool.
func (*Cluster) CIB(ctx context.Context) (cib.State, error) { return readCIB(ctx) }
