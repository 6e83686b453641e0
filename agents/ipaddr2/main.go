// Command IPaddr2 is ocf:holdfast:IPaddr2, the resource agent for a floating IP.
package main

import (
	"os"

	"holdfast/agents/internal/admission"
	"holdfast/agents/internal/degraded"
	"holdfast/agents/internal/lease"
	"holdfast/agents/internal/longpoll"
	"holdfast/internal/rules/equality"
	"holdfast/internal/rules/wsrep"
	"holdfast/internal/system/pacemaker"
	"holdfast/ocf"
)

// -ldflags -X sets these: the package build sets the version, and tests set the path of the
// announcing program.
var (
	version  = "devel"                      //nolint:gochecknoglobals // -X sets variables only
	announce = "/usr/lib/holdfast/announce" //nolint:gochecknoglobals // likewise
)

// main runs one OCF action, or what an action has started in the background: the watcher of a degraded result.
func main() {
	if degraded.IsWatcher(os.Args) {
		degraded.Watch(os.Args, pacemaker.New())
		return
	}
	const stateDirectory = lease.Directory
	server := admission.Server{Directory: stateDirectory}
	a := &agent{
		kernel:    netlinkKernel{},
		announcer: announceProgram{path: announce, directory: stateDirectory},
		state:     runDirectory{path: stateDirectory},
		cluster:   pacemaker.New(),
		server:    localServer{Server: server, status: wsrep.DefaultStatusFile, pid: "/run/mysqld/mysqld.pid"},
		admission: server,

		serverTimeout: admission.Timeout,
		comparedFile:  equality.ComparedFile,
	}
	definition := agentDefinition(a)
	longpoll.Extend(definition, stateDirectory, longpoll.Resource{Healthy: ocf.Success, Watch: a.watch, Check: a.monitorAndRestore})
	degraded.Extend(definition, stateDirectory)
	os.Exit(int(ocf.Main(definition)))
}
