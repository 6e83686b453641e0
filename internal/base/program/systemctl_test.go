package program

import (
	"context"
	"testing"

	"holdfast/tests/executable"
)

func TestOnlyALostRequestToSystemdIsRepeated(t *testing.T) {
	const script = "#!/bin/sh\nif [ -e \"$1\" ]; then echo active; else : >\"$1\"; echo \"$2\" >&2; exit 1; fi\n"
	dir := t.TempDir()
	for _, name := range []string{"systemctl", "restic"} {
		executable.Write(t, dir+"/"+name, script)
	}
	t.Setenv("PATH", dir)
	runs := []func(Program, context.Context) (string, error){
		Program.Run,
		func(p Program, ctx context.Context) (string, error) { return Runner{}.Run(ctx, p) }, //nolint:revive // as Program.Run
	}
	for _, test := range []struct{ name, message, want string }{
		{"systemctl", "Failed to get properties: Connection reset by peer", "active\n"},
		{"systemctl", "Failed to connect to bus: Connection refused", "active\n"},
		{"systemctl", "Failed to restart a.service: Unit a.service not found.", ""},
		{"restic", "Connection refused", ""},
	} {
		for _, run := range runs {
			if got, err := run(Tool(test.name, t.TempDir()+"/mark", test.message), t.Context()); got != test.want ||
				(err == nil) != (got != "") {
				t.Errorf("%s after %q: %q, %v; want %q", test.name, test.message, got, err, test.want)
			}
		}
	}
}
