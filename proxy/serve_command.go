package main

import (
	"context"
	"log/slog"
	"net/http"
	"runtime/debug"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/spf13/cobra"

	"holdfast/internal/base/cli"
	"holdfast/proxy/cluster"
	"holdfast/proxy/credentials"
	"holdfast/proxy/metrics"
	"holdfast/proxy/session"
)

type serveOptions struct {
	cluster, listen, authority, metrics, output string
	accounts                                    []string
	giveUpAfter                                 time.Duration
	memory                                      int64 // MiB
	schema                                      session.SchemaOptions
}

func serveCommand() *cobra.Command {
	o := serveOptions{output: "text", schema: session.SchemaOptions{AdmissionTime: 15 * time.Second}}
	c := &cobra.Command{
		Use:   "serve --cluster HOST[:PORT][,...] --ca FILE --account FILE... [OPTION...]",
		Short: "accept clients, and keep their sessions through failovers",
		Long: `Accepts clients, and gives each a connection to the writer. After a
failover, it restores the session, replays its open transaction, and finds out
whether an interrupted commit has happened. The client sees a pause.

--cluster is the floating IP. In a cluster without one, it is a list of the
nodes. The proxy then finds the writer by itself, and also the nodes that are
added later.

If a replay gives another answer, the client gets error 1213, as for a deadlock.
So does a transaction of more than 16 MiB of statements. A session that cannot
be restored, for example with a temporary table, is closed, and the log names
the reason. So is a session that the server ends by a timeout or a KILL.

On a large table, a new index that is not unique and OPTIMIZE TABLE run on one
node after another, so that the writes go on. The client waits for that.

Changed files are read again within a second. No session ends for that.`,
		Example: "  holdfast-proxy serve --cluster 192.0.2.10 --ca ca.pem --account app.cnf\n" +
			"  holdfast-proxy serve --cluster db1,db2,db3 --ca ca.pem --account app.cnf",
		RunE: func(c *cobra.Command, _ []string) error {
			var handler slog.Handler = slog.NewTextHandler(c.ErrOrStderr(), nil)
			if o.output == "json" {
				handler = slog.NewJSONHandler(c.ErrOrStderr(), nil)
			}
			return o.serve(c.Context(), slog.New(handler))
		},
	}
	flags := c.Flags()
	flags.StringVar(&o.cluster, "cluster", "",
		"The floating IP or its name, as `HOST[:PORT]`; or several nodes, with commas. The default port is 3306, and 3316 for several.")
	flags.StringVar(&o.listen, "listen", "127.0.0.1:3306", "Where clients connect: `ADDRESS|PATH`. A port alone means loopback. The path of a socket has a slash.")
	flags.StringVar(&o.authority, "ca", "", "The `FILE` with the output of holdfast-cluster authority.")
	flags.StringArrayVar(&o.accounts, "account", nil,
		"An option `FILE` with user and password in [client]. Repeat it for each account or password.")
	flags.StringVar(&o.metrics, "metrics", "", "Serve /metrics for Prometheus at this `ADDRESS`. A port alone means loopback.")
	flags.DurationVar(&o.giveUpAfter, "give-up-after", time.Minute, "Clients get an error if no node answers for this `DURATION`.")
	flags.Int64Var(&o.memory, "max-memory", 1024,
		"The `MIB` of memory to stay within. Statements that run get half, and replays a quarter.")
	flags.BoolVar(&o.schema.RefusesStalls, "refuse-stalls", false,
		"Refuse a change of a large table that would stop all writes. holdfast-cluster alter can then make it.")
	cli.AddOutput(flags, &o.output, "The format of the log.")
	return c
}

func (o serveOptions) check() error {
	switch {
	case o.cluster == "":
		return cli.Usagef("--cluster is missing; give the floating IP, or the nodes with commas")
	case o.authority == "":
		return cli.Usagef("--ca is missing; give a file with the output of holdfast-cluster authority")
	case len(o.accounts) == 0:
		return cli.Usagef("--account is missing; give an option file with user and password in [client]")
	case o.memory < 64 || o.memory > 1<<20:
		return cli.Usagef("--max-memory %d is out of range; give a number of MiB from 64 to 1048576", o.memory)
	case o.giveUpAfter < time.Second:
		return cli.Usagef("--give-up-after %s is shorter than a failover; give 1s or more", o.giveUpAfter)
	}
	return nil
}

func (o serveOptions) serve(ctx context.Context, log *slog.Logger) error {
	if err := o.check(); err != nil {
		return err
	}
	addresses, err := clusterAddresses(o.cluster)
	if err != nil {
		return err
	}
	files, err := credentials.Load(o.authority, o.accounts)
	if err != nil {
		return &cli.Failure{Status: cli.ExitUsage, Err: err}
	}
	listener, err := listen(ctx, "--listen", o.listen)
	if err != nil {
		return err
	}
	defer listener.Close()
	numbers := &metrics.Metrics{HasFileProblems: files.HasProblems}
	nodes, err := cluster.New(cluster.Config{
		Addresses: addresses, Credentials: files, GiveUpAfter: o.giveUpAfter, Log: log, Metrics: numbers,
	})
	if err != nil {
		return err
	}
	defer nodes.Close()
	debug.SetMemoryLimit(min(debug.SetMemoryLimit(-1), o.memory<<20)) // otherwise garbage could double it
	proxy, err := session.NewProxy(nodes, o.memory<<20, o.schema)
	if err != nil {
		return err
	}
	if o.metrics != "" {
		scrapes, err := listen(ctx, "--metrics", o.metrics)
		if err != nil {
			return err
		}
		routes := http.NewServeMux()
		routes.Handle("GET /metrics", numbers)
		server := &http.Server{Handler: routes, ReadTimeout: 10 * time.Second, WriteTimeout: 10 * time.Second}
		defer server.Close()
		go server.Serve(scrapes) //nolint:errcheck // it only ends by Close
	}
	if err := proxy.Check(ctx); err != nil || ctx.Err() != nil {
		return err
	}
	go files.Follow(ctx, log)
	log.Info("accepting clients", "address", listener.Addr(), "cluster", nodes.Address())
	_, _ = daemon.SdNotify(false, daemon.SdNotifyReady) // fails without systemd
	proxy.Serve(ctx, listener)
	return nil
}
