package service

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/coreos/go-systemd/v22/dbus"
	godbus "github.com/godbus/dbus/v5"

	"holdfast/agents/galera/serverlog"
	"holdfast/internal/rules/wsrep"
)

// viewDir is a directory in /run for the result of the query: the server's user cannot write in
// files.RunDir.
const viewDir = "holdfast-view"

// lastViewProgram returns the program that writes the last primary view to a file; runHelper runs
// it. It is the server in bootstrap mode, without Galera and without a network. That mode executes
// the SQL on its standard input, but prints no rows.
func lastViewProgram(o Options, redoLogDir string) dataReader {
	command := []string{"--bootstrap", "--wsrep-on=OFF", "--wsrep-provider=none", "--wsrep-notify-cmd=",
		"--loose-wsrep-status-file=", "--secure-file-priv=", "--disable-log-error"}
	query := wsrep.ViewQuery + " INTO OUTFILE '/run/" + viewDir + "/view';\n" // the bootstrap mode expects one statement per line
	return newDataReader(o, redoLogDir, "view of ", helperProgram{description: "Read the last primary view of the Galera node", command: command, properties: []dbus.Property{
		{Name: "StandardInputData", Value: godbus.MakeVariant([]byte(query))},
		{Name: "RuntimeDirectory", Value: godbus.MakeVariant([]string{viewDir})},
		{Name: "RuntimeDirectoryMode", Value: godbus.MakeVariant(uint32(0o700))},
		{Name: "RuntimeDirectoryPreserve", Value: godbus.MakeVariant("yes")},
	}})
}

// tableMissing begins the error of a server that was never a member of a cluster: Galera creates the
// table. The number is that of ER_NO_SUCH_TABLE; the text after it depends on lc_messages.
const tableMissing = "ERROR: 1146 "

// LastView reads the last primary view from the server's tables. It returns wsrep.ErrNoView if the
// server was never a member of one. The server must be down, because a helper run opens its data.
//
// If ctx ends first, the error is ErrStillRunning, and the next call after the end of the run returns its result.
func (h Helper) LastView(ctx context.Context, options Options) (wsrep.View, error) {
	r := lastViewProgram(options, h.Service.RedoLogDir)
	log, found := h.finishedRun(ctx, r)
	var err error
	if !found {
		if err := os.RemoveAll("/run/" + viewDir); err != nil { // the server does not replace an existing file
			return wsrep.View{}, fmt.Errorf("delete the old export of the last primary view: %w", err)
		}
		_, log, err = h.Service.runHelper(ctx, options, r.helperProgram)
	}
	if err = forgetRun(err); errors.Is(err, ErrStillRunning) {
		return wsrep.View{}, err
	}
	defer os.RemoveAll("/run/" + viewDir)
	if err != nil {
		return wsrep.View{}, lastViewError(log, err)
	}
	file, err := os.OpenInRoot("/run/"+viewDir, "view") // the server's user could have created a symbolic link
	if err != nil {
		return wsrep.View{}, lastViewError(log, err)
	}
	defer file.Close()
	rows, err := io.ReadAll(file)
	view, parseErr := wsrep.ParseView(string(rows))
	return view, errors.Join(err, parseErr)
}

// HasLateView reports whether a run of LastView has ended after its call, and nothing else has written to the data since.
func (h Helper) HasLateView(ctx context.Context, options Options) bool {
	_, found := h.finishedRun(ctx, lastViewProgram(options, h.Service.RedoLogDir))
	return found
}

// lastViewError returns the error of LastView if the program has failed with err. log is the log of
// the program. If it shows that the table is missing, the error is wsrep.ErrNoView.
func lastViewError(log string, err error) error {
	for line := range strings.Lines(log) {
		if strings.HasPrefix(line, tableMissing) {
			return wsrep.ErrNoView
		}
	}
	if cause := serverlog.FirstError(log); cause != "" {
		return fmt.Errorf("read the last primary view: %s: %w", cause, err)
	}
	return fmt.Errorf("read the last primary view: %w", err)
}
