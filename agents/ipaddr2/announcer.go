package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"holdfast/agents/internal/clients"
	"holdfast/agents/internal/lan"
	"holdfast/internal/base/program"
)

// announceProgram starts the program agents/announce, which continues after the agent has ended.
type announceProgram struct {
	path      string
	directory string // of runDirectory
}

var _ announcer = announceProgram{}

// Announce sends the first IPv4 announcement itself. It starts the program for all others and does
// not wait for it.
func (p announceProgram) Announce(a announcement) error {
	file, err := runDirectory{p.directory}.createAnnouncementFile(a.instance, a.kind)
	if err != nil {
		return err
	}
	defer file.Close()
	verb := "send"
	if a.ip.Is4() {
		if err := sendFirstAnnouncement(a); err != nil {
			return err
		}
		if a.count--; a.count < 1 {
			return nil
		}
		verb = "resend"
	}
	args := []string{
		verb, a.link.Name, strconv.Itoa(a.link.Index), net.HardwareAddr(a.link.HardwareAddr).String(),
		a.ip.String(), strconv.Itoa(a.count), a.interval.String(),
	}
	for _, peer := range a.peers {
		args = append(args, peer.String())
	}
	return p.startProcess(args, file)
}

// sendFirstAnnouncement sends an IPv4 announcement. Until then, clients send to the node that had
// the address before. The program takes some milliseconds to start, and up to 0.1 s on a busy node.
func sendFirstAnnouncement(a announcement) error {
	frames, err := lan.ARPAnnouncement(a.link.HardwareAddr, a.ip, a.peers)
	if err != nil {
		return fmt.Errorf("create an announcement of %s: %w", a.ip, err)
	}
	return lan.Send(a.link.Index, frames)
}

// FindHolder returns the hardware address of another machine that has the IPv4 address ip, or "" if
// none replies in the given time.
func (announceProgram) FindHolder(link string, ip netip.Addr, wait time.Duration) (string, error) {
	return lan.FindHolder(link, ip, wait)
}

// ResetClients starts the program in the background. As soon as a node has the address again, the
// program resets the clients of the ended connections, with packets on the interface link. The
// program reads the connections from a file without a name, because there can be more than fit
// into the arguments.
func (p announceProgram) ResetClients(link string, ended []connection) error {
	descriptor, err := unix.MemfdCreate("connections", unix.MFD_CLOEXEC)
	if err != nil {
		return os.NewSyscallError("memfd_create", err)
	}
	file := os.NewFile(uintptr(descriptor), "connections")
	defer file.Close()
	var lines strings.Builder
	for _, c := range ended {
		fmt.Fprintln(&lines, c.server, c.client)
	}
	if _, err := file.WriteString(lines.String()); err != nil {
		return err
	}
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		return err
	}
	return p.startProcess([]string{"reset", link}, file)
}

// ResetListedClients starts the program in the background if there is a list. The program reads it, because it can be long.
func (p announceProgram) ResetListedClients(link string, ip netip.Addr) error {
	if !(clients.List{Directory: p.directory, IP: ip}).Exists() {
		return nil
	}
	return p.startProcess([]string{"reset-listed", link, ip.String(), p.directory})
}

// startProcess starts the program in the background. It inherits the files, from descriptor 3.
func (p announceProgram) startProcess(args []string, files ...*os.File) error {
	announce := program.Program{Command: append([]string{p.path}, args...), Dir: "/", Env: []string{"GOMAXPROCS=1"}, OnlyEnv: true, Files: files}
	if err := announce.Detach(); err != nil {
		return fmt.Errorf("%w; reinstall the package holdfast-agents", err)
	}
	return nil
}

// IsAnswered implements [announcer].
func (announceProgram) IsAnswered(ctx context.Context, ip netip.Addr, wait time.Duration) bool {
	return lan.IsAnswered(ctx, ip, wait)
}
