package config

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"holdfast/internal/base/settings"
)

// longest is the largest number in a setting.
const longest = 9_999_999

func (p *parser) parseBool(key string) bool {
	yes, ok := settings.Bool(p.values[key])
	if !ok {
		p.failf("%s=%s is neither yes nor no; %s", key, p.values[key], settings.Explain(p.values[key], "set yes or no"))
	}
	p.values[key] = map[bool]string{true: "yes", false: "no"}[yes]
	return yes
}

// parseTime returns a number of units from least to most.
func (p *parser) parseTime(key string, unit time.Duration, least, most int) int {
	n, ok := settings.Time(p.values[key], unit)
	if !ok || n < least || n > most {
		name := map[time.Duration]string{time.Second: "seconds", time.Millisecond: "milliseconds"}[unit]
		p.failf("%s=%s is not a whole number from %d to %d; %s", key, p.values[key], least, most,
			settings.Explain(p.values[key], "set a number of "+name+", or a time with its unit"))
	}
	p.values[key] = strconv.Itoa(n)
	return n
}

// parseSize returns a size with M or G. A size in M stays so, because another text in the option file needs a restart.
func (p *parser) parseSize(key string) string {
	n, ok := settings.Megabytes(p.values[key])
	switch {
	case !ok || n < 1:
		p.failf("%s=%s is not a size; %s", key, p.values[key], settings.Explain(p.values[key], "set a number with M or G, such as 256M"))
	case n%1024 == 0 && !strings.ContainsAny(p.values[key], "mM"):
		p.values[key] = fmt.Sprintf("%dG", n/1024)
	default:
		p.values[key] = fmt.Sprintf("%dM", n)
	}
	return p.values[key]
}

// defaultTimeouts returns TOKEN and CONSENSUS for a tolerated pause. Their sum must exceed the pause by the time that
// Corosync's links need after an outage: 1.5 s, or 3.5 s if ARP has just given up. Without a carrier, ARP gives up
// after every 3.2 s; corosync.conf.example has the details.
func defaultTimeouts(pause int) (token, consensus int) {
	switch {
	case pause == 0:
		return 400, 300
	case pause == 1:
		return 1000, 1500
	case pause <= 5:
		return 1000, 5500
	}
	return 1000, pause*1000 + 2500
}

func (p *parser) parseTiming() {
	const second, millisecond = time.Second, time.Millisecond
	p.ToleratedPause = p.parseTime("TOLERATED_PAUSE", second, 0, 60)
	token, consensus := defaultTimeouts(p.ToleratedPause)
	p.values["TOKEN"] = cmp.Or(p.values["TOKEN"], strconv.Itoa(token))
	p.values["CONSENSUS"] = cmp.Or(p.values["CONSENSUS"], strconv.Itoa(consensus))
	for _, t := range []struct {
		key   string
		value *int
		unit  time.Duration
	}{
		{"TOKEN", &p.Token, millisecond}, {"CONSENSUS", &p.Consensus, millisecond}, {"JOIN", &p.Join, millisecond},
		{"SUSPECT_TIMEOUT", &p.SuspectTimeout, millisecond}, {"FENCE_MONITOR", &p.FenceMonitor, second},
		{"DATABASE_MONITOR", &p.DatabaseMonitor, second}, {"ADDRESS_MONITOR", &p.AddressMonitor, second},
		{"PROMOTE_TIMEOUT", &p.PromoteTimeout, second},
	} {
		*t.value = p.parseTime(t.key, t.unit, 1, longest)
	}
	if p.values["LINK_TIMEOUT"] != "" {
		p.linkTimeout = p.parseTime("LINK_TIMEOUT", millisecond, 1, longest)
	}
	p.parseTime("RESTART_AFTER", second, 10, longest)
	// A stop that exceeds its timeout fences the node. The stop of a server first waits for transactions and for the
	// process, and the actions of a floating IP have 20 s.
	p.StopTimeout = p.parseTime("STOP_TIMEOUT", second, 60, 999_999)
	p.parseTime("DRAIN_TIMEOUT", millisecond, 0, 10_000)
	p.parseTime("CATCH_UP_TIMEOUT", millisecond, 0, 10_000)
	switch {
	// Corosync 3.1.7 accepts no timeout below 30 ms. This includes the timeout of a retransmit. A token timeout has time
	// for four of them, so it must be at least 126 ms (exec/totemconfig.c).
	case p.Token < 130:
		p.failf("TOKEN=%d is too short for Corosync; set 130 or more (milliseconds)", p.Token)
	case p.Join < 30:
		p.failf("JOIN=%d is too short for Corosync; set 30 or more (milliseconds)", p.Join)
	case p.Consensus < p.Join:
		p.failf("CONSENSUS=%d is shorter than JOIN=%d, which Corosync refuses; raise CONSENSUS", p.Consensus, p.Join)
	// Galera 26.4.23 needs three keepalive periods of at least 0.1 s in suspect_timeout (evs_proto.cpp).
	case p.SuspectTimeout < 300:
		p.failf("SUSPECT_TIMEOUT=%d is too short for Galera; set 300 or more (milliseconds)", p.SuspectTimeout)
	}
}

