// Package plan computes what the settings require, and how it differs from a node and from the cluster: the option file
// of the server, and the commands of pcs that configure Pacemaker. prepare, setup and migrate apply the difference,
// and check and status report it.
package plan

import (
	"fmt"
	"slices"
	"strings"

	"holdfast/cluster/config"
	"holdfast/cluster/state"
	"holdfast/internal/system/mariadb/options"
	"holdfast/packaging"
)

// The steps of the encryption of a node, in their order. The option file stores the step.
const (
	Plain = "no"
	// Ready: the node has a certificate, and its server uses LongSuspectTimeout. The option file does not store this.
	Ready = "ready"
	// Transfers: the node encrypts state transfers. The donor and the joiner must do the same, so no node may join.
	Transfers = "transfers"
	// Optional: the server accepts connections with and without TLS.
	Optional = "optional"
	// Required: the server rejects connections without TLS.
	Required = "required"
	// Encrypted: the server uses SUSPECT_TIMEOUT again.
	Encrypted = "yes"
	// OtherCertificates is no step: another option file sets the certificates.
	OtherCertificates = "other"
)

// LongSuspectTimeout (in milliseconds) keeps the other servers from excluding one that accepts connections with and
// without TLS. Such a server can block for 1.5 s when a peer connects (AsioDynamicStreamEngine in
// gu_asio_stream_engine.cpp of Galera 26.4).
const LongSuspectTimeout = 5000

// EncryptionStep returns the step of this node. The settings count only until the node belongs to a cluster, because a
// node that changes its encryption alone cannot join the others.
func EncryptionStep(s config.Settings, o *state.Observation) string {
	switch {
	case len(o.OtherCertificates()) > 0:
		return OtherCertificates
	case !o.Corosync().IsCluster(), !o.Exists(state.OptionFile) && o.Options().Get("wsrep_provider") == "":
		return s.Encryption
	}
	// Without a step, the options are from a release without encryption, or from an operator.
	return append(state.Submatches(`^# encryption: (.+)`, o.Read(state.OptionFile)), Plain)[0]
}

// GaleraDuration returns milliseconds in the format of Galera (ISO 8601).
func GaleraDuration(milliseconds int) string {
	return fmt.Sprintf("PT%d.%03dS", milliseconds/1000, milliseconds%1000)
}

// NewOptionFile returns the option file of this node, which must be in NODES, at a step of the encryption.
func NewOptionFile(s config.Settings, o *state.Observation, step string) string {
	node, _ := s.Node(o.Node)
	suspect, listen, tls, transfers := s.SuspectTimeout, "", "", ""
	if config.IsIPv6(node.Address()) { // by default, Galera listens only on IPv4
		listen = "; gmcast.listen_addr=tcp://[::]:4567"
	}
	if slices.Contains([]string{Transfers, Optional, Required}, step) {
		suspect = max(suspect, LongSuspectTimeout)
	}
	if dynamic, hasTLS := map[string]string{Optional: "yes", Required: "no", Encrypted: "no"}[step]; hasTLS {
		tls = fmt.Sprintf("; socket.ssl_ca=%[1]s; socket.ssl_cert=%[1]s; socket.ssl_key=%[1]s; socket.dynamic=%s", state.CertificateFile, dynamic)
	}
	if tls != "" || step == Transfers { // with 4, the donor and the joiner check each other's certificate
		transfers = fmt.Sprintf("encrypt = 4\ntca     = %[1]s\ntcert   = %[1]s\ntkey    = %[1]s", state.CertificateFile)
	}
	clients, plainTransfers := clientTLS(s, o, transfers != "")
	template := withIDs(withSizes(withoutReplacedDefaults(packaging.OptionFile, o), s, o), s, o)
	if s.AllowNonInnoDB {
		template = WithoutMode(template)
	}
	text := strings.NewReplacer(
		"@CLUSTER_NAME@", s.Name, "@NODE_NAME@", node.Name, "@LOG_NAME@", logName(o), "@NODE_ADDRESS@", node.GaleraHost(), "@CLUSTER_ADDRESS@", s.GaleraAddress(),
		"@LISTEN_ADDRESS@", listen, "@ENCRYPTION@", tls, "@ENCRYPTION_STEP@", step, "@TRANSFER_ENCRYPTION@", transfers+plainTransfers, "@CLIENT_TLS@\n", clients,
		"@SUSPECT@", GaleraDuration(suspect), "@INACTIVE@", GaleraDuration(3*suspect), "@INSTALL@", GaleraDuration(2*suspect),
		"@KEEPALIVE@", GaleraDuration(min(max(s.SuspectTimeout/5, 100), 1000)), "@CHECK@", GaleraDuration(min(max(s.SuspectTimeout/10, 30), 500)),
		"@SST_METHOD@", s.TransferMethod,
	).Replace(template)
	return strings.Replace(text, "@OTHER_OPTIONS@", keptProviderOptions(text, o), 1)
}

