package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"strings"
	"syscall"
	"time"
)

// listenInterval is the time between two attempts to open a port that is not available.
const listenInterval = time.Second

// listen opens a socket at unix:PATH or HOST:PORT, and passes it to serve, which must not block. It replaces any Unix
// socket at PATH, also one in use. purpose names the service in messages, for example "health checks". Every user who can
// reach the directory of a Unix socket may connect, because the answers are public.
//
// If the port is taken, or the node does not have the address yet, listen goes on trying in the background until ctx ends:
// an error would end the recording.
func listen(ctx context.Context, address, purpose string, log *slog.Logger, serve func(net.Listener)) error {
	listener, err := listenAt(ctx, address)
	switch {
	case err == nil:
		serve(listener)
		return nil
	case errors.Is(err, syscall.EAFNOSUPPORT):
		return fmt.Errorf("serve %s at %s: %w: the systemd unit does not allow TCP; crmbridge(8) has the settings for it", purpose, address, err)
	case !errors.Is(err, syscall.EADDRINUSE) && !errors.Is(err, syscall.EADDRNOTAVAIL):
		return fmt.Errorf("serve %s at %s: %w", purpose, address, err)
	}
	log.Error("cannot serve "+purpose+" until the address is available; free it, or set another one in /etc/default/holdfast-crmbridge", "error", err)
	go func() {
		for ctx.Err() == nil {
			if listener, err := listenAt(ctx, address); err == nil {
				log.Info("serving "+purpose, "address", address)
				serve(listener)
				return
			}
			time.Sleep(listenInterval)
		}
	}()
	return nil
}

// listenAt opens the socket for listen, which adds the address and the purpose to the error.
func listenAt(ctx context.Context, address string) (net.Listener, error) {
	var config net.ListenConfig
	path, local := strings.CutPrefix(address, "unix:")
	if !local {
		return config.Listen(ctx, "tcp", address)
	}
	if info, err := os.Stat(path); err == nil && info.Mode()&fs.ModeSocket != 0 {
		if err := os.Remove(path); err != nil { // left over from the previous daemon
			return nil, err
		}
	}
	listener, err := config.Listen(ctx, "unix", path)
	if err != nil {
		return nil, err
	}
	if err := os.Chmod(path, 0o666); err != nil { //nolint:gosec // see above
		return nil, errors.Join(err, listener.Close())
	}
	return listener, nil
}
