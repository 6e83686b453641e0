package ipc

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/beevik/etree"

	"holdfast/cib"
)

// Options of a CIB command (enum cib_call_options).
const (
	callLocal = 0x100  // read this node's copy
	callSync  = 0x1000 // return the result in the response
)

// Snapshot is the whole CIB at one moment.
type Snapshot struct {
	Version cib.Version
	CIB     *etree.Element // <cib>
	// Asked is when the query was sent. Changes that the snapshot does not contain were made after
	// that.
	Asked time.Time
}

// Patch is a patchset of the CIB: the changes from one version to the next.
type Patch struct {
	Received       time.Time
	Operation      string // cib_modify, cib_delete, cib_apply_diff, cib_replace, ...
	Client, User   string // the program and user that requested the change; "" if not reported
	Source, Target cib.Version
	// Diff is the <diff format="2">: a <version> and any number of <change>.
	Diff *etree.Element
}

// ErrGap means that a patch does not follow the known version: a patch was missed, or the CIB was
// replaced. Call Follow again.
var ErrGap = errors.New("crmbridge did not receive a change of the CIB")

// CIB receives changes of the CIB, on a connection to ServiceCIB. It must only be used by one
// goroutine at a time.
type CIB struct {
	client
	calls int
	known cib.Version // the newest version that Follow or Next returned
	// fromQuery means that known is the version that a query returned. Patches that it already
	// contains may still arrive, because they were sent before the answer.
	fromQuery bool
}

// OpenCIB registers with the CIB manager and subscribes to changes, on a connection to ServiceCIB.
// Call Follow next.
func OpenCIB(ctx context.Context, c conn) (*CIB, error) {
	follower := &CIB{conn: c}
	register := newElement("cib_command", "t", "cib", "cib_op", "register", "cib_clientname", clientName, "cib_callopt", strconv.Itoa(callSync))
	answer, err := follower.request(ctx, register)
	if err != nil {
		return nil, fmt.Errorf("register with the CIB manager: %w", err)
	}
	if answer.SelectAttrValue("cib_clientid", "") == "" {
		return nil, fmt.Errorf("register with the CIB manager: %w: <%s> has no client ID", ErrMalformed, answer.Tag)
	}
	subscribe := newElement("cib-callback", "cib_op", "cib_notify", "cib_notify_type", "cib_diff_notify", "cib_notify_activate", "1")
	if err := follower.command(ctx, subscribe); err != nil {
		return nil, fmt.Errorf("subscribe to the changes of the CIB: %w", err)
	}
	return follower, nil
}

// Follow reads the whole CIB. After that, Next returns every later change exactly once.
func (c *CIB) Follow(ctx context.Context) (Snapshot, error) {
	s, err := c.query(ctx)
	if err != nil {
		return Snapshot{}, fmt.Errorf("read the CIB: %w", err)
	}
	c.known, c.fromQuery = s.Version, true
	return s, nil
}

// query reads the whole CIB with its version from this node's CIB manager.
func (c *CIB) query(ctx context.Context) (Snapshot, error) {
	asked := time.Now()
	root, err := c.queryRoot(ctx)
	if err != nil {
		return Snapshot{}, err
	}
	version, err := cib.VersionOf(root)
	return Snapshot{Version: version, CIB: root, Asked: asked}, err
}

// queryRoot queries this node's CIB manager, and returns the <cib> element.
func (c *CIB) queryRoot(ctx context.Context) (*etree.Element, error) {
	c.calls++
	request := newElement("cib_command", "t", "cib", "cib_op", "cib_query",
		"cib_callid", strconv.Itoa(c.calls), "cib_callopt", strconv.Itoa(callSync|callLocal))
	answer, err := c.request(ctx, request)
	if err != nil {
		return nil, err
	}
	if err := checkResult(answer); err != nil {
		return nil, err
	}
	root := answer.FindElement("./cib_calldata/cib")
	if root == nil {
		return nil, fmt.Errorf("%w: <%s> has no CIB", ErrMalformed, answer.Tag)
	}
	return root, nil
}

