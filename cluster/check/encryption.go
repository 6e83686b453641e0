package check

import (
	"cmp"
	"slices"
	"strings"

	"holdfast/cluster/plan"
	"holdfast/cluster/state"
	"holdfast/internal/rules/findings"
	"holdfast/internal/system/mariadb/options"
)

const openReplication = "the servers do not encrypt the replication, so any machine that reaches the nodes can join the cluster and copy all data"

func (c *checker) checkEncryption() {
	switch step := plan.EncryptionStep(c.Settings, c.o); {
	case step == plan.Plain && c.Encryption == plan.Plain:
		c.okf("the servers do not encrypt the replication, as ENCRYPTION=no allows")
	case step == plan.Plain && c.Encryption == plan.Encrypted && c.IsSet("ENCRYPTION"):
		c.wrongf("ENCRYPTION=yes is set, but %s; run: holdfast-cluster encrypt --all", openReplication)
	case step == plan.Plain:
		c.wrongf("%s; run: holdfast-cluster encrypt --all. To accept this, set ENCRYPTION=no on every node", openReplication)
	case step == plan.OtherCertificates:
		c.checkTLSOptions()
		c.checkOtherEncryption()
	case step == plan.Encrypted:
		c.checkTLSOptions()
		c.checkOwnEncryption()
	default:
		c.wrongf("holdfast-cluster encrypt has not finished; run: holdfast-cluster encrypt --all")
	}
	if nodes := c.o.RekeyingNodes(c.cluster.CIB, c.Names()); len(nodes) > 0 {
		c.wrongf("holdfast-cluster rekey has not finished on %s, so a server may accept certificates of the old secret; run: holdfast-cluster rekey --all", strings.Join(nodes, " "))
	}
}

// checkTLSOptions finds options that disable TLS although the server has certificates.
func (c *checker) checkTLSOptions() {
	all, file := c.o.Options(), state.OptionFile
	provider := options.ParseProvider(all.Get(state.Provider))
	if !c.o.UsesOwnProvider() {
		file = c.o.FileWith(state.Provider)
	}
	if value := provider.Get("socket.ssl"); options.IsOff(value) {
		c.wrongf("socket.ssl=%s in wsrep_provider_options of %s disables the encryption of the replication; remove socket.ssl from all option files", value, file)
	}
	if value, found := provider.Lookup("socket.dynamic"); found && !options.IsOff(value) {
		c.wrongf("socket.dynamic=%s in wsrep_provider_options of %s lets a server without a certificate join; change it to socket.dynamic=no in all option files", value, file)
	}
	if value := all.Get("sst.ssl_mode"); all.Get("wsrep_sst_method") == "rsync" && strings.EqualFold(value, "DISABLED") {
		c.wrongf("ssl-mode=%s in the section [sst] of %s disables the encryption of state transfers; remove the option", value, c.o.FileWith("ssl_mode"))
	}
	if running, found := c.runningValue(state.Provider); found && len(c.findings) == 0 && provider.Has("socket.ssl_key") && options.IsOff(cmp.Or(options.ParseProvider(running).Get("socket.ssl"), "no")) {
		c.wrongf("the running server does not encrypt the replication, although its option files do, and could not join after a restart; to restart all servers at once, which interrupts the service, run: pcs resource disable galera-clone --wait=300; pcs resource enable galera-clone")
	}
}

func (c *checker) checkOwnEncryption() {
	if mode, own := c.o.Options().Get("sst.encrypt"), c.o.OwnOptions(); own != nil && mode != own.Get("sst.encrypt") {
		c.wrongf("encrypt=%s in the section [sst] of %s overrides encrypt=4 of %s, so state transfers can fail or be unencrypted; remove the option", mode, c.o.FileWith("encrypt"), state.OptionFileName)
	}
	if !c.o.Unit(state.Pacemaker).IsActive() {
		return
	}
	c.checkExpiry(state.CertificateFile, "the certificate of this node", "run: systemctl start holdfast-certificate",
		"to see why it was not renewed, run: journalctl -u holdfast-certificate")
	c.checkRenewal()
}

func (c *checker) checkRenewal() {
	if !c.o.Unit("holdfast-certificate.timer").IsActive() {
		c.wrongf("the certificate of this node is not renewed automatically; run: systemctl enable --now holdfast-certificate.timer")
	}
}

// checkOtherEncryption: if another option file sets certificates, holdfast-cluster sets no option for encryption. Then
// that file must encrypt both the replication and the state transfers.
func (c *checker) checkOtherEncryption() {
	all, used := c.o.GaleraOptions(), strings.Join(c.o.OtherCertificates(), " ")
	option, _, _ := strings.Cut(used, "=")
	if strings.HasPrefix(option, "socket.") {
		option = state.Provider
	}
	switch mode := all.Get("ssl_mode"); {
	case !all.Has("socket.ssl_key"):
		c.wrongf("the replication is not encrypted, because %s sets %s, but lacks socket.ssl_key in wsrep_provider_options; add socket.ssl_key there", c.o.FileWith(option), used)
	case !slices.Contains([]string{"2", "3", "4"}, all.Get("encrypt")) && mode != "REQUIRED" && !strings.HasPrefix(mode, "VERIFY"):
		c.wrongf("state transfers are not encrypted, because %s sets %s, but lacks encrypt=4 in the section [sst]; add encrypt=4 there", c.o.FileWith(option), used)
	default:
		c.okf("the server uses the certificates that another option file sets: %s", used)
	}
	files := []string{all.Get("tcert")}
	for _, o := range all {
		if o.Name == "socket.ssl_cert" {
			files = append(files, o.Value)
		}
	}
	for _, file := range slices.Compact(slices.Sorted(slices.Values(files))) {
		if file != "" {
			c.checkExpiry(file, "the certificate "+file, "correct the path in that option file", "renew it, because holdfast-cluster does not renew certificates of other option files")
		}
	}
}

func (c *checker) checkExpiry(file, name, ifUnreadable, ifOld string) {
	switch certificate := c.o.Certificate(file); {
	case !c.o.IsRoot:
		c.unknownf("only root can read %s", file)
	case certificate == nil:
		c.wrongf("%s is not readable, so the server cannot start; %s", file, ifUnreadable)
	default:
		c.addShared(findings.Certificate(name, certificate.NotAfter, c.o.Now(), ifOld))
	}
}
