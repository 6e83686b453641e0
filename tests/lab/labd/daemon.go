package labd

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"holdfast/tests/lab/power"
)

// downTimeout is the time to end the lab in order. Processes that are left are killed when the
// lab daemon ends.
const downTimeout = 20 * time.Second

// Main runs the lab daemon until the lab ends, and returns the exit status. [Start] must have
// started this process. It reports success or the error to fdReady, and logs to standard error.
func Main() int {
	syscall.CloseOnExec(fdReady) // no node may inherit these descriptors, because they hold locks
	syscall.CloseOnExec(fdState)
	syscall.CloseOnExec(fdImage)
	log.SetFlags(log.LstdFlags | log.Lmicroseconds)
	ready := os.NewFile(fdReady, "ready")
	if err := run(ready); err != nil {
		log.Print(err)
		fmt.Fprint(ready, err) // the parent ignores this if the lab was already running
		return 1
	}
	return 0
}

// run reads the configuration, powers on all nodes and writes "ok" to ready. Then it waits for a
// signal, for a request to end the lab, or with DieWithParent for the end of the parent, and ends
// the lab.
func run(ready *os.File) error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP)
	defer stop()
	ctx, down := context.WithCancel(ctx)
	defer down()

	var config Config
	if err := json.NewDecoder(os.Stdin).Decode(&config); err != nil {
		return fmt.Errorf("read the configuration of the lab daemon: %w", err)
	}
	if config.DieWithParent {
		go func() {
			_, _ = io.Copy(io.Discard, os.Stdin) // it ends when the parent ends
			down()
		}()
	}
	state, err := os.OpenRoot(config.State)
	if err != nil {
		return fmt.Errorf("open the state directory: %w", err)
	}
	// It may have to wait until an earlier lab daemon has ended.
	startup, cancel := context.WithTimeout(ctx, downTimeout+time.Duration(len(config.Virtual))*copyTimeout)
	defer cancel()
	d, err := newDaemon(startup, config, state)
	if err != nil {
		return err
	}
	defer d.cleanUp()
	servers, err := d.serve(down)
	if err != nil {
		return err
	}
	defer servers.close()
	if err := mountTmp(); err != nil {
		return err
	}
	if err := d.powerOnAll(ctx); err != nil {
		return err
	}
	if _, err := fmt.Fprint(ready, "ok"); err != nil {
		return fmt.Errorf("report to the parent that the lab is running: %w", err)
	}
	if err := ready.Close(); err != nil {
		return fmt.Errorf("report to the parent that the lab is running: %w", err)
	}
	<-ctx.Done()
	log.Print("ending the lab")
	return nil
}

// daemon is the running lab: all nodes, and what they share.
type daemon struct {
	config    Config
	state     *os.Root
	cgroup    cgroup
	nodes     []*node
	powerLog  *log.Logger
	keepDisks bool // a client has ended the lab, and decides about the nodes' disks

	certificate tls.Certificate // of the power switch
}

// newDaemon creates everything that a lab needs before its nodes boot: the mounts of this process,
// the lab's cgroup and network, and each node's file systems and console. It powers no node on. The
// spare nodes have no file systems yet. After an error, files remain in the state directory.
func newDaemon(ctx context.Context, config Config, state *os.Root) (d *daemon, err error) {
	for _, dir := range []string{NodesDir, LogsDir} {
		if err := state.Mkdir(dir, 0o755); err != nil && !errors.Is(err, os.ErrExist) {
			return nil, fmt.Errorf("create the directory %s of the lab: %w", dir, err)
		}
	}
	if err := prepareMounts(); err != nil {
		return nil, err
	}
	cg, err := newCgroup(ctx, config.ID)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, cg.remove(ctx))
		}
	}()
	if err := makeBridge(config.Switch); err != nil {
		return nil, err
	}
	if err := makeRouter(config); err != nil {
		return nil, err
	}
	powerLog, err := openLog(state, PowerLogFile)
	if err != nil {
		return nil, err
	}
	d = &daemon{config: config, state: state, cgroup: cg, powerLog: log.New(powerLog, "", 0)}
	if d.certificate, err = power.SelfSigned(net.ParseIP(config.Switch.Address), time.Now()); err != nil {
		return nil, err
	}
	for i, nc := range slices.Concat(config.Nodes, config.Spare) {
		console, err := openLog(d.state, nc.Name+".console")
		if err != nil {
			return nil, err
		}
		n := &node{config: nc, lab: config, switchCertificate: d.certificate.Certificate[0], cgroup: cg.child(nc.Name), console: console, cable: CableIn, since: time.Now()}
		if i < len(config.Nodes) {
			if err := n.makeMachine(ctx); err != nil {
				return nil, fmt.Errorf("node %s: %w", nc.Name, err)
			}
		}
		d.nodes = append(d.nodes, n)
	}
	return d, nil
}

