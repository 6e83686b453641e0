package service

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/coreos/go-systemd/v22/dbus"

	"holdfast/agents/internal/process"
	"holdfast/internal/system/mariadb/options"
)

// unit contains the properties of mariadb.service, including its drop-ins
// (org.freedesktop.systemd1(5)).
type unit struct {
	state               UnitState
	user, group         string
	restart             string
	supplementaryGroups []string
	environment         []string
	environmentFiles    []environmentFile
	command             []string // command line of ExecStart=
	files               []string // the unit file and its drop-ins, in reading order
}

// environmentFile is an EnvironmentFile=.
type environmentFile struct {
	Path     string
	Optional bool
}

// State returns the state of mariadb.service. A missing unit is no error: then Load is not-found.
func (s *Service) State(ctx context.Context) (UnitState, error) {
	u, err := s.readUnit(ctx)
	return u.state, err
}

// readUnit reads the properties of mariadb.service from systemd.
func (s *Service) readUnit(ctx context.Context) (unit, error) {
	var properties map[string]any
	err := s.call(ctx, func(conn *dbus.Conn) (err error) {
		properties, err = conn.GetAllPropertiesContext(ctx, unitName)
		return err
	})
	if err != nil {
		return unit{}, fmt.Errorf("read the state of %s: %w", unitName, err)
	}
	return parseUnit(properties), nil
}

// parseUnit converts the D-Bus properties of the interfaces Unit and Service. Missing properties
// stay empty. The server counts as frozen if FreezerState says so, or if /proc shows that a signal
// or the cgroup freezer has stopped it.
func parseUnit(properties map[string]any) unit {
	text := func(name string) string { s, _ := properties[name].(string); return s }
	pid, _ := properties["MainPID"].(uint32)
	u := unit{
		state: UnitState{
			Load: text("LoadState"), Active: text("ActiveState"), MainPID: int(pid), StatusText: text("StatusText"),
			Enabled: text("UnitFileState") == "enabled", Result: text("Result"), IsRestarting: text("SubState") == "auto-restart",
			Frozen: text("FreezerState") == "frozen" || text("FreezerState") == "freezing" || process.IsFrozen(int(pid)),
		},
		user: text("User"), group: text("Group"), restart: text("Restart"), files: []string{text("FragmentPath")},
	}
	if started, _ := properties["ExecMainStartTimestamp"].(uint64); started != 0 {
		u.state.Started = time.UnixMicro(int64(started))
	}
	u.environment, _ = properties["Environment"].([]string)
	u.supplementaryGroups, _ = properties["SupplementaryGroups"].([]string)
	dropIns, _ := properties["DropInPaths"].([]string)
	u.files = append(u.files, dropIns...)
	files, _ := properties["EnvironmentFiles"].([][]any)
	for _, f := range files {
		path, _ := f[0].(string)
		optional, _ := f[1].(bool)
		u.environmentFiles = append(u.environmentFiles, environmentFile{path, optional})
	}
	if commands, _ := properties["ExecStart"].([][]any); len(commands) > 0 && len(commands[0]) > 1 {
		u.command, _ = commands[0][1].([]string)
	}
	return u
}

// serverArguments returns the arguments of the server in ExecStart=.
func (u unit) serverArguments() []string { return options.ServerArguments(u.command) }

// checkPassesOptions returns an error if ExecStart= does not pass the options of the agent to the
// server: then no node could bootstrap. If the command is a script, its text is searched.
func (u unit) checkPassesOptions(read func(path string) ([]byte, error)) error {
	for _, word := range u.command {
		if strings.Contains(word, optionsVariable) {
			return nil
		}
		if !filepath.IsAbs(word) || options.IsServerProgram(word) {
			continue
		}
		if text, err := read(word); err == nil && strings.Contains(string(text), optionsVariable) {
			return nil
		}
	}
	return fmt.Errorf("ExecStart= in %s does not contain $%s; add it after $MYSQLD_OPTS",
		u.fileWith("ExecStart=", read), optionsVariable)
}

// setsOptions reports whether MYSQLD_OPTS is set in the unit file itself, not in a drop-in.
func (u unit) setsOptions(read func(path string) ([]byte, error)) bool {
	text, _ := read(u.files[0])
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(strings.ReplaceAll(line, " ", ""), "Environment=") && strings.Contains(line, "MYSQLD_OPTS=") {
			return true
		}
	}
	return false
}

// fileWith returns the last file of the unit that has a setting, such as ExecStart=, or the unit's name if there
// is none.
func (u unit) fileWith(setting string, read func(path string) ([]byte, error)) string {
	for _, path := range slices.Backward(u.files) {
		text, _ := read(path)
		for line := range strings.Lines(string(text)) {
			if value, ok := strings.CutPrefix(strings.ReplaceAll(line, " ", ""), setting); ok && strings.TrimSpace(value) != "" {
				return path
			}
		}
	}
	return unitName
}
