// Package ocftest has tests that every resource agent must pass. They run the binary of the agent
// as Pacemaker does, with parameters in the environment and one argument.
//
// The rules are those of the OCF Resource Agent API 1.0 and 1.1, of ocf-tester in
// resource-agents 4.12, and of Pacemaker 2.1.5 where it is stricter.
//
// The tests need no cluster and start no resource.
package ocftest

import (
	"bytes"
	"context"
	"encoding/xml"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"holdfast/tests/executable"
)

// callTimeout is generous, because no action in these tests has to wait.
const callTimeout = 30 * time.Second

// Agent is an agent under test.
type Agent struct {
	Binary string            // path
	Params map[string]string // a valid configuration of a resource that is not running
}

// Result is the exit status and output of one action.
type Result struct {
	Code   int
	Stdout string
	Stderr string
}

// Reason returns the exit reason that the agent printed, or "" if there is none. If there are
// several, it returns the last one, as Pacemaker does.
func (r Result) Reason() string {
	i := strings.LastIndex(r.Stderr, "ocf-exit-reason:")
	if i < 0 {
		return ""
	}
	reason, _, _ := strings.Cut(r.Stderr[i+len("ocf-exit-reason:"):], "\n")
	return reason
}

// Call runs one action. The environment is env and the variables that Pacemaker always sets. attr
// can set another user; it may be nil. The test fails if the agent cannot be run or exceeds
// callTimeout.
func Call(t *testing.T, binary string, env map[string]string, attr *syscall.SysProcAttr, args ...string) Result {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), callTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, binary, args...)
	cmd.Env = []string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin", "OCF_ROOT=/usr/lib/ocf", "OCF_RESOURCE_INSTANCE=ocftest"}
	for k, v := range env {
		cmd.Env = append(cmd.Env, k+"="+v)
	}
	cmd.SysProcAttr = attr
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	var exit *exec.ExitError
	if err := cmd.Run(); err != nil && !errors.As(err, &exit) || ctx.Err() != nil {
		t.Fatalf("run %s %s: %v (%v)", binary, strings.Join(args, " "), err, ctx.Err())
	}
	return Result{Code: cmd.ProcessState.ExitCode(), Stdout: stdout.String(), Stderr: stderr.String()}
}

// Env returns the variables that pass the parameters and a timeout of 20 s to an agent. [Call]
// adds the rest of the environment.
func Env(params map[string]string) map[string]string {
	env := map[string]string{"OCF_RESKEY_CRM_meta_timeout": "20000"}
	for k, v := range params {
		env["OCF_RESKEY_"+k] = v
	}
	return env
}

// CheckAgent runs all tests, each as a subtest. It must run as root.
func CheckAgent(t *testing.T, a Agent) {
	t.Helper()
	meta := readMetadata(t, a.Binary)
	t.Run("meta-data", func(t *testing.T) { checkMetadata(t, meta) })
	t.Run("meta-data as nobody", func(t *testing.T) { checkUnprivileged(t, a.Binary) })
	t.Run("an unknown action is unimplemented", func(t *testing.T) {
		if r := Call(t, a.Binary, Env(a.Params), nil, "no_cmd"); r.Code != 3 {
			t.Errorf("status %d, not 3: %s", r.Code, r.Stderr)
		}
	})
	t.Run("stop of a stopped resource succeeds, twice", func(t *testing.T) {
		for range 2 {
			if r := Call(t, a.Binary, Env(a.Params), nil, "stop"); r.Code != 0 {
				t.Errorf("status %d: %s", r.Code, r.Stderr)
			}
		}
	})
	t.Run("probe of a stopped resource returns not running", func(t *testing.T) {
		env := Env(a.Params)
		env["OCF_RESKEY_CRM_meta_interval"] = "0"
		if r := Call(t, a.Binary, env, nil, "monitor"); r.Code != 7 {
			t.Errorf("status %d, not 7: %s", r.Code, r.Stderr)
		}
	})
	t.Run("stop ignores invalid parameters", func(t *testing.T) { checkStopIgnoresParameters(t, a, meta) })
	t.Run("Pacemaker does not truncate exit reasons", func(t *testing.T) { checkReasons(t, a, meta) })
}

type agentMetadata struct {
	Name       string `xml:"name,attr"`
	Version    string `xml:"version"`
	Long       string `xml:"longdesc"`
	Short      string `xml:"shortdesc"`
	Parameters []struct {
		Name     string `xml:"name,attr"`
		Required string `xml:"required,attr"`
		Long     string `xml:"longdesc"`
		Short    string `xml:"shortdesc"`
		Content  struct {
			Type string `xml:"type,attr"`
		} `xml:"content"`
	} `xml:"parameters>parameter"`
	Actions []struct {
		Name    string `xml:"name,attr"`
		Timeout string `xml:"timeout,attr"`
	} `xml:"actions>action"`
}