// keptProviderOptions returns the provider options of this machine that a new option file lacks, each after a semicolon.
// The server uses only the last file that sets wsrep_provider_options, so the own file would disable the encryption that
// another one enables. Options that the own file has from another one stay, because that file may be deleted.
func keptProviderOptions(text string, o *state.Observation) string {
	present := options.ParseProvider(strings.Join(state.Submatches(`^wsrep_provider_options = "(.*)"`, text), ""))
	var kept strings.Builder
	for _, option := range append(o.OtherProvider(), o.OwnProvider()...) {
		// socket.ssl=no would disable the encryption that the new file enables.
		if disables := option.Name == "socket.ssl" && strings.Contains(text, "socket.ssl_key="); !disables && !present.Has(option.Name) {
			present = append(present, option)
			kept.WriteString("; " + option.String())
		}
	}
	return kept.String()
}

// NeedsRestart reports whether a server must read a new option file. It need not for comments, for the addresses of
// the nodes, which the agent passes at each start, and for the step and the offset of [RunningIDs].
func NeedsRestart(old, text string) bool {
	significant := func(text string) []string {
		return slices.DeleteFunc(strings.Split(strings.TrimSpace(text), "\n"), func(line string) bool {
			name, _, _ := strings.Cut(line, " ")
			return strings.HasPrefix(line, "#") || slices.Contains([]string{"wsrep_cluster_address", state.IDStep, state.IDOffset}, name)
		})
	}
	return !slices.Equal(significant(old), significant(text))
}

// HiddenOptions returns a message for each option in another file that has no effect, because the own file is read
// later and sets another value.
func HiddenOptions(o *state.Observation) []string {
	own, all := o.OwnOptions(), o.Options()
	hidden := map[string]string{}
	for _, option := range all {
		value, isOurs := own.Lookup(option.Name)
		isDebians := option.String() == "bind_address=127.0.0.1"
		if isOurs && option.Name != state.Provider && option.Value != value && all.Get(option.Name) == value && !isDebians {
			hidden[option.Name] = option.Value
		}
	}
	var messages []string
	for name, value := range hidden {
		if name == "wsrep_sst_auth" { // it has a password
			value = "********"
		}
		remedy := "set it in a file that is read later, such as 80-local.cnf"
		if name == "wsrep_notify_cmd" { // a server has only one such command
			remedy = `let your script first run ` + own.Get(name) + ` "$@", and ` + remedy
		}
		messages = append(messages, fmt.Sprintf("%s=%s in %s has no effect, because %s sets %s; %s",
			strings.TrimPrefix(name, "sst."), value, o.FileWith(name), state.OptionFileName, own.Get(name), remedy))
	}
	slices.Sort(messages)
	return append(messages, hiddenProviderOptions(o)...)
}

func hiddenProviderOptions(o *state.Observation) []string {
	if !o.UsesOwnProvider() {
		return nil
	}
	var messages []string
	own := o.OwnProvider()
	for _, option := range o.OtherProvider() {
		name := option.Name
		if name == "socket.ssl" && !own.Has(name) && options.IsOff(option.Value) { // a key enables TLS
			name = "socket.ssl_key"
		}
		if value, isOurs := own.Lookup(name); isOurs && name+"="+value != option.String() {
			messages = append(messages, fmt.Sprintf("%s in wsrep_provider_options of %s has no effect, because %s has %s=%s; remove the option from %[2]s. To change gcache.size or an evs timeout, set GCACHE_SIZE or SUSPECT_TIMEOUT in the settings",
				option, o.FileWith(state.Provider), state.OptionFileName, name, value))
		}
	}
	return messages
}
