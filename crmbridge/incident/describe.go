package incident

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"holdfast/internal/rules/nodestate"
)

// Describe returns an event as a clause for people, without a capital letter and a full stop.
func Describe(e Event) string {
	switch e.Kind {
	case OperationEnded:
		return describeResult(e)
	case OperationBegun:
		return fmt.Sprintf("%s of %s started on %s", e.Op.Action, e.Op.Resource, e.Node) + describeLate(e)
	case UnitDied:
		how := strings.TrimSpace(e.Unit.Code + " " + strconv.Itoa(e.Unit.Status))
		return fmt.Sprintf("the main process %d of %s on %s ended: %s", e.Unit.PID, e.Unit.Name, e.Node, how)
	case AddressRemoved, AddressAdded:
		return describeAddress(e)
	case NodeChanged:
		return fmt.Sprintf("Pacemaker's node state of %s: member %t, online %t, expected state %s",
			e.Node, e.State.Member, e.State.Online, cmp.Or(e.State.Expected, "unknown"))
	case AttributeChanged:
		return describeAttribute(e)
	case Gap:
		return describeGap(e)
	case ResourceRunning:
		if e.Known.Role == RoleUnknown {
			return fmt.Sprintf("the operation history of %s on %s was deleted from the CIB", e.Known.Resource, e.Node)
		}
		return fmt.Sprintf("the CIB shows that %s is %s on %s", e.Known.Resource, e.Known.Role, e.Node)
	case ServiceKnown:
		return fmt.Sprintf("the newest incident record of crmbridge on %s states that the floating IP was on %s", e.Observer, e.Node)
	case AnotherCluster:
		return e.Observer + " now belongs to another cluster"
	case DCChanged:
		return cmp.Or(e.Node, "no node") + " is now the DC"
	case TransitionBegun:
		t := e.Transition
		return strings.TrimSpace(fmt.Sprintf("Pacemaker on %s calculated transition %d %s", e.Node, t.Number, t.PEInput))
	case ViewChanged:
		if e.View.Applied {
			return fmt.Sprintf("the server on %s can commit; its Galera cluster has %d members", e.Node, e.View.Members)
		}
		return fmt.Sprintf("the server on %s got a Galera view with %d members, status %s", e.Node, e.View.Members, e.View.Status)
	case NodeLeft, NodeJoined:
		return fmt.Sprintf("%s %s the Corosync membership, ring %s", e.Node, e.verb(), e.Ring)
	case QuorumLost, QuorumGained:
		return fmt.Sprintf("the partition of %s %s quorum, ring %s", e.Observer, e.verb(), e.Ring)
	case TokenLost:
		return "Corosync did not receive the token in time"
	case DatabaseChanged:
		before, after := cmp.Or(e.Change.Before, "unknown"), strings.ToLower(e.Change.Value)
		return fmt.Sprintf("the server on %s switched from the Galera state %s to %s", e.Node, before, after)
	case PeerSuspected:
		return "the server on " + e.Node + " receives no messages from a peer"
	case PeerConnected:
		return "the server on " + e.Node + " connected to a Galera peer"
	case DiskFull:
		return "the server on " + e.Node + " could not write, because its disk is full"
	case ServerHangs:
		return fmt.Sprintf("the server on %s stopped answering clients", e.Node)
	case LastWrite:
		return fmt.Sprintf("the server on %s last wrote to its disk", e.Node)
	case LinkDown, LinkUp:
		return "the network link to " + e.Node + " is " + e.verb()
	case ProbeBad, ProbeGood:
		return strings.TrimSuffix("a client got a "+e.verb()+" answer: "+e.Change.Value, ": ")
	case FencingRequested:
		f := e.Fencing
		return fmt.Sprintf("fencing of %s (%s) was requested by %s on %s", e.Node, f.Action, f.Client, f.Origin)
	case ConstraintSet, ConstraintCleared:
		c := e.Constraint
		return fmt.Sprintf("location constraint %s for %s on %s was %s", c.ID, c.Resource, c.Node, e.verb())
	case SettingChanged:
		of := cmp.Or(e.Change.Resource, "the cluster")
		return fmt.Sprintf("%s of %s was set to %q", e.Change.Name, of, e.Change.Value)
	case StandbySet, StandbyCleared, MaintenanceSet, MaintenanceCleared, ShutdownRequested:
		return strings.ReplaceAll(string(e.Kind), "-", " ") + " for " + cmp.Or(e.Node, "the cluster")
	default:
		return describeOther(e)
	}
}