// openLog opens a file in the log directory for appending.
func openLog(state *os.Root, name string) (*os.File, error) {
	f, err := state.OpenFile(LogsDir+"/"+name, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	if err != nil {
		return nil, fmt.Errorf("open the log %s: %w", name, err)
	}
	return f, nil
}

// powerOnAll powers on all nodes except the spare ones at the same time, and returns when the init
// of each runs.
func (d *daemon) powerOnAll(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	for _, nc := range d.config.Nodes {
		group.Go(func() error {
			return d.Reset(ctx, power.Reset{System: nc.Name, Type: power.ResetOn, From: "lab up"})
		})
	}
	return group.Wait()
}

// cleanUp ends all nodes and removes what would remain after the end of this process:
// files and cgroups. The nodes' disks stay if keepDisks is set. It logs errors.
func (d *daemon) cleanUp() {
	ctx, cancel := context.WithTimeout(context.Background(), downTimeout)
	defer cancel()
	var group errgroup.Group
	for _, n := range d.nodes {
		group.Go(func() error { return n.end(ctx) })
	}
	err := group.Wait()
	for _, n := range d.nodes {
		err = errors.Join(err, n.unmount())
	}
	if !d.keepDisks {
		err = errors.Join(err, d.state.RemoveAll(NodesDir))
	}
	err = errors.Join(err, d.cgroup.remove(ctx), RemoveMemoryCgroup(ctx, memoryMount, d.config.ID), d.state.RemoveAll(SocketFile))
	if err != nil {
		log.Printf("clean up the lab: %v", err)
	}
}

// servers are the two HTTP servers of the lab daemon: the power switch in the lab's network and the
// control socket.
type servers []*http.Server

// serve starts the HTTP servers of the power switch and of the control socket in the background,
// and returns them. A request to end the lab calls down.
func (d *daemon) serve(down func()) (servers, error) {
	sc := d.config.Switch
	redfish := power.Handler(d)
	tcp, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.ParseIP(sc.Address), Port: sc.Port})
	if err != nil {
		return nil, fmt.Errorf("listen for the power switch: %w", err)
	}
	control, err := listenControl(d.state)
	if err != nil {
		return nil, err
	}
	https := &http.Server{
		Handler:           power.BasicAuth(sc.User, sc.Password, redfish),
		TLSConfig:         tlsConfig(d.certificate),
		ReadHeaderTimeout: 10 * time.Second,
	}
	local := &http.Server{Handler: controlHandler(d, redfish, down), ReadHeaderTimeout: 10 * time.Second}
	go serveAndLog("power switch", func() error { return https.ServeTLS(tcp, "", "") })
	go serveAndLog("control socket", func() error { return local.Serve(control) })
	return servers{https, local}, nil
}

// close stops the servers immediately, without waiting for the end of open requests.
func (s servers) close() {
	for _, server := range s {
		_ = server.Close() // the end of the process closes it in any case
	}
}

// serveAndLog runs a server, and logs the error with which it ends, but not after Close. name is
// the name of the server in the log.
func serveAndLog(name string, serve func() error) {
	if err := serve(); !errors.Is(err, http.ErrServerClosed) {
		log.Printf("%s: %v", name, err)
	}
}
