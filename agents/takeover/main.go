package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"runtime"
	"sync"
	"syscall"

	"github.com/coreos/go-systemd/v22/activation"

	"holdfast/agents/internal/lease"
	"holdfast/agents/internal/replicas"
	"holdfast/internal/system/pacemaker"
)

func main() {
	log.SetFlags(0) // the journal has the time
	runtime.GOMAXPROCS(1)
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func run() error {
	listeners, err := activation.Listeners()
	if err != nil {
		return fmt.Errorf("receive the socket from systemd: %w", err)
	}
	if len(listeners) != 1 || listeners[0] == nil {
		return errors.New("only systemd can start this program; run systemctl start holdfast-takeover.service")
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	s := newService(&machine{cluster: pacemaker.New()}, lease.Directory)
	go receiveViews(listeners[0], s.views, s.sessions.check)
	go s.sessions.run(ctx)
	go replicas.Watch(ctx, s.database.Server, s.sessions.role)
	go keepEvents(ctx, s.sessions)
	var links sync.WaitGroup
	links.Go(func() { s.links.Run(ctx) })
	go watchCorosync(ctx, s.silences)
	s.run(ctx)
	links.Wait() // it deletes its routes
	return nil
}
