//go:build s3

package store

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"holdfast/internal/base/program"
)

// TestMain runs the tests in a network that has only the loopback interface. Without a valid key, restic would look for the
// metadata service of a cloud.
func TestMain(m *testing.M) {
	const mark = "HOLDFAST_TEST_HAS_OWN_NETWORK"
	if os.Getenv(mark) != "" {
		os.Exit(m.Run())
	}
	test := exec.Command("unshare", append([]string{"--net", "sh", "-c", `ip link set lo up && exec "$@"`, "sh"}, os.Args...)...)
	test.Env, test.Stdout, test.Stderr = append(os.Environ(), mark+"=1"), os.Stdout, os.Stderr
	if err := test.Run(); err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
}

const s3Key, s3Secret, s3Address = "test-key", "test-secret", "127.0.0.1:9000"

var s3Client = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 16}}

// startS3 starts MinIO.
func startS3(t *testing.T) {
	t.Helper()
	server := exec.CommandContext(t.Context(), "minio", "server", "--quiet", "--address", s3Address, memoryDirectory(t))
	server.Env = append(os.Environ(), "MINIO_ROOT_USER="+s3Key, "MINIO_ROOT_PASSWORD="+s3Secret, "MINIO_UPDATE=off", "MINIO_BROWSER=off",
		"HOME="+t.TempDir())
	server.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	ended, err := program.Start(server, program.Program{})
	if err != nil {
		t.Fatalf("%v; run: make s3-test", err)
	}
	t.Cleanup(func() { t.Logf("minio has ended: %v", <-ended) })
	for begin := time.Now(); ; time.Sleep(100 * time.Millisecond) {
		status, err := requestS3(http.MethodGet, "/", nil)
		if status == http.StatusOK {
			return
		} else if time.Since(begin) > 2*time.Minute {
			t.Fatalf("MinIO has not started: %d, %v", status, err)
		}
	}
}

// memoryDirectory returns a directory in which a sync of each of many small files costs nothing.
func memoryDirectory(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("/dev/shm", "holdfast-s3-test")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}

// requestS3 sends a request with AWS Signature Version 4, and returns its status.
func requestS3(method, path string, body []byte) (int, error) {
	const headers, payload = "host;x-amz-content-sha256;x-amz-date", "UNSIGNED-PAYLOAD"
	now := time.Now().UTC().Format("20060102T150405Z")
	scope := now[:8] + "/us-east-1/s3/aws4_request"
	canonical := fmt.Sprintf("%s\n%s\n\nhost:%s\nx-amz-content-sha256:%s\nx-amz-date:%s\n\n%s\n%[4]s",
		method, path, s3Address, payload, now, headers)
	signature := []byte("AWS4" + s3Secret)
	text := fmt.Sprintf("AWS4-HMAC-SHA256\n%s\n%s\n%x", now, scope, sha256.Sum256([]byte(canonical)))
	for _, part := range []string{now[:8], "us-east-1", "s3", "aws4_request", text} {
		mac := hmac.New(sha256.New, signature)
		mac.Write([]byte(part))
		signature = mac.Sum(nil)
	}
	request, err := http.NewRequest(method, "http://"+s3Address+path, bytes.NewReader(body))
	if err != nil {
		return 0, err
	}
	request.Header.Set("X-Amz-Date", now)
	request.Header.Set("X-Amz-Content-Sha256", payload)
	request.Header.Set("Authorization", fmt.Sprintf("AWS4-HMAC-SHA256 Credential=%s/%s, SignedHeaders=%s, Signature=%x",
		s3Key, scope, headers, signature))
	response, err := s3Client.Do(request)
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	_, err = io.Copy(io.Discard, response.Body)
	return response.StatusCode, err
}

// newMachine returns the store for one command on a machine with an empty cache. changes replace variables.
func newMachine(t *testing.T, location string, changes ...string) Store {
	t.Helper()
	dir := memoryDirectory(t)
	s := New(program.Runner{}, slices.Concat([]string{
		"RESTIC_REPOSITORY=" + location, "RESTIC_PASSWORD=test", "RESTIC_CACHE_DIR=" + dir,
		"AWS_ACCESS_KEY_ID=" + s3Key, "AWS_SECRET_ACCESS_KEY=" + s3Secret,
	}, changes), t.Output())
	s.session.lockFile = filepath.Join(dir, "lock")
	return s
}

// relay passes connections on to the server.
type relay struct {
	address string
	isDown  atomic.Bool // it closes each connection
}

// startRelay returns a relay that delays all that a client sends, as a distance with this round trip does.
func startRelay(t *testing.T, delay time.Duration) *relay {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	r := &relay{address: listener.Addr().String()}
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go r.pass(client, delay)
		}
	}()
	return r
}

func (r *relay) pass(client net.Conn, delay time.Duration) {
	defer client.Close()
	server, err := net.Dial("tcp", s3Address)
	if err != nil {
		return
	}
	type segment struct {
		data []byte
		due  time.Time
	}
	segments := make(chan segment, 1000)
	defer close(segments)
	go func() {
		defer server.Close()
		for s := range segments {
			time.Sleep(time.Until(s.due))
			_, _ = server.Write(s.data) // the client notices a failure
		}
	}()
	go func() {
		_, _ = io.Copy(client, server) // ends with one of the connections
		client.Close()
	}()
	for buffer := make([]byte, 64<<10); ; {
		n, err := client.Read(buffer)
		if err != nil || r.isDown.Load() {
			return
		}
		segments <- segment{bytes.Clone(buffer[:n]), time.Now().Add(delay)}
	}
}
