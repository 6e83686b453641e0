package ipc

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os/user"
	"strconv"
	"time"

	"github.com/beevik/etree"

	"holdfast/internal/system/qb"
)

// The services of Pacemaker's daemons.
const (
	ServiceCIB        = "cib_ro"
	ServiceCIBWrite   = "cib_rw"
	ServiceFencer     = "stonith-ng"
	ServiceAttributes = "attrd"
	ServiceController = "crmd"
)

// clientName is the name of this client in the logs of Pacemaker's daemons.
const clientName = "crmbridge"

// daemonUser is the user of Pacemaker's daemons that do not run as root (CRM_DAEMON_USER).
const daemonUser = "hacluster"

// conn is the part of a libqb connection that this package uses.
type conn interface {
	Send(ctx context.Context, message []byte) error
	Receive(ctx context.Context) ([]byte, error)
	Event(ctx context.Context) (qb.Event, error)
}

var _ conn = (*qb.Conn)(nil)

// NewDialer creates a dialer that only accepts servers of root and hacluster, like Pacemaker's own
// clients. It fails if the user hacluster does not exist.
func NewDialer() (*qb.Dialer, error) {
	u, err := user.Lookup(daemonUser)
	if err != nil {
		return nil, fmt.Errorf("look up the user %s, which the package pacemaker creates: %w", daemonUser, err)
	}
	uid, err := strconv.ParseUint(u.Uid, 10, 32)
	if err != nil {
		return nil, fmt.Errorf("read the user ID of %s: %w", daemonUser, err)
	}
	return &qb.Dialer{Trust: qb.TrustUIDs(0, uint32(uid))}, nil
}

// client sends requests to a daemon, one at a time. One goroutine may send requests while another
// one waits for events.
type client struct {
	conn conn
	last int32
}

// request sends a request and returns its answer. Late answers to earlier requests are dropped.
func (c *client) request(ctx context.Context, request *etree.Element) (*etree.Element, error) {
	xml, err := formatXML(request)
	if err != nil {
		return nil, err
	}
	if c.last++; c.last <= 0 {
		c.last = 1
	}
	if err := c.conn.Send(ctx, encodeRequest(c.last, xml)); err != nil {
		return nil, err
	}
	for {
		b, err := c.conn.Receive(ctx)
		if err != nil {
			return nil, err
		}
		f, err := parseFrame(b)
		if err != nil {
			return nil, err
		}
		if f.id == c.last {
			return readXML(f.xml())
		}
	}
}

// command sends a request, and returns an error if the daemon does not accept it.
func (c *client) command(ctx context.Context, request *etree.Element) error {
	answer, err := c.request(ctx, request)
	if err != nil {
		return err
	}
	return checkAck(answer)
}

// Exit statuses that an acknowledgement carries (crm_exit_t).
const (
	exitOK            = 0
	exitIndeterminate = 112 // accepted, the outcome comes later
)

// checkAck returns nil if an answer is a positive acknowledgement, and otherwise an error.
func checkAck(answer *etree.Element) error {
	status, err := strconv.Atoi(answer.SelectAttrValue("status", ""))
	if answer.Tag != "ack" || err != nil {
		return fmt.Errorf("%w: <%s status=%q> instead of an acknowledgement", ErrMalformed, answer.Tag, answer.SelectAttrValue("status", ""))
	}
	if status != exitOK && status != exitIndeterminate {
		return fmt.Errorf("pacemaker rejected the request with exit status %d", status)
	}
	return nil
}

// nextNotification waits for the next notification of the given type, and returns it with its time
// of arrival. It skips all others.
func (c *client) nextNotification(ctx context.Context, kind string) (*etree.Element, time.Time, error) {
	for {
		e, err := c.conn.Event(ctx)
		if err != nil {
			return nil, time.Time{}, err
		}
		root, err := parseEvent(e.Data)
		if err != nil {
			return nil, time.Time{}, err
		}
		if root.Tag == "notify" && root.SelectAttrValue("t", "") == kind {
			return root, e.Received, nil
		}
	}
}

// parseEvent parses the message of an event, and returns the root element of its XML.
func parseEvent(b []byte) (*etree.Element, error) {
	f, err := parseFrame(b)
	if err != nil {
		return nil, err
	}
	return readXML(f.xml())
}

// parseXML parses XML and returns its root element.
func parseXML(xml []byte) (*etree.Element, error) { return readXML(bytes.NewReader(xml)) }

// readXML reads and parses XML, and returns its root element.
func readXML(xml io.Reader) (*etree.Element, error) {
	doc := etree.NewDocument()
	if _, err := doc.ReadFrom(xml); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	if doc.Root() == nil {
		return nil, fmt.Errorf("%w: the XML has no root element", ErrMalformed)
	}
	return doc.Root(), nil
}

// formatXML converts an element to XML.
func formatXML(root *etree.Element) ([]byte, error) {
	doc := etree.NewDocument()
	doc.SetRoot(root)
	return doc.WriteToBytes()
}

// newElement creates an element with attributes, given as name, value, name, value.
func newElement(tag string, attributes ...string) *etree.Element {
	e := etree.NewElement(tag)
	for i := 0; i+1 < len(attributes); i += 2 {
		e.CreateAttr(attributes[i], attributes[i+1])
	}
	return e
}

// intAttribute returns the value of an attribute that is an integer; 0 if the attribute does not
// exist. An invalid number is ErrMalformed.
func intAttribute[T int | int64](e *etree.Element, name string) (T, error) {
	text := e.SelectAttrValue(name, "0")
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || int64(T(n)) != n {
		return 0, fmt.Errorf("%w: <%s %s=%q>", ErrMalformed, e.Tag, name, text)
	}
	return T(n), nil
}
