package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast/agents/galera/attribute"
	"holdfast/agents/galera/bootstrap"
	"holdfast/internal/crm"
)

// electionQuietTime is how long an election may wait before pcs status shows the reason. Nodes that
// start together report within this time.
const electionQuietTime = 15 * time.Second

// holdElection decides which node bootstraps the cluster, and sets the promotion score of that
// node. The choice of an operator replaces the election. Every waiting node does this. All reach
// the same decision, because they read the same reports.
//
// If the election needs the last view of this node, it only reads and publishes the view, and the
// next monitor decides. If no node may bootstrap yet, it returns nil. After electionQuietTime pcs
// status shows the reason.
func (c *call) holdElection(ctx context.Context, s *crm.Status, transient, permanent crm.Attributes, own report) error {
	if name := c.cib.operatorsChoice(s, permanent); name != "" {
		if obstacle := c.choiceObstacle(ctx, s, name); obstacle != "" {
			if c.saved.phaseAge() >= electionQuietTime {
				c.degradedReason = obstacle
			}
			return nil
		}
		changes := attribute.Missing(s.Attributes, c.cib.of(name).Score(attribute.PromotionScore))
		if len(changes) > 0 {
			c.log.Warn("no election, because an operator chose the node that bootstraps the cluster", "node", name)
		}
		return c.cib.updateAttributes(ctx, changes...)
	}
	d := bootstrap.Decide(c.electionNodes(ctx, s, transient, permanent, own), c.electionConditions(s))
	if slices.Contains(d.WithoutView, c.node) && !own.viewRead && c.data.mayReadData() {
		view, err := c.data.readLastView(ctx, own)
		if err == nil { // the next monitor decides with the new report
			return c.cib.updateAttributes(ctx, c.cib.own().Change(attribute.View, attribute.FormatView(view)))
		}
		if errors.Is(err, errReadingView) { // the next monitors show it in pcs status
			return nil
		}
		err = errors.Join(err, c.saved.update(func(s *state) { s.readFailed = c.clock.Now() }))
		c.log.Warn("could not read which nodes were in the last primary component; the election of a node to bootstrap the cluster waits for all nodes", "error", err)
	}
	if d.Verdict == bootstrap.Elect {
		if c.degradedReason = c.bootstrapObstacle(ctx, s, d.Node); c.degradedReason != "" {
			return nil
		}
		return c.publishWinner(ctx, s, d)
	}
	if c.saved.phaseAge() < electionQuietTime {
		c.log.Info("no election: "+d.Reason, "waiting_for", strings.Join(d.Missing, ","))
		return nil
	}
	c.degradedReason = c.electionReason(ctx, s, d, permanent)
	return nil
}

// electionReason returns the message for pcs status that explains why no node was elected, with a
// remedy if there is one.
func (c *call) electionReason(ctx context.Context, s *crm.Status, d bootstrap.Decision, permanent crm.Attributes) string {
	for _, e := range d.Excluded {
		if e.Node == c.node {
			return c.dataConflictMessage(e.Reason)
		}
	}
	if name := c.cib.permanentOperatorAttribute(permanent); name != "" {
		return c.cib.permanentAttributeReason(name)
	}
	waiting := d.Reason
	if name := c.cib.nodeWithoutInstance(s, d.Missing); name != "" {
		if reason := c.manualServerReason(ctx, s); reason != "" {
			return reason
		}
		waiting = "start " + c.resource + " on " + name + ", which may have the last writes"
	}
	command := func(name, value string) string {
		return fmt.Sprintf("crm_attribute -l reboot -N %s -n %s -v %s", c.node, c.cib.own().Name(name), value)
	}
	switch d.Remedy {
	case bootstrap.ConfirmFencing:
		return d.Reason + "; if the node is off, run: pcs stonith confirm " + d.Missing[0]
	case bootstrap.GiveUpData:
		return waiting + "; if lost: " + command(attribute.Ignore, strings.Join(d.Missing, ","))
	case bootstrap.ChooseNode:
		return d.Reason + "; to bootstrap here: " + command(attribute.Bootstrap, attribute.Chosen)
	case bootstrap.NoRemedy:
		if len(d.Missing) > 0 && c.cib.of(d.Missing[0]).Value(s.Attributes, attribute.Stopping) != "" {
			return "the election waits until the last server of " + d.Missing[0] + " has shut down"
		}
		if len(d.Missing) > 0 { // the node is online; it may be recovering its data
			return waiting + "; " + reportRemedy(s, d.Missing[0])
		}
	}
	return d.Reason
}

