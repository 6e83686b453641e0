package system

import (
	"context"
	"errors"
	"math"
	"time"

	"holdfast/agents/internal/monitor"
	"holdfast/internal/system/mariadb"
	"holdfast/ocf"
)

const (
	// PollInterval is the time between two queries to a server that starts or stops.
	PollInterval = 100 * time.Millisecond
	// FileReadTimeout limits the reading of a file that the action can do without.
	FileReadTimeout = 2 * time.Second
	// PublishTimeout limits the updates of attributes without which an action goes on.
	PublishTimeout = time.Second
	// ExitDelay is the longest normal delay between the end of the server and the report of systemd
	// that the server has ended.
	ExitDelay = 100 * time.Millisecond
)

// AnswerTimeout is the limit for one answer of a running server.
const AnswerTimeout = monitor.AnswerTimeout

// StartAnswerTimeout is the limit for one answer of a server that starts, which can be slow. The
// agent must then query again: while a server joins the cluster, it can leave one query without an
// answer forever (seen with MariaDB 10.11.19).
const StartAnswerTimeout = 5 * time.Second

// Call is one run of one action, with its parameters and its systems.
type Call struct {
	Settings
	Deps
	Request *ocf.Request
	Log     *ocf.Log

	connect func(Settings) Deps
}

// NewCall returns the call for a request. connect returns the systems that the settings name; it runs again whenever the
// server's configuration changes them.
func NewCall(req *ocf.Request, connect func(Settings) Deps) *Call {
	c := &Call{Settings: newSettings(req), Request: req, Log: req.Log, connect: connect}
	c.Deps = connect(c.Settings)
	if config, ok := c.Server.CachedConfig(); ok {
		_ = c.useConfig(config) // start reports an error
	}
	return c
}

// ReadConfiguration returns the server's configuration, and copies it into the settings. A
// parameter that contradicts the configuration is an error.
func (c *Call) ReadConfiguration(ctx context.Context) (mariadb.Config, error) {
	config, err := c.Server.Config(ctx, c.ServerOptions())
	if err != nil {
		return mariadb.Config{}, err
	}
	return config, c.useConfig(config)
}

func (c *Call) useConfig(config mariadb.Config) error {
	changed, err := c.applyConfig(config, c.Request.Params.Configured)
	if changed {
		c.Deps = c.connect(c.Settings)
	}
	return err
}

// InvalidParameter returns the first error in the parameters, or nil. A node with an invalid
// parameter waits, and pcs status shows the error. If its start failed with exit status 6,
// Pacemaker would stop the servers of all nodes.
func (c *Call) InvalidParameter() error {
	if len(c.Request.InvalidParameters) == 0 {
		return nil
	}
	return c.Request.InvalidParameters[0]
}

// PromotesAllInstances reports whether Pacemaker may promote every instance (promoted-max). If not,
// unpromoted servers stay down, as with ocf:heartbeat:galera, and only promote starts a server.
func (c *Call) PromotesAllInstances() bool {
	return c.Request.Meta.PromotedMax() >= c.Request.Meta.CloneMax()
}

// WarnUnlessMonitor logs a warning about a problem that can last for days. The monitor of a waiting
// node would repeat it every few seconds.
func (c *Call) WarnUnlessMonitor(message string, attributes ...any) {
	if c.Request.Action != "monitor" {
		c.Log.Warn(message, attributes...)
	}
}

// Query reads the status of the server once. It waits for at most limit, and for at most half
// of the remaining time.
func (c *Call) Query(ctx context.Context, limit time.Duration) (mariadb.Status, error) {
	if deadline, ok := ctx.Deadline(); ok {
		limit = min(limit, max(deadline.Sub(c.Clock.Now())/2, time.Millisecond))
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return c.Database.Status(ctx)
}

// IsAnswer reports whether the server answered a query that returned err. Without a free connection it
// does: its state in the cluster is then that of its status file, or Unknown.
func IsAnswer(err error) bool { return err == nil || errors.Is(err, mariadb.ErrBusy) }

// AwaitAnswer queries the server until it answers.
func (c *Call) AwaitAnswer(ctx context.Context) (mariadb.Status, error) {
	for {
		st, err := c.Query(ctx, StartAnswerTimeout)
		if !errors.Is(err, context.DeadlineExceeded) || c.Clock.Sleep(ctx, PollInterval) != nil {
			return st, err
		}
	}
}

// Elapsed returns the time since a moment. If the clock was set back to before it, the result
// is the longest duration, so that no time limit is postponed.
func Elapsed(clock Clock, since time.Time) time.Duration {
	if age := clock.Now().Sub(since); age >= 0 {
		return age
	}
	return math.MaxInt64
}
