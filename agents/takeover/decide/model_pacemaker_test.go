package decide

import (
	"fmt"
	"maps"
	"slices"
)

// lose stops the Corosync of a node. Its server goes on.
func (m *model) lose(n *modelNode) {
	n.isLost, m.isStalled = true, true
	m.step(n)
}

// resume ends the wait of Corosync, which delivers the scores that were sent meanwhile. Lost nodes are fenced and boot,
// unless fencing fails.
func (m *model) resume() {
	m.isStalled = false
	for _, n := range m.nodes {
		if n.isLost = n.isLost || n.isOff; !n.isLost {
			m.cib.scores[n.name] = n.memory.Score
			continue
		}
		delete(m.cib.scores, n.name)
		if m.cib.holder.Node == n.name {
			m.cib.lost, m.cib.holder = append(m.cib.lost, m.cib.holder), Holder{}
		}
	}
	for _, n := range m.nodes {
		if n.isLost && !m.isFencingBroken {
			m.powerOff(n)
			n.isOff, n.isLost, m.isStalled = false, false, false
			m.cib.lost = slices.DeleteFunc(slices.Clone(m.cib.lost), func(h Holder) bool { return h.Node == n.name })
		}
	}
}

func (m *model) configure(change func(*modelCIB)) {
	if !m.isStalled {
		change(&m.cib)
		m.cib.configuration++
	}
}

// exchange sends the attributes of a node, and gives it the present CIB.
func (m *model) exchange(n *modelNode) {
	if m.isStalled || n.isOff || n.isLost {
		return
	}
	m.cib.scores[n.name] = n.memory.Score
	if m.cib.holder.Node == n.name {
		m.cib.holder.Server = n.server.Name
	}
	n.cib = m.cib
	n.cib.scores, n.cib.banned = maps.Clone(m.cib.scores), maps.Clone(m.cib.banned)
	m.step(n)
}

// simulate updates the forecast of a node.
func (m *model) simulate(n *modelNode) {
	if n.server.State != Primary || n.isLost {
		return
	}
	n.forecastConfiguration, n.forecastHolder = n.cib.configuration, n.cib.holder.Node
	switch {
	case n.cib.holder.Node == n.name:
		n.forecast = Outdated
	case n.cib.isMaintenance:
		n.forecast = Unmanaged
	case m.place(n.cib, n.cib.holder.Node) == n.name:
		n.forecast = Here
	default:
		n.forecast = Elsewhere
	}
	m.step(n)
}

// place is the scheduler, with the constraints of holdfast-cluster. Of equal nodes it prefers the holder, then the first.
func (m *model) place(c modelCIB, failed string) string {
	best, bestScore := "", -1
	for _, n := range m.nodes {
		if c.isDisabled || c.banned[n.name] || n.name == failed || !n.isRunning || n.isLost {
			continue
		}
		score := 2 * c.scores[n.name]
		for bonus, applies := range map[int]bool{201: n.name == c.holder.Node, 2000: n.isPrimary, 1000000: n.name == c.preferred} {
			if applies {
				score += bonus
			}
		}
		if score > bestScore {
			best, bestScore = n.name, score
		}
	}
	return best
}

// act lets Pacemaker run one stop or one start.
func (m *model) act() {
	if m.isStalled || m.cib.isMaintenance {
		return
	}
	target := m.place(m.cib, "")
	switch {
	case m.cib.holder.Node != "":
		if n := m.node(m.cib.holder.Node); target != n.name || n.address == Released && n.releaseAge > 5 {
			m.log("Pacemaker stops it on %s", n.name)
			n.address, m.cib.holder = Absent, Holder{}
		}
	case target != "":
		m.log("Pacemaker starts it on %s", target)
		m.starts++
		n := m.node(target)
		m.cib.holder = Holder{Node: target, Server: n.server.Name, Start: fmt.Sprint(m.starts)}
		if n.address == Leased || n.lacksService || !m.hasRival(n) {
			n.address = Started
		} else {
			n.address = Waiting
		}
		m.step(n)
	}
}
