package lab

import (
	"path/filepath"
	"strings"

	"holdfast/tests/lab/labd"
)

// sshCommand returns the command line that runs args in a virtual machine, with the environment of a new login.
func (l *Lab) sshCommand(node labd.NodeStatus, args []string) []string {
	words := []string{"LANG=C.UTF-8", "TERM=dumb"}
	for _, arg := range args { // sshd passes one text to a shell
		words = append(words, "'"+strings.ReplaceAll(arg, "'", `'\''`)+"'")
	}
	// Only the lab can answer in its own network. A machine without power resets no connection.
	return l.clientCommand([]string{
		"ssh", "-F", "none", "-i", filepath.Join(l.state, labd.NodesDir, node.Name, labd.KeyFile),
		"-o", "BatchMode=yes", "-o", "StrictHostKeyChecking=no", "-o", "UserKnownHostsFile=/dev/null", "-o", "LogLevel=ERROR",
		"-o", "KexAlgorithms=curve25519-sha256", "-o", "ConnectTimeout=30", "-o", "ServerAliveInterval=20",
		"root@" + node.Address, strings.Join(words, " "),
	})
}
