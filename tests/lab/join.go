package lab

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"
)

const (
	settingsFile       = "/etc/holdfast/cluster.conf"
	clusterScript      = "holdfast-cluster"
	haclusterPassword  = "holdfast-lab"
	prepareTimeout     = 3 * time.Minute
	setupTimeout       = 16 * time.Minute // holdfast-cluster waits up to 15 minutes, and then says why
	passwordSetting    = "HACLUSTER_PASSWORD"
	setupNode          = "db1"
	exampleSettingsDoc = "/usr/share/doc/holdfast-cluster/examples/cluster.conf"
)

// CreateCluster creates a cluster of the three nodes with holdfast-cluster, as an operator of real
// machines does: "prepare" on all nodes, then "setup" on one. Before, it calls [Lab.Configure] with
// the settings for each node. The output of holdfast-cluster goes to out, line by line.
func (l *Lab) CreateCluster(ctx context.Context, settings map[string]string, out io.Writer) error {
	out = &lockedWriter{to: out}
	err := l.onAllNodes(ctx, func(ctx context.Context, node string) error {
		if err := l.Configure(ctx, node, settings); err != nil {
			return err
		}
		return l.runClusterScript(ctx, prepareTimeout, node, out, "prepare")
	})
	if err != nil {
		return err
	}
	return l.runClusterScript(ctx, setupTimeout, setupNode, out, "setup")
}

// Configure changes the given settings in the settings file of holdfast-cluster on a node. The
// other values stay. If there is no such file, it starts from the example in the package, which
// must be installed. It also sets the password of the user hacluster, in the file and on the node:
// the setting HACLUSTER_PASSWORD, or without it a fixed password. In a routed lab, ADDRESS is none unless it is given.
func (l *Lab) Configure(ctx context.Context, node string, settings map[string]string) error {
	ctx, cancel := context.WithTimeout(ctx, prepareTimeout)
	defer cancel()
	file, err := l.Exec(ctx, node, "sh", "-c", `cat "$1" 2>/dev/null || cat "$2"`, "sh", settingsFile, exampleSettingsDoc)
	if err != nil {
		return fmt.Errorf("read the example settings of holdfast-cluster; install the package first: %w", err)
	}
	all := map[string]string{passwordSetting: haclusterPassword}
	// A new cluster needs a store or this value, which releases before 0.4 refuse.
	if strings.Contains(file, "\nBACKUP_STORE=\n") && strings.Contains(file, "write none") {
		all["BACKUP_STORE"] = "none"
	}
	if l.IsRouted() {
		all["ADDRESS"] = "none"
	}
	maps.Copy(all, settings)
	if err := l.writeFile(ctx, node, strings.NewReader(overrideSettings(file, all)), settingsFile); err != nil {
		return fmt.Errorf("write the settings file: %w", err)
	}
	if _, err := l.Exec(ctx, node, "chmod", "600", settingsFile); err != nil {
		return fmt.Errorf("change the mode of the settings file: %w", err)
	}
	password := strings.NewReader("hacluster:" + all[passwordSetting] + "\n")
	if _, err := l.ExecInput(ctx, node, password, "chpasswd"); err != nil {
		return fmt.Errorf("set hacluster's password: %w", err)
	}
	return nil
}

// overrideSettings returns a file of NAME=VALUE lines with other values for these settings. Missing
// settings are added at the end.
func overrideSettings(file string, settings map[string]string) string {
	missing := maps.Clone(settings)
	var b strings.Builder
	for line := range strings.Lines(file) {
		name, _, _ := strings.Cut(line, "=")
		if value, ok := settings[name]; ok {
			line = name + "=" + quoteValue(value) + "\n"
			delete(missing, name)
		}
		b.WriteString(line)
	}
	if b.Len() > 0 && !strings.HasSuffix(b.String(), "\n") {
		b.WriteByte('\n')
	}
	for _, name := range slices.Sorted(maps.Keys(missing)) {
		b.WriteString(name + "=" + quoteValue(missing[name]) + "\n")
	}
	return b.String()
}

// quoteValue puts a value that has blanks in double quotes, as the settings file requires.
func quoteValue(value string) string {
	if strings.ContainsAny(value, " \t") {
		return `"` + value + `"`
	}
	return value
}

// runClusterScript runs an action of holdfast-cluster on a node. Its output goes to out, each line
// with the name of the node. It returns an error if the action fails or lasts longer than limit.
func (l *Lab) runClusterScript(ctx context.Context, limit time.Duration, node string, out io.Writer, action string) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	lines := &prefixWriter{prefix: node + ": ", to: out}
	err := l.run(ctx, node, nil, lines, lines, clusterScript, action)
	lines.flush()
	return err
}

// CreateChaosUser creates the MariaDB user chaos, with which the program chaos logs in, and allows
// it to use the database chaos. If the user exists, it gets the new password. The cluster must be
// running.
func (l *Lab) CreateChaosUser(ctx context.Context, password string) error {
	// Other users can read the arguments of a process, but not its standard input.
	statements := "CREATE OR REPLACE USER chaos@'%' IDENTIFIED BY '" + password + "'; GRANT ALL ON chaos.* TO chaos@'%';"
	if _, err := l.ExecInput(ctx, setupNode, strings.NewReader(statements), "mariadb"); err != nil {
		return fmt.Errorf("create the MariaDB user of chaos: %w", err)
	}
	return nil
}