func (p *parser) parseServer() {
	if p.values["GCACHE_SIZE"] != "" {
		p.CacheSize = p.parseSize("GCACHE_SIZE")
	}
	if p.values["MEMORY"] != "" {
		p.Memory, _ = settings.Megabytes(p.parseSize("MEMORY")) // parseSize has the error
	}
	p.parseSize("MAX_BACKLOG")
	if p.TransferMethod = strings.ToLower(p.values["SST_METHOD"]); p.TransferMethod != "mariabackup" && p.TransferMethod != "rsync" {
		p.failf("SST_METHOD=%s is not supported; set mariabackup or rsync", p.values["SST_METHOD"])
	}
	p.values["SST_METHOD"] = p.TransferMethod
	// These steps are for a machine that joins during holdfast-cluster encrypt.
	p.values["ENCRYPTION"] = cmp.Or(p.values["ENCRYPTION"], defaults()["ENCRYPTION"])
	if step := strings.ToLower(p.values["ENCRYPTION"]); slices.Contains([]string{"transfers", "optional", "required"}, step) {
		p.values["ENCRYPTION"] = step
	} else {
		p.parseBool("ENCRYPTION")
	}
	p.Encryption = p.values["ENCRYPTION"]
	p.RequireTLS = p.parseBool("REQUIRE_TLS")
	p.parseBool("FRESH_READS")
	if p.SingleWriter = len(p.Readers) > 0; p.values["SINGLE_WRITER"] != "" {
		p.SingleWriter = p.parseBool("SINGLE_WRITER")
	}
	p.parseBool("RELEASE_SLOW_NODE")
	p.parseBool("OVERWRITE_INCONSISTENT")
	p.AllowNonInnoDB, p.EarlyTakeover = p.parseBool("ALLOW_NON_INNODB"), p.parseBool("EARLY_TAKEOVER")
}

// LinkTimeout returns LINK_TIMEOUT, or its default for a number of links. The only link must outlast a tolerated pause.
// One of several links must yield early to the next one.
func (s Settings) LinkTimeout(links int) int {
	if s.ToleratedPause == 0 || links > 1 {
		return cmp.Or(s.linkTimeout, 600)
	}
	return cmp.Or(s.linkTimeout, s.Token+s.Consensus-100)
}

// PauseConflict returns a message if a timeout of Corosync is too short for the tolerated pause, or "".
func (s Settings) PauseConflict(links int) string {
	// Corosync's timeouts count from the last token or ping before a pause, and until the first one after it.
	switch least := s.ToleratedPause*1000 + 400; {
	case s.ToleratedPause == 0:
	case s.Token+s.Consensus-100 < least:
		return fmt.Sprintf("with TOKEN=%d and CONSENSUS=%d, a node is fenced before TOLERATED_PAUSE=%d has passed; leave TOKEN, CONSENSUS and LINK_TIMEOUT empty on every node, or set TOLERATED_PAUSE=0",
			s.Token, s.Consensus, s.ToleratedPause)
	case links == 1 && s.LinkTimeout(links) < least:
		return fmt.Sprintf("with LINK_TIMEOUT=%d, a node can be fenced before TOLERATED_PAUSE=%d has passed; leave LINK_TIMEOUT empty on every node, or set TOLERATED_PAUSE=0",
			s.linkTimeout, s.ToleratedPause)
	}
	return ""
}

// TimingConflicts returns a message for each timeout that contradicts another one.
func (s Settings) TimingConflicts(links int) []string {
	var conflicts []string
	if conflict := s.PauseConflict(links); conflict != "" {
		conflicts = append(conflicts, conflict)
	}
	if s.SuspectTimeout >= s.Token+s.Consensus {
		conflicts = append(conflicts, fmt.Sprintf("SUSPECT_TIMEOUT=%d is not less than TOKEN + CONSENSUS (%d), so the floating IP moves while the other servers still wait for a lost node; lower SUSPECT_TIMEOUT, or raise TOLERATED_PAUSE",
			s.SuspectTimeout, s.Token+s.Consensus))
	}
	return conflicts
}