// readMetadata runs meta-data and parses its output. The test fails if the agent prints an error.
func readMetadata(t *testing.T, binary string) agentMetadata {
	t.Helper()
	r := Call(t, binary, nil, nil, "meta-data")
	var d agentMetadata
	if err := xml.Unmarshal([]byte(r.Stdout), &d); err != nil || r.Code != 0 || r.Stderr != "" {
		t.Fatalf("meta-data without a parameter: status %d, %v, %s", r.Code, err, r.Stderr)
	}
	return d
}

// checkMetadata checks that all descriptions and the usual actions exist, and that each action has
// a timeout with its unit.
func checkMetadata(t *testing.T, d agentMetadata) {
	if d.Version != "1.0" {
		t.Errorf("version %q: ocf-tester's DTD accepts only 1.0", d.Version)
	}
	if d.Name == "" || strings.TrimSpace(d.Long) == "" || strings.TrimSpace(d.Short) == "" {
		t.Error("the agent's name or a description is missing")
	}
	for _, p := range d.Parameters {
		if strings.TrimSpace(p.Short) == "" || strings.TrimSpace(p.Long) == "" {
			t.Errorf("parameter %s has no description", p.Name)
		}
		switch p.Content.Type {
		case "string", "integer", "boolean":
		default:
			t.Errorf("parameter %s is of type %q, which not every validator accepts", p.Name, p.Content.Type)
		}
	}
	have := make(map[string]bool)
	for _, action := range d.Actions {
		have[action.Name] = true
		if !strings.HasSuffix(action.Timeout, "s") || action.Timeout == "0s" {
			t.Errorf("action %s has the timeout %q in the meta-data; set a time with its unit, for example 60s", action.Name, action.Timeout)
		}
	}
	for _, action := range []string{"start", "stop", "monitor", "validate-all"} {
		if !have[action] {
			t.Errorf("action %s is not advertised", action)
		}
	}
}

// checkUnprivileged runs meta-data as the user nobody, as ocf-tester and crmsh may. It copies the
// binary to a directory that this user can read.
func checkUnprivileged(t *testing.T, binary string) {
	if os.Getuid() != 0 {
		t.Fatal("run this test as root, because it runs the agent as the user nobody")
	}
	content, err := os.ReadFile(binary)
	if err != nil {
		t.Fatal(err)
	}
	dir, err := os.MkdirTemp("/tmp", "ocftest")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	reachable := filepath.Join(dir, filepath.Base(binary))
	executable.Write(t, reachable, string(content))
	if err := os.Chmod(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	nobody := &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 65534, Gid: 65534}}
	if r := Call(t, reachable, nil, nobody, "meta-data"); r.Code != 0 || !strings.Contains(r.Stdout, "<resource-agent") {
		t.Errorf("status %d: %s", r.Code, r.Stderr)
	}
}

// checkStopIgnoresParameters checks that stop succeeds if one parameter is invalid, for each
// parameter, and if there are no parameters. If a stop failed for a typing error, Pacemaker would
// fence the node.
func checkStopIgnoresParameters(t *testing.T, a Agent, meta agentMetadata) {
	for _, p := range meta.Parameters {
		for _, value := range []string{"", "\x01garbage", "-1", strings.Repeat("9", 400)} {
			env := Env(a.Params)
			env["OCF_RESKEY_"+p.Name] = value
			if r := Call(t, a.Binary, env, nil, "stop"); r.Code != 0 {
				t.Errorf("%s=%.20q: status %d: %s", p.Name, value, r.Code, r.Stderr)
			}
		}
	}
	if r := Call(t, a.Binary, nil, nil, "stop"); r.Code != 0 {
		t.Errorf("stop without parameters: exit status %d: %s", r.Code, r.Stderr)
	}
}

// checkReasons runs validate-all once for each parameter, with a long value that contains control
// characters. The agent may accept the value. If it fails, it must print an exit reason that
// Pacemaker does not truncate.
func checkReasons(t *testing.T, a Agent, meta agentMetadata) {
	for _, p := range meta.Parameters {
		env := Env(a.Params)
		env["OCF_RESKEY_"+p.Name] = strings.Repeat("\x01x", 300)
		r := Call(t, a.Binary, env, nil, "validate-all")
		if len(r.Reason()) > 128 {
			t.Errorf("parameter %s: an exit reason of %d characters; Pacemaker keeps 128", p.Name, len(r.Reason()))
		}
		if r.Code != 0 && r.Reason() == "" {
			t.Errorf("parameter %s: status %d without an exit reason", p.Name, r.Code)
		}
	}
}
