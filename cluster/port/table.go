package port

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"holdfast/internal/base/program"
	"holdfast/internal/rules/writerport"
)

const nftTimeout = 10 * time.Second

// table is a table of nftables that other programs can flush or replace.
type table struct {
	rules   string   // the last ones that nftables has accepted
	written [][]byte // the same, as the kernel lists them. A saved ruleset can bring back other ones.
}

// apply runs no program unless the rules have changed or are missing.
func (t *table) apply(ctx context.Context, name, rules string) error {
	present := listRules(name)
	if len(present) == 0 && rules == writerport.Deletion(name) ||
		len(present) > 0 && rules == t.rules && slices.EqualFunc(present, t.written, bytes.Equal) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, nftTimeout)
	defer cancel()
	if _, err := program.Tool("nft", rules).Run(ctx); err != nil {
		return fmt.Errorf("write the table %s of nftables: %w", name, err)
	}
	t.rules, t.written = rules, listRules(name)
	return nil
}

// listRules returns nothing for a missing table, and for a kernel without nftables.
func listRules(name string) [][]byte {
	request := nl.NewNetlinkRequest(unix.NFNL_SUBSYS_NFTABLES<<8|unix.NFT_MSG_GETRULE, unix.NLM_F_DUMP)
	request.AddData(&nl.Nfgenmsg{NfgenFamily: unix.NFPROTO_INET, Version: nl.NFNETLINK_V0})
	request.AddData(nl.NewRtAttr(unix.NFTA_RULE_TABLE, nl.ZeroTerminated(name)))
	rules, _ := request.Execute(unix.NETLINK_NETFILTER, 0) // after an error, the caller writes the rules again
	for i, rule := range rules {                           // the header has a number that changes with any table
		rules[i] = rule[min(nl.SizeofNfgenmsg, len(rule)):]
	}
	return rules
}