// checkResult returns an error if an answer of the CIB manager does not report success.
func checkResult(answer *etree.Element) error {
	rc, err := intAttribute[int](answer, "cib_rc")
	if err != nil {
		return err
	}
	if answer.Tag != "cib-reply" {
		return fmt.Errorf("%w: <%s> instead of a result", ErrMalformed, answer.Tag)
	}
	if rc != 0 {
		return fmt.Errorf("pacemaker rejected the request with return code %d", rc)
	}
	return nil
}

// Next waits for the next change of the CIB. Call Follow before the first Next. If a change is
// missing, Next returns the patch after the gap with ErrGap: do not apply this patch, but call
// Follow again. When ctx ends or the connection is lost, Next returns the reason.
func (c *CIB) Next(ctx context.Context) (Patch, error) {
	for {
		p, err := c.nextPatch(ctx)
		if err != nil {
			return Patch{}, fmt.Errorf("receive changes of the CIB: %w", err)
		}
		switch comparePatch(c.known, c.fromQuery, p) {
		case isStale:
			continue
		case isGap:
			c.known, c.fromQuery = cib.Version{AdminEpoch: -1}, false // no patch follows this version
			return p, fmt.Errorf("%w: the next patch is from version %v to %v", ErrGap, p.Source, p.Target)
		case isNext:
			c.known, c.fromQuery = p.Target, false
		}
		return p, nil
	}
}

// patchOrder is the relation of a patch to the known version of the CIB.
type patchOrder int

const (
	isStale patchOrder = iota + 1 // the known version already contains the patch
	isNext                        // the patch follows the known version
	isGap                         // a patch in between is missing
)

// comparePatch returns isNext for a patch that directly follows the known version. If this version
// is from a query (fromQuery), an older patch is isStale. All other patches are isGap: patches are
// missing, or the CIB was replaced. The DC's copy can replace a CIB of the same version, and the
// versions do not show whether that happened before the query.
func comparePatch(known cib.Version, fromQuery bool, p Patch) patchOrder {
	mayBeKnown := fromQuery && p.Target.Compare(known) <= 0
	switch {
	case mayBeKnown && p.Source.Compare(known) < 0:
		return isStale
	case !mayBeKnown && p.Source == known:
		return isNext
	}
	return isGap
}

// nextPatch waits for the next patch. It skips all other notifications and failed updates.
func (c *CIB) nextPatch(ctx context.Context) (Patch, error) {
	for {
		root, received, err := c.nextNotification(ctx, "cib_notify")
		if err != nil {
			return Patch{}, err
		}
		p, ok, err := parsePatch(root)
		if p.Received = received; err != nil || ok {
			return p, err
		}
	}
}

// ParsePatch parses the XML of an event of the CIB manager. It returns false if the event is no
// patch, or reports a failed update.
func ParsePatch(xml []byte) (Patch, bool, error) {
	root, err := parseXML(xml)
	if err != nil {
		return Patch{}, false, err
	}
	return parsePatch(root)
}

// parsePatch parses an event of the CIB manager. It returns false for no patch or a failed update.
func parsePatch(root *etree.Element) (Patch, bool, error) {
	rc, err := intAttribute[int](root, "cib_rc")
	if err != nil || rc != 0 || root.SelectAttrValue("subt", "") != "cib_diff_notify" {
		return Patch{}, false, err
	}
	diff := root.FindElement("./cib_update_result/diff")
	if diff == nil {
		return Patch{}, false, nil
	}
	if format := diff.SelectAttrValue("format", "1"); format != "2" {
		return Patch{}, false, fmt.Errorf("%w: the patch has the unsupported format %s", ErrMalformed, format)
	}
	p := Patch{Operation: root.SelectAttrValue("cib_op", ""), Diff: diff}
	if by := root.FindElement("./cib_generation/generation_tuple"); by != nil { // only Pacemaker 2.1
		p.Client, p.User = by.SelectAttrValue("update-client", ""), by.SelectAttrValue("update-user", "")
	}
	p.Client = root.SelectAttrValue("cib_clientname", p.Client)
	if p.Source, p.Target, err = cib.Versions(diff); err != nil {
		return Patch{}, false, fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	return p, true, nil
}