// describeOther is the second half of Describe. It returns the name of the kind if there is no text
// for the kind.
func describeOther(e Event) string {
	switch e.Kind {
	case TransitionEnded:
		return fmt.Sprintf("transition %d of the DC %s ended: %s", e.Transition.Number, e.Node, e.Transition.Outcome)
	case ClusterIdle:
		return "the DC " + e.Node + " has no pending actions"
	case FencingEnded:
		return describeFencing(e)
	case TakenOver:
		return describeTakeover(e)
	case UnitStarted:
		return fmt.Sprintf("the main process %d of %s on %s started", e.Unit.PID, e.Unit.Name, e.Node)
	case UnitStopping:
		return fmt.Sprintf("%s on %s began to stop", e.Unit.Name, e.Node)
	case ClockChanged:
		return describeClock(e)
	case ResourceKnown:
		return fmt.Sprintf("the cluster has the %s resource %s", e.Known.Role, e.Known.Resource)
	default:
		return string(e.Kind)
	}
}

// describeAddress describes that an IP address was added or removed.
func describeAddress(e Event) string {
	text := fmt.Sprintf("%s %s on %s of %s", e.Address.Prefix, e.verb(), e.Address.Interface, e.Node)
	if e.Address.HandOver {
		text += ", which still serves its clients (hand_over)"
	}
	if e.Address.Lease {
		text += ", with a limited lifetime"
	}
	return text
}

// describeGap describes a gap that has ended, or one that starts.
func describeGap(e Event) string {
	text := fmt.Sprintf("crmbridge on %s receives no events from the source %s", e.Observer, e.Source)
	if !e.Until.IsZero() {
		until := e.Until.UTC().Format("15:04:05.000")
		text = fmt.Sprintf("crmbridge on %s received no events from the source %s until %s UTC", e.Observer, e.Source, until)
	}
	return strings.TrimSuffix(text+": "+e.Change.Value, ": ")
}

// describeFencing describes the result of a fencing.
func describeFencing(e Event) string {
	text := fmt.Sprintf("fencing of %s (%s)", e.Node, e.Fencing.Action)
	if e.Fencing.Delegate != "" {
		text += " by " + e.Fencing.Delegate
	}
	if !e.Fencing.Failed {
		return text + " succeeded"
	}
	return strings.TrimSuffix(text+" failed: "+e.Fencing.Reason, ": ")
}

// describeClock describes the state of a clock, and by how much it was set.
func describeClock(e Event) string {
	text := "the clock of " + e.Node
	switch c := e.Clock; {
	case c.Unread != "":
		text += " has an unknown state: " + c.Unread
	case c.Synchronised:
		text += " is synchronised, maximum error " + c.MaxError.Round(time.Microsecond).String()
	default:
		text += " is not synchronised"
	}
	if e.Clock.Stepped != 0 {
		text += "; its time was changed by " + e.Clock.Stepped.String()
	}
	return text
}

// verb returns the part of the event's kind after the hyphen, for example "added" or "lost".
func (e Event) verb() string {
	_, verb, _ := strings.Cut(string(e.Kind), "-")
	return verb
}

// describeAttribute describes a changed node attribute.
func describeAttribute(e Event) string {
	database, isUnfit := nodestate.ResourceOf(e.Change.Name, nodestate.Unfit)
	switch {
	case e.isFitness():
		return describeFitness(e)
	case isUnfit && e.Change.Value != "":
		return fmt.Sprintf("the agent of %s reports to Pacemaker that the server on %s should not serve clients", database, e.Node)
	case nodestate.Is(e.Change.Name, nodestate.State) && e.Change.Value != "":
		return fmt.Sprintf("the agent on %s reports: %s", e.Node, e.Change.Value)
	case isUnfit:
		return fmt.Sprintf("the agent of %s reports to Pacemaker that the server on %s can serve clients again", database, e.Node)
	case e.Change.Value == "":
		return fmt.Sprintf("the node attribute %s of %s was deleted", e.Change.Name, e.Node)
	}
	return fmt.Sprintf("the node attribute %s of %s was set to %q", e.Change.Name, e.Node, e.Change.Value)
}

// describeResult describes the result of an operation.
func describeResult(e Event) string {
	o := e.Op
	what := o.Action
	if o.Interval > 0 {
		what += " every " + o.Interval.Round(time.Millisecond).String()
	}
	text := fmt.Sprintf("%s of %s on %s returned %d", what, o.Resource, e.Node, o.RC)
	if o.Failed {
		text += fmt.Sprintf(", expected %d", o.Target)
	}
	if o.Status == statusTimeout {
		text += ", timed out"
	}
	if o.Injected {
		text += ", reported by an administrator"
	}
	text += describeLate(e)
	if o.Reason != "" {
		text += ": " + o.Reason
	}
	return text
}

// describeLate returns the delay of a late report, after a comma; "" if the report was not late.
func describeLate(e Event) string {
	if e.Op.Late == 0 {
		return ""
	}
	return ", " + describeDelay(e.Op.Late, e.Node)
}
