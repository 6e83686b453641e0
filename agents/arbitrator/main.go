package main

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"holdfast/agents/internal/arbitrator"
	"holdfast/agents/internal/servicelog"
	"holdfast/internal/base/program"
	"holdfast/internal/system/pacemaker"
)

func main() {
	log := servicelog.New()
	if err := run(log, os.Args[1:]); err != nil {
		log.Error(err.Error())
		os.Exit(1)
	}
}

// run reads the settings in args[0], or in the default file. Until SIGINT or SIGTERM, it runs garbd
// whenever the cluster needs this node's vote.
func run(log *slog.Logger, args []string) error {
	path := arbitrator.SettingsPath
	switch len(args) {
	case 0:
	case 1:
		path = args[0]
	default:
		return fmt.Errorf("usage: arbitrator [SETTINGS]")
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	read := func() (arbitrator.Settings, error) { return arbitrator.Read(path) }
	settings, err := read()
	if err != nil {
		return err
	}
	// Once is enough: a later start of the server stops this unit.
	if !settings.AwaitsServer {
		if state, err := serverState(ctx); err != nil || !hasNoVote(state) {
			log.Info("ending, because the server may have the vote of this node", "state", state)
			return err
		}
	}
	changed := make(chan struct{}, 1)
	go watchCIB(ctx, changed)
	go watchLink(ctx, changed)
	v := voter{settings: settings, pacemaker: pacemaker.New(), start: startGarbd, read: read, log: log}
	return v.run(ctx, changed)
}

// serverState returns the ActiveState of mariadb.service.
func serverState(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, statusTime)
	defer cancel()
	out, err := program.Runner{}.Run(ctx, program.Program{Command: []string{"systemctl", "show", "--property=ActiveState", "--value", "mariadb.service"}})
	if err != nil {
		return "", fmt.Errorf("read the state of the server: %w", err)
	}
	return strings.TrimSpace(string(out)), nil
}
