package labd

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"time"
)

// HTTP paths of the control socket. It also has the paths of the power switch, see
// [power.ResetPath].
const (
	StatusPath = "/lab"
	DownPath   = "/lab/down" // POST; the nodes' disks stay, and the client deletes or keeps them
)

// CablePath returns the path that plugs in or unplugs a node's cable: POST with the query in=true
// or in=false.
func CablePath(node string) string { return "/lab/nodes/" + node + "/cable" }

// FreezePath returns the path that freezes or thaws a node: POST with the query frozen=true or
// frozen=false.
func FreezePath(node string) string { return "/lab/nodes/" + node + "/freeze" }

// MachinePath returns the path that replaces or removes a node's machine: POST with the query
// new=true for a machine with empty disks, which boots, or new=false for none.
func MachinePath(node string) string { return "/lab/nodes/" + node + "/machine" }

// CrashPath returns the path that crashes a node: POST.
func CrashPath(node string) string { return "/lab/nodes/" + node + "/crash" }

// BeginHeader is an HTTP header of every answer: the time in UTC when the lab daemon began to
// execute the request.
const BeginHeader = "Holdfast-Begun"

// withBeginHeader returns a handler that calls next and adds [BeginHeader], with the time when the
// request arrived, to each answer.
func withBeginHeader(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		w.Header().Set(BeginHeader, time.Now().UTC().Format(time.RFC3339Nano))
		next.ServeHTTP(w, req)
	})
}

// listenControl creates the control socket in the state directory and listens on it. It replaces an
// old socket. Only root can connect. It uses the open directory instead of its path, because the
// name of a Unix socket has at most 107 characters.
func listenControl(state *os.Root) (net.Listener, error) {
	if err := state.RemoveAll(SocketFile); err != nil { // left by a killed lab daemon
		return nil, fmt.Errorf("remove an old control socket: %w", err)
	}
	dir, err := state.Open(".")
	if err != nil {
		return nil, fmt.Errorf("open the state directory: %w", err)
	}
	defer dir.Close()
	listener, err := net.ListenUnix("unix", &net.UnixAddr{Name: SocketName(dir), Net: "unix"})
	if err != nil {
		return nil, fmt.Errorf("listen on the control socket: %w", err)
	}
	listener.SetUnlinkOnClose(false) // the name is not valid then; cleanUp removes the file
	return listener, state.Chmod(SocketFile, 0o600)
}

// SocketName returns the path of the control socket in the open state directory dir. It is valid
// only in this process and while dir is open.
func SocketName(dir *os.File) string { return fmt.Sprintf("/proc/self/fd/%d/%s", dir.Fd(), SocketFile) }

// controlHandler returns the HTTP handler of the control socket. It passes requests to the power
// switch on to redfish, and calls down if a client requests the end of the lab.
func controlHandler(d *daemon, redfish http.Handler, down func()) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("/redfish/", func(w http.ResponseWriter, req *http.Request) {
		req.RemoteAddr = "control socket" // the power log shows this as the client
		redfish.ServeHTTP(w, req)
	})
	mux.HandleFunc("GET "+StatusPath, func(w http.ResponseWriter, _ *http.Request) {
		var status Status
		for _, n := range d.nodes {
			if n.hasMachine() {
				status.Nodes = append(status.Nodes, n.status())
			}
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(status) // it fails only if the client has closed the connection
	})
	mux.HandleFunc("POST "+DownPath, func(w http.ResponseWriter, _ *http.Request) {
		d.keepDisks = true
		w.WriteHeader(http.StatusNoContent)
		_ = http.NewResponseController(w).Flush() // down closes the connection
		down()
	})
	mux.HandleFunc("POST "+CablePath("{node}"), nodeHandler(d, func(n *node, req *http.Request) error {
		cable := CableOut
		if req.FormValue("in") == "true" {
			cable = CableIn
		}
		return n.setCable(cable)
	}))
	mux.HandleFunc("POST "+FreezePath("{node}"), nodeHandler(d, func(n *node, req *http.Request) error {
		return n.setFrozen(req.FormValue("frozen") == "true")
	}))
	mux.HandleFunc("POST "+MachinePath("{node}"), nodeHandler(d, func(n *node, req *http.Request) error {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(req.Context()), bootTimeout+2*cutTimeout)
		defer cancel()
		if req.FormValue("new") == "true" {
			return n.replaceMachine(ctx)
		}
		return n.removeMachine(ctx)
	}))
	mux.HandleFunc("POST "+CrashPath("{node}"), nodeHandler(d, func(n *node, req *http.Request) error {
		// As in Reset, the action continues if the client closes the connection.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(req.Context()), 2*cutTimeout)
		defer cancel()
		return n.crash(ctx)
	}))
	return withBeginHeader(mux)
}

// nodeHandler returns a handler that calls do for the node in the path. It answers 404 for an
// unknown node, 500 for an error of do, and otherwise 204.
func nodeHandler(d *daemon, do func(*node, *http.Request) error) http.HandlerFunc {
	return func(w http.ResponseWriter, req *http.Request) {
		n, err := d.findNode(req.PathValue("node"))
		if err != nil {
			http.Error(w, err.Error(), http.StatusNotFound)
			return
		}
		if err := do(n, req); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		w.WriteHeader(http.StatusNoContent)
	}
}
