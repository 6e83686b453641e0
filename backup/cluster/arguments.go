package cluster

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"holdfast/cib"
	"holdfast/internal/base/program"
	"holdfast/internal/system/mariadb/options"
	"holdfast/internal/system/pacemaker"
)

// ReadServerArguments returns the arguments with which the galera agent would start the server of this node: those of
// mariadb.service, and those of the resource. They can choose other option files and directories than the default ones.
func ReadServerArguments(ctx context.Context, r program.Runner) ([]string, error) {
	var s options.Start
	text, err := os.ReadFile(pacemaker.SavedCIBFile)
	if err == nil {
		var stored cib.State
		stored, err = cib.ParseState(text)
		s.Parameters = stored.ParametersOf(stored.ResourceOfType(agent).ID)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read the parameters of the Galera resource: %w", err)
	}
	if _, err := os.Stat("/run/systemd/system"); err == nil { // see sd_booted(3)
		var errs [2]error
		s.Manager, errs[0] = r.Run(ctx, program.Program{Command: []string{"systemctl", "show-environment"}})
		s.Unit, errs[1] = r.Run(ctx, program.Program{Command: []string{"systemctl", "show", options.UnitProperties, "mariadb.service"}})
		if err := errors.Join(errs[:]...); err != nil {
			return nil, fmt.Errorf("read the arguments of the server from mariadb.service: %w", err)
		}
	}
	return s.Arguments(func(path string) string {
		text, _ := os.ReadFile(path)
		return string(text)
	}), nil
}
