package check

import "holdfast/cluster/config"

// checkAlertCommand finds a wrong path before the outage does.
func (c *checker) checkAlertCommand() {
	command := config.AlertCommand(c.o.Read(config.File))
	switch file := c.o.Stat(command); {
	case command == "":
	case !file.Exists || !file.Mode.IsRegular() || file.Mode&0o100 == 0:
		c.wrongf("ALERT_COMMAND=%s is no executable file, so this node sends no alert; correct the setting, or run chmod u+x for the file", command)
	default:
		c.okf("this node can send the alerts of the cluster with %s", command)
	}
}