// reportRemedy returns the command that ends the wait for the report of a node.
func reportRemedy(s *crm.Status, node string) string {
	if s.Node(node).Maintenance {
		return "run: pcs node unmaintenance " + node
	}
	return "to go on without the node, run: pcs node standby " + node
}

// deleteLateResult deletes the election result that a node published for peer after the promotion
// of peer. That node decided with an older status.
func (c *call) deleteLateResult(ctx context.Context, s *crm.Status, permanent crm.Attributes, peer string) error {
	if value := c.cib.operatorAttribute(s.Attributes, permanent, peer, attribute.Bootstrap); value == "" || value == attribute.Chosen {
		return nil
	}
	return c.cib.updateAttributes(ctx, c.cib.of(peer).Change(attribute.Bootstrap, ""))
}

// publishWinner sets the bootstrap attribute and the promotion score of the elected node, so that
// Pacemaker promotes it. First it deletes both from the winner of an earlier election, which was
// decided with older reports.
func (c *call) publishWinner(ctx context.Context, s *crm.Status, d bootstrap.Decision) error {
	var changes []crm.Change
	for _, name := range c.names.Nodes {
		if name != d.Node && c.cib.of(name).Value(s.Attributes, attribute.Bootstrap) != "" {
			changes = append(changes, c.cib.of(name).Change(attribute.Bootstrap, ""), c.cib.of(name).Score(""))
		}
	}
	changes = append(changes,
		c.cib.of(d.Node).Change(attribute.Bootstrap, d.Position.String()),
		c.cib.of(d.Node).Score(attribute.PromotionScore))
	changes = attribute.Missing(s.Attributes, changes...)
	if len(changes) > 0 {
		c.log.Info("elected <"+d.Node+"> to bootstrap the cluster: "+d.Reason, "position", d.Position)
	}
	return c.cib.updateAttributes(ctx, changes...)
}

// electionConditions returns the inputs of an election that do not belong to one node.
func (c *call) electionConditions(s *crm.Status) bootstrap.Conditions {
	return bootstrap.Conditions{Quorate: s.Quorate, TwoNode: c.twoNode && len(s.Nodes) == 2}
}

// choiceObstacle returns the reason why the node that the operator chose cannot bootstrap yet; ""
// if it can.
func (c *call) choiceObstacle(ctx context.Context, s *crm.Status, name string) string {
	if c.cib.nodeWithoutInstance(s, []string{name}) != "" {
		if reason := c.manualServerReason(ctx, s); reason != "" {
			return reason
		}
		return fmt.Sprintf("%s was chosen to bootstrap, but does not run %s; start it, or run: crm_attribute -l reboot -N %s -n %s -D",
			name, c.resource, name, c.cib.own().Name(attribute.Bootstrap))
	}
	if other := c.cib.peerWithoutReport(s, name); other != "" {
		return fmt.Sprintf("%s was chosen to bootstrap, but a server may run on %s; %s", name, other, reportRemedy(s, other))
	}
	return c.bootstrapObstacle(ctx, s, name)
}

// bootstrapObstacle returns the reason why a node cannot bootstrap although it was elected or chosen;
// "" if it can.
func (c *call) bootstrapObstacle(ctx context.Context, s *crm.Status, name string) string {
	if reason := c.cib.promotionBanReason(s, name); reason != "" {
		return reason
	}
	return c.manualServerReason(ctx, s)
}
