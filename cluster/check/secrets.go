package check

import (
	"regexp"
	"slices"
	"strings"

	"holdfast/cluster/config"
	"holdfast/cluster/state"
)

// agentLogin is the file from which the agent reads its login, if that is not in the CIB.
const agentLogin = "/etc/default/clustercheck"

var (
	passwordName = regexp.MustCompile(`passw(or)?d$`)
	// passwordLine matches a password in an option file, in the login of the agent, and in a copy of the settings.
	passwordLine = regexp.MustCompile(`(?mi)^[ \t]*(wsrep[-_]sst[-_]auth[ \t]*=.*:|(export )?(\w*_)?password[ \t]*=[ \t]*|FENCE_OPTIONS.*passw(or)?d=)["']?[^\s"'#]`)
)

// checkSecrets finds passwords that other users than root can read.
func (c *checker) checkSecrets() {
	cib := c.cluster.CIB
	if len(cib.Nodes) == 0 { // Pacemaker is stopped
		cib = c.o.SavedCIB()
	}
	devices := cib.FenceSecrets()
	if len(devices) > 0 {
		c.wrongf("the CIB has the secrets of %s, so the user hacluster and the group haclient can read them; write them into FENCE_OPTIONS, and run: holdfast-cluster migrate", strings.Join(devices, " "))
	}
	for _, p := range cib.Parameters {
		switch r := cib.Resource(p.Resource); {
		case !passwordName.MatchString(p.Name) || p.Value == "" || p.Value == config.StoredSecret || slices.Contains(devices, r.ID):
		case r.Type == "galera":
			c.wrongf("the CIB has the password %s of %s; write it as MYSQL_PASSWORD into %s with the mode 0600 on every node, and run: pcs resource update %[2]s %[1]s=", p.Name, r.ID, agentLogin)
		default:
			c.wrongf("the CIB has the password %s of %s; move it into a file with cibsecret(8), or use password_script for a fence device", p.Name, r.ID)
		}
	}
	if copies := c.o.OldCopiesWithSecrets(); len(copies) > 0 {
		c.wrongf("old copies of the CIB have secrets of the fence devices (%s); to move them to a directory of root, run: systemctl restart %s", some(copies, 1), state.Service)
	}
	for _, file := range slices.Concat(c.o.OptionFiles(), []string{agentLogin}, c.o.Glob(config.File+"?*")) {
		if mode := c.o.Stat(file).Mode.Perm(); mode&0o004 != 0 && passwordLine.MatchString(c.o.Read(file)) {
			remedy := "chmod 0600 " + file
			if slices.Contains(c.o.OptionFiles(), file) { // the server must still read it
				remedy = "chgrp mysql " + file + "; chmod 0640 " + file
			}
			c.wrongf("%s has a password, but all users can read the file (mode %o); run: %s", file, mode, remedy)
		}
	}
	c.otherwise("no password is in the CIB, or in a file of the cluster that all users can read")
}
