package main

import (
	"errors"
	"fmt"
	"log/syslog"
	"net"
	"net/netip"
	"os"
	"strconv"
	"time"

	"holdfast/agents/internal/clients"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		logError(err)
		os.Exit(1)
	}
}

// logError writes to the journal, because the agent that started this program has ended.
func logError(err error) {
	if log, dialErr := syslog.New(syslog.LOG_DAEMON|syslog.LOG_WARNING, "holdfast-announce"); dialErr == nil {
		_ = log.Warning(err.Error())
	}
}

// errUsage is a message for operators. The agent gives other arguments only if it has another version.
var errUsage = errors.New("this version of /usr/lib/holdfast/announce does not support the arguments of the agent ocf:holdfast:IPaddr2; reinstall the package holdfast-agents")

// run executes args: one of the commands "send", "resend", "reset" and "reset-listed", and its arguments. The error
// is errUsage if the command is unknown or has too few arguments.
func run(args []string) error {
	switch {
	case len(args) >= 7 && (args[0] == "send" || args[0] == "resend"):
		b, err := parseBurst(args[1:])
		if err == nil {
			b.firstSent = args[0] == "resend"
			err = b.send()
		}
		if err != nil {
			return fmt.Errorf("could not announce the floating IP %s: %w", args[4], err)
		}
		return nil
	case len(args) == 2 && args[0] == "reset":
		ended, err := readConnections(os.NewFile(fileDescriptor, "connections"))
		if err == nil {
			err = resetClients(args[1], ended)
		}
		if err != nil {
			return fmt.Errorf("could not reset the clients that were connected to the floating IP on the interface %s, so they may hang until their own timeout: %w", args[1], err)
		}
		return nil
	case len(args) == 4 && args[0] == "reset-listed":
		ip, err := netip.ParseAddr(args[2])
		if err == nil {
			err = resetListedClients(args[1], clients.List{Directory: args[3], IP: ip})
		}
		if err != nil {
			return fmt.Errorf("could not reset the clients of the node that had the floating IP %s before, so they may hang until their own timeout: %w", args[2], err)
		}
		return nil
	}
	return errUsage
}

// parseBurst parses the arguments of the commands "send" and "resend": the name, index and
// hardware address of the network interface, the floating IP, the count, the interval, and the
// hardware addresses of any number of peers. With fewer than six arguments it panics. The caller
// sets firstSent.
func parseBurst(args []string) (burst, error) {
	b := burst{link: net.Interface{Name: args[0]}}
	var errs [5]error
	b.link.Index, errs[0] = strconv.Atoi(args[1])
	b.link.HardwareAddr, errs[1] = net.ParseMAC(args[2])
	b.ip, errs[2] = netip.ParseAddr(args[3])
	b.count, errs[3] = strconv.Atoi(args[4])
	b.interval, errs[4] = time.ParseDuration(args[5])
	if err := errors.Join(errs[:]...); err != nil {
		return b, err
	}
	for _, text := range args[6:] {
		peer, err := net.ParseMAC(text)
		if err != nil {
			return b, err
		}
		b.peers = append(b.peers, peer)
	}
	return b, nil
}
