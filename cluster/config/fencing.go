package config

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"holdfast/internal/base/settings"
	"holdfast/internal/system/mariadb/options"
)

// NoFencing is the value of FENCE_AGENT that disables fencing.
const NoFencing = "none"

var (
	// A wrong separator makes an option a part of the value before it. Kg is the key of IPMI. The second alternative is a
	// URL with a password.
	secretOption  = regexp.MustCompile(`(^[^=]*|[,;\s][\w-]*)((passwd|password|secret|key|kg|token|community)=.|=[^/]*//[^/]*:[^/]*@)`)
	corosyncToken = regexp.MustCompile(`^token=\d+$`)
	storedOption  = regexp.MustCompile(`^[\w-]+=` + StoredSecret + `$`)
	fenceOption   = regexp.MustCompile(`^[A-Za-z0-9_-]+=.+$`)
	badSeparator  = regexp.MustCompile(`[,;]([\w-]+=|$)`)
	innerOption   = regexp.MustCompile(`\s[\w-]+=`)
	openQuote     = regexp.MustCompile(`^[^=]*=['"“”„‘’]`)
)

// IsSecret reports whether NAME=VALUE has a secret of a fence agent.
func IsSecret(word string) bool {
	return secretOption.MatchString(word) && !corosyncToken.MatchString(word) && !storedOption.MatchString(word)
}

// StoredSecret is the value of a parameter that Pacemaker reads from a file.
const StoredSecret = "lrm://"

// IsFenceSecret reports whether an option must stay out of the CIB. The option key is that of a SCSI reservation, which
// every node can read from the disk.
func IsFenceSecret(o options.Option) bool { return o.Name != "key" && IsSecret(o.String()) }

// SettingWithSecret returns a setting whose value has a secret, or "".
func (s Settings) SettingWithSecret() string {
	for _, key := range s.fenceKeys() {
		if slices.ContainsFunc(settings.Words(s.values[key]), IsSecret) {
			return key
		}
	}
	if s.Password != "" {
		return "HACLUSTER_PASSWORD"
	}
	return s.Backup.settingWithSecret()
}

// HasFencing reports whether the cluster has fence devices.
func (s Settings) HasFencing() bool { return s.FenceAgent != NoFencing }

// FenceOptions returns the options of the fence device of a node. Those for the node override those for all nodes.
func (s Settings) FenceOptions(node string) options.List {
	const hostList = "pcmk_host_list"
	all := options.List{{Name: hostList, Value: node}}
	for _, word := range slices.Concat(settings.Words(s.values["FENCE_OPTIONS"]), settings.Words(s.values["FENCE_OPTIONS_"+node])) {
		name, value, _ := strings.Cut(word, "=")
		all = append(all, options.Option{Name: name, Value: value})
	}
	var merged options.List
	for _, o := range all {
		if o.Name != hostList && !merged.Has(o.Name) {
			merged = append(merged, options.Option{Name: o.Name, Value: all.Get(o.Name)})
		}
	}
	return append(merged, options.Option{Name: hostList, Value: all.Get(hostList)})
}

func (s Settings) fenceKeys() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.values)), func(key string) bool { return !strings.HasPrefix(key, "FENCE_OPTIONS") })
}

func (p *parser) parseFencing() {
	isOptional := p.parseBool("ALLOW_NO_FENCING")
	if p.FenceAgent = p.values["FENCE_AGENT"]; strings.EqualFold(p.FenceAgent, NoFencing) {
		if p.FenceAgent, p.values["FENCE_AGENT"] = NoFencing, NoFencing; !isOptional {
			p.failf("FENCE_AGENT=none needs ALLOW_NO_FENCING=yes, because without fencing a hung node keeps the floating IP until an operator switches the node off")
		}
		return
	}
	if !regexp.MustCompile(`^fence_[a-z0-9_]+$`).MatchString(p.FenceAgent) {
		p.failf("FENCE_AGENT=%s is not a fence agent; choose one from pcs stonith list, or set none for no fencing", p.FenceAgent)
	}
	for _, key := range p.fenceKeys() {
		if node, isForNode := strings.CutPrefix(key, "FENCE_OPTIONS_"); isForNode && !p.HasNode(node) {
			p.failf("%s is for a node that is not in NODES; correct the name of the node, or remove the setting", key)
		}
		// The messages do not repeat a word, because it can be the rest of a password.
		for i, word := range settings.Words(p.values[key]) {
			switch separator := badSeparator.FindStringIndex(word); {
			case !fenceOption.MatchString(word):
				p.failf("word %d of %s is not option=value; write no blank around =, omit an option without a value, and put a value with blanks in single quotes. "+
					"pcs stonith describe %s lists the options", i+1, key, p.FenceAgent)
			case openQuote.MatchString(word):
				p.warnf("the value in word %d of %s begins with a quote that is part of the value; to enclose a value, put one plain ' at each end", i+1, key)
			case innerOption.MatchString(word): // the released program reads two options here
				p.warnf("the quotes in word %d of %s enclose another option=value, which is part of the value; put quotes around one value only", i+1, key)
			case separator != nil && !IsSecret(word[:separator[0]+1]): // a password can have any character
				name := map[byte]string{',': "comma", ';': "semicolon"}[word[separator[0]]]
				p.warnf("the %s in word %d of %s is part of its value; separate the options only by blanks", name, i+1, key)
			}
		}
	}
}
