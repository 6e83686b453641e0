package mariadbtest

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"
)

// StartPeer adds a node to the cluster of a server, in the same network namespace. Each peer needs another number from 1
// to 9. lines are more lines for its option file.
func (s *Server) StartPeer(t testing.TB, number int, lines ...string) *Server {
	t.Helper()
	peer, port := &Server{Directory: Directory(t)}, 4567+100*number
	run(t, nil, "install", "-d", "-o", "mysql", "-g", "mysql", peer.Directory, peer.Directory+"/data", peer.Directory+"/logs")
	peer.Configure(t, append([]string{
		fmt.Sprintf("port = %d\nwsrep_node_address = 127.0.0.1:%d", 3306+number, port),
		fmt.Sprint("wsrep_provider_options = gcache.size=8M;base_port=", port),
		"wsrep_cluster_address = gcomm://127.0.0.1:4567", "wsrep_sst_method = rsync",
	}, lines...)...)
	pid, err := os.ReadFile(s.Query(t, "SELECT @@pid_file"))
	if err != nil {
		t.Fatal(err)
	}
	peer.network = strings.TrimSpace(string(pid))
	t.Cleanup(peer.Kill)
	peer.Restart(t)
	for begin := time.Now(); ; time.Sleep(100 * time.Millisecond) {
		if state, _ := peer.Try("SHOW STATUS LIKE 'wsrep_local_state_comment'"); strings.HasSuffix(state, "Synced") {
			return peer
		}
		if time.Since(begin) > startLimit {
			log, _ := os.ReadFile(peer.Directory + "/error.log")
			t.Fatalf("the peer %d does not join:\n%s", number, log)
		}
	}
}
