// Package movein loads a dump of an old server into the cluster, through the server of this
// node. The package dump decides on each statement; this package reads the file and runs the client.
// The package export makes such a dump. With follow, the cluster then gets the later writes of that server, until
// cutover ends them. DESIGN.md argues why none is lost.
package movein

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"holdfast/cluster/movein/dump"
	"holdfast/cluster/movein/follow"
	"holdfast/cluster/movein/oldserver"
	"holdfast/internal/system/mariadb"
)

// Options describe an import.
type Options struct {
	Path       string // "-" for Stdin
	Stdin      io.Reader
	Database   string // for a dump that names no database
	Replace    bool
	AcceptLoss bool
	DryRun     bool
	Progress   io.Writer
	Client     mariadb.Client
}

// Result describes an import, also one that has failed.
type Result struct {
	Changed bool `json:"changed"` // statements that write were sent to the server
	DryRun  bool `json:"dry_run"`
	// CanFollow means that the cluster has the position of the dump in the log of its server.
	CanFollow bool `json:"can_follow"`
	dump.Report
}

// ErrLoss is the error for a dump whose import would have the losses of the result.
var ErrLoss = errors.New("nothing was imported, because the result would be wrong or incomplete; remove the cause of each LOSS, or add --accept-loss")

// ErrChangedValues is in the error of an import that has run to its end, but has stored other rows than the dump has.
var ErrChangedValues = errors.New("the import has ended, but the server has changed values of the dump")

// ErrUnchecked is in the error of a dry run that has found no fault in the dump, but had no server to try it.
var ErrUnchecked = errors.New("the import can still fail, because no server has checked the dump")

// CheckDatabase returns an error if Options.Database cannot have this name.
func CheckDatabase(name string) error {
	if name == "" || dump.IsSystemDatabase(name) {
		return fmt.Errorf("cannot import into %q; give the name of a database of your own", name)
	}
	return nil
}

// Import loads a dump. It reads the dump twice, so that one that is refused changes nothing.
func Import(ctx context.Context, o Options) (result Result, err error) {
	result = Result{DryRun: o.DryRun, Report: dump.NewReport()}
	in, err := openSource(ctx, o)
	if err != nil {
		return result, err
	}
	defer in.close()
	target, err := readTarget(ctx, o)
	if err != nil && !o.DryRun {
		return result, err
	}
	plan, checkError := check(ctx, o, in, target)
	if result.Report = plan.Report; err != nil {
		result.Warnings = append(result.Warnings, "the dump is checked only for an empty cluster, and without a server: "+err.Error())
		checkError = cmp.Or(checkError, fmt.Errorf("%w: %w", ErrUnchecked, err))
	}
	start, err := readStart(plan, target)
	if err == nil && start != nil && target.IsKnown {
		err = checkOtherCluster(ctx, o.Client, start.Cluster)
	}
	if checkError = cmp.Or(checkError, err); checkError != nil || o.DryRun {
		return result, explainSignal(ctx, checkError)
	}
	// The check can take an hour.
	if now, err := readTarget(ctx, o); err != nil {
		return result, err
	} else if name := findNews(target, now, plan); name != "" {
		return result, fmt.Errorf("%s was created in the cluster while the dump was checked; repeat the import", name)
	}
	if start != nil {
		if err := follow.End(ctx, o.Client); err != nil { // an earlier position does not fit these rows
			return result, err
		}
	}
	result.Changed = plan.HasWrites
	changed, err := load(ctx, o.Client, plan, func(out io.Writer) error {
		return in.read(ctx, "imported", func(text io.Reader) error { return dump.Convert(text, out, target, plan) })
	})
	if err != nil {
		return result, fmt.Errorf("%w; the cluster has a part of the dump, so repeat the import with --replace", explainSignal(ctx, err))
	}
	if len(changed) > 0 {
		result.Losses = append(result.Losses, "the server has changed values: "+strings.Join(changed, ", "))
		return result, fmt.Errorf("%w; correct the columns or their values, and repeat the import with --replace", ErrChangedValues)
	}
	if start != nil {
		err = follow.Prepare(ctx, o.Client, start.Position)
		result.CanFollow = err == nil
	}
	return result, err
}

// readStart returns from where the cluster can follow the server of a dump, or nil.
func readStart(plan dump.Plan, target dump.Target) (start *oldserver.Start, err error) {
	if plan.Position == "" {
		return nil, nil //nolint:nilnil // most dumps have none
	}
	if err := json.Unmarshal([]byte(plan.Position), &start); err != nil || start == nil || start.File == "" {
		return nil, fmt.Errorf("the line %q of the dump is damaged; dump again", dump.PositionLine)
	}
	return start, start.Check(target.LastTimestamp == dump.LastTimestamp2106)
}

// checkOtherCluster returns an error if a dump is from this cluster, which would follow its own writes.
func checkOtherCluster(ctx context.Context, client mariadb.Client, dumped string) error {
	rows, err := client.Query(ctx, oldserver.ClusterQuery)
	if err == nil && len(rows) > 0 && rows[0][1] == dumped {
		return oldserver.ErrSameCluster
	}
	return err
}

// check reads the whole dump, and returns an error if its import would fail, or lose what the options do not accept.
func check(ctx context.Context, o Options, in *source, target dump.Target) (dump.Plan, error) {
	plan := dump.Plan{Report: dump.NewReport()}
	write := func(trial io.Writer) error {
		return in.read(ctx, "checked", func(text io.Reader) (err error) {
			plan, err = dump.Check(text, trial, target)
			return err
		})
	}
	var err error
	if target.IsKnown {
		err = runTrial(ctx, o.Client, write)
	} else {
		err = write(io.Discard)
	}
	if err == nil && len(plan.Losses) > 0 && !o.AcceptLoss {
		err = ErrLoss
	}
	return plan, err
}

// explainSignal replaces an error that a signal has caused.
func explainSignal(ctx context.Context, err error) error {
	if err != nil && ctx.Err() != nil {
		return errSignal
	}
	return err
}
