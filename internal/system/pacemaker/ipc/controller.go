package ipc

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"sync/atomic"

	"github.com/beevik/etree"
)

// featureSet is the CRM feature set of Pacemaker 2.1.5; the controller of a cluster
// accepts older ones.
const featureSet = "3.16.1"

// Controller sends requests to the controller, on a connection to ServiceController. The process must
// run as root or hacluster.
type Controller struct {
	client
	uuid      string
	reference atomic.Int64
}

// OpenController registers this client with the controller, which otherwise rejects its requests,
// on a connection to ServiceController.
func OpenController(ctx context.Context, c conn) (*Controller, error) {
	var id [16]byte
	rand.Read(id[:]) // never fails
	k := &Controller{conn: c, uuid: hex.EncodeToString(id[:])}
	options := newElement("options", "major_version", "1", "minor_version", "0", "client_name", clientName, "client_uuid", k.uuid)
	hello := k.newRequest("hello", options)
	hello.CreateAttr("crm_sys_from", k.uuid+"_"+clientName)
	if err := k.command(ctx, hello); err != nil {
		return nil, fmt.Errorf("register with Pacemaker's controller: %w", err)
	}
	return k, nil
}

// newRequest creates a request to the controller with a task and its data.
func (k *Controller) newRequest(task string, data *etree.Element) *etree.Element {
	reference := fmt.Sprintf("%s-%s-%d", task, clientName, k.reference.Add(1))
	e := newElement("create_request_adv", "origin", clientName, "t", "crmd", "version", featureSet,
		"subt", "request", "reference", reference, "crm_task", task)
	e.CreateElement("crm_xml").AddChild(data)
	return e
}

// ClearFailure deletes the last failure and the failcount of a resource on a node, as Pacemaker
// does when failure-timeout has passed. It returns when the controller has accepted the request.
// The resource is not probed again.
//
// The request names no operation: if it does, the controller of 2.1.5 crashes when it has no
// failure in memory (last_failed_matches_op in daemons/controld/controld_execd.c).
func (k *Controller) ClearFailure(ctx context.Context, node, resource string) error {
	operation := newElement("rsc_op", "on_node", node)
	operation.AddChild(newElement("primitive", "id", resource))
	operation.AddChild(newElement("attributes", "crm_feature_set", featureSet))
	request := k.newRequest("clear_failcount", operation)
	request.CreateAttr("crm_sys_to", "crmd")
	request.CreateAttr("crm_host_to", node)
	request.CreateAttr("crm_sys_from", k.uuid+"_"+clientName)
	if err := k.command(ctx, request); err != nil {
		return fmt.Errorf("clear the last failure of %s on %s: %w", resource, node, err)
	}
	return nil
}

// State returns the state of the controller on a node, such as S_PENDING or S_IDLE. If that controller does not run, it
// returns when ctx ends. It must be the only call on the connection.
func (k *Controller) State(ctx context.Context, node string) (string, error) {
	request := k.newRequest("ping", newElement("options"))
	request.CreateAttr("crm_sys_to", "crmd")
	request.CreateAttr("crm_host_to", node)
	if err := k.command(ctx, request); err != nil {
		return "", fmt.Errorf("ask the controller of %s for its state: %w", node, err)
	}
	event, err := k.conn.Event(ctx)
	if err != nil {
		return "", fmt.Errorf("read the state of the controller of %s: %w", node, err)
	}
	reply, err := parseEvent(event.Data)
	if err != nil {
		return "", err
	}
	answer := reply.FindElement(".//ping_response")
	if answer == nil {
		return "", fmt.Errorf("%w: <%s> instead of the state of a controller", ErrMalformed, reply.Tag)
	}
	return answer.SelectAttrValue("crmd_state", ""), nil
}

// StartElection broadcasts a vote of this node, whose ID is self, to which each peer answers with an election. The peers
// win against it, because the oldest version wins. The own controller does not count it, because it has not begun that round
// (election_count_vote in lib/cluster/election.c).
func (k *Controller) StartElection(ctx context.Context, self uint32) error {
	const laterVersion, unusedRound = "999.0.0", "1000000"
	request := k.newRequest("vote", newElement("options"))
	request.CreateAttr("crm_sys_to", "crmd")
	request.CreateAttr("version", laterVersion)
	request.CreateAttr("election-owner", fmt.Sprint(self))
	request.CreateAttr("election-id", unusedRound)
	request.CreateAttr("election-age-sec", "0")
	request.CreateAttr("election-age-nano-sec", "0")
	if err := k.command(ctx, request); err != nil {
		return fmt.Errorf("start the election of a DC: %w", err)
	}
	return nil
}
