package pacemaker

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/cib"

	"github.com/beevik/etree"
	"golang.org/x/sys/unix"
)

// attrd simulates the attribute manager and Pacemaker's tools. crm_mon shows a change only after some calls.
type attrd struct {
	commands []string          // the tools that ran
	lag      int               // how many calls of crm_mon do not show the last change; -1: all
	pending  int               // how many of them are left
	values   map[string]string // the attributes of db1
	err      error             // the result of each tool; nil: it works
}

// run simulates one of Pacemaker's tools, and returns its output.
func (a *attrd) run(ctx context.Context, name string, args ...string) ([]byte, error) {
	if ctx.Err() != nil {
		return nil, fmt.Errorf("%s timed out: %w", name, ctx.Err())
	}
	a.commands = append(a.commands, name+" "+strings.Join(args, " "))
	if a.err != nil {
		return nil, a.err
	}
	value := func(option string) string {
		if i := slices.Index(args, option); i >= 0 {
			return args[i+1]
		}
		return ""
	}
	switch name {
	case "attrd_updater":
		if slices.Contains(args, "--refresh") {
			a.pending = 0
			return nil, nil
		}
		if value("--node") == "db1" {
			a.values[value("--name")] = value("--update")
		}
		a.pending = a.lag
	case "crm_attribute":
		names := strings.TrimSuffix(strings.TrimPrefix(value("--pattern"), "^("), ")$")
		for name := range strings.SplitSeq(names, "|") {
			delete(a.values, name)
		}
		a.pending = a.lag
	case "crm_mon":
		return []byte(a.status()), nil
	}
	return nil, nil
}

// status returns the output of the simulated crm_mon, without the attributes if it does not show the last change yet.
func (a *attrd) status() string {
	var b strings.Builder
	b.WriteString(`<pacemaker-result><nodes><node name="db1" online="true"/><node name="db2" online="false"/></nodes><node_attributes><node name="db1">`)
	if a.pending == 0 {
		for n, v := range a.values {
			b.WriteString(`<attribute name="` + n + `" value="` + v + `"/>`)
		}
	} else if a.pending > 0 {
		a.pending--
	}
	b.WriteString(`</node></node_attributes><status code="0"/></pacemaker-result>`)
	return b.String()
}

// notInCIB is a visibleInCIB that never finds the changes.
func notInCIB(context.Context, []Change) bool { return false }

// refuse is a sendToAttrd that fails, so that the tools are used.
func refuse(context.Context, ...Change) error { return errors.New("refused") }

// If the CIB has the change at once, Update does not run crm_mon.
func TestUpdateVisibleAtOnce(t *testing.T) {
	a := &attrd{values: map[string]string{}}
	c := &Cluster{run: a.run, sendToAttrd: refuse, visibleTimeout: time.Minute, visibleInCIB: func(_ context.Context, changes []Change) bool {
		return slices.Equal(changes, []Change{{Node: "db1", Name: "x", Value: "1"}})
	}}
	if err := c.Update(t.Context(), Change{Node: "db1", Name: "x", Value: "1"}); err != nil || len(a.commands) != 1 {
		t.Errorf("%v, ran %q", err, a.commands)
	}
}

func TestHasChanges(t *testing.T) {
	doc := etree.NewDocument()
	err := doc.ReadFromString(`<cib><configuration><nodes><node uname="db1"><instance_attributes><nvpair name="p" value="1"/></instance_attributes></node></nodes></configuration>
<status><node_state uname="db1"><transient_attributes id="1"><instance_attributes><nvpair name="x" value="1"/><nvpair name="y" value="2"/></instance_attributes></transient_attributes></node_state>
<node_state uname="db2"/></status></cib>`)
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		name    string
		changes []Change
		want    bool
	}{
		{"all changes", []Change{{Node: "db1", Name: "x", Value: "1"}, {Node: "db1", Name: "y", Value: "2"}}, true},
		{"another value", []Change{{Node: "db1", Name: "x", Value: "1"}, {Node: "db1", Name: "y", Value: "3"}}, false},
		{"on another node", []Change{{Node: "db2", Name: "x", Value: "1"}}, false},
		{"deleted", []Change{{Node: "db1", Name: "z", Value: ""}, {Node: "db2", Name: "x", Value: ""}}, true},
		{"not yet deleted", []Change{{Node: "db1", Name: "x", Value: ""}}, false},
		{"the last change counts", []Change{{Node: "db1", Name: "x", Value: ""}, {Node: "db1", Name: "x", Value: "1"}}, true},
		{"permanent attribute", []Change{{Node: "db1", Name: "p", Value: "1"}}, false},
	} {
		if got := hasChanges(cib.Read(doc.Root()).Transient(), test.changes); got != test.want {
			t.Errorf("%s: %t", test.name, got)
		}
	}
}

func TestUpdateWritesInOrderAndWaits(t *testing.T) {
	a := &attrd{values: map[string]string{"x": "1", "y": "2"}, lag: 2}
	c := &Cluster{run: a.run, sendToAttrd: refuse, visibleTimeout: time.Minute, visibleInCIB: notInCIB}
	err := c.Update(t.Context(),
		Change{Node: "db1", Name: "x", Value: ""}, Change{Node: "db1", Name: "y", Value: ""}, Change{Node: "db1", Name: "z", Value: "3"}, Change{Node: "db2", Name: "z", Value: "4"})
	if err != nil {
		t.Fatal(err)
	}
	crmMon := "crm_mon --one-shot --output-as=xml --include=none,dc,nodes,resources,attributes,bans"
	want := []string{
		"crm_attribute --lifetime reboot --node db1 --pattern ^(x|y)$ --delete",
		"attrd_updater --name z --update 3 --node db1",
		"attrd_updater --name z --update 4 --node db2",
		crmMon, crmMon, crmMon,
	}
	if !slices.Equal(a.commands, want) {
		t.Errorf("ran\n%s\nwant\n%s", strings.Join(a.commands, "\n"), strings.Join(want, "\n"))
	}
}

// TestUpdateSendsValuesTogether: values before a deletion are sent to the attribute manager in one request.
func TestUpdateSendsValuesTogether(t *testing.T) {
	a := &attrd{values: map[string]string{"x": "1"}}
	var requests [][]Change
	c := &Cluster{run: a.run, visibleTimeout: time.Minute, visibleInCIB: func(context.Context, []Change) bool { return true }, sendToAttrd: func(_ context.Context, changes ...Change) error {
		requests = append(requests, changes)
		return nil
	}}
	if err := c.Update(t.Context(), Change{Node: "db1", Name: "y", Value: "2"}, Change{Node: "db1", Name: "z", Value: "3"}, Change{Node: "db1", Name: "x", Value: ""}, Change{Node: "db1", Name: "w", Value: "4"}); err != nil {
		t.Fatal(err)
	}
	if want := [][]Change{{{Node: "db1", Name: "y", Value: "2"}, {Node: "db1", Name: "z", Value: "3"}}, {{Node: "db1", Name: "w", Value: "4"}}}; !reflect.DeepEqual(requests, want) {
		t.Errorf("requests %v, want %v", requests, want)
	}
	if want := []string{"crm_attribute --lifetime reboot --node db1 --pattern ^(x)$ --delete"}; !slices.Equal(a.commands, want) {
		t.Errorf("ran %q, want %q", a.commands, want)
	}
}

func TestUpdateWithoutChanges(t *testing.T) {
	a := &attrd{}
	if err := (&Cluster{run: a.run, sendToAttrd: refuse}).Update(t.Context()); err != nil || len(a.commands) > 0 {
		t.Errorf("%v, ran %v", err, a.commands)
	}
}

// TestUpdateOfLostAttribute: the CIB lacks the attribute until the attribute manager writes all attributes again.
// This also works if the caller waits only for a second.
func TestUpdateOfLostAttribute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := &attrd{values: map[string]string{}, lag: -1}
		c := &Cluster{run: a.run, sendToAttrd: refuse, visibleTimeout: visibleTimeout, visibleInCIB: notInCIB}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := c.Update(ctx, Change{Node: "db1", Name: "x", Value: "1"}); err != nil || !slices.Contains(a.commands, "attrd_updater --refresh") {
			t.Errorf("%v, ran %q", err, a.commands)
		}
	})
}

// TestUpdateWhileAnotherNodeWrites: another node sets the attribute just after the deletion. Update must delete it
// again.
func TestUpdateWhileAnotherNodeWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := &attrd{values: map[string]string{"x": "1"}}
		var deletions int
		c := &Cluster{sendToAttrd: refuse, visibleTimeout: time.Second, visibleInCIB: notInCIB,
			run: func(ctx context.Context, name string, args ...string) ([]byte, error) {
				out, err := a.run(ctx, name, args...)
				if slices.Contains(args, "--delete") {
					if deletions++; deletions == 1 {
						a.values["x"] = "2"
					}
				}
				return out, err
			},
		}
		if err := c.Update(t.Context(), Change{Node: "db1", Name: "x", Value: ""}); err != nil || a.values["x"] != "" {
			t.Errorf("%v, x=%q", err, a.values["x"])
		}
	})
}

// The timeout usually ends while the CIB is read.
func TestUpdateTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := &attrd{values: map[string]string{}, lag: -1}
		reads := 0
		c := &Cluster{run: a.run, sendToAttrd: refuse, visibleTimeout: 50 * time.Millisecond, visibleInCIB: func(ctx context.Context, _ []Change) bool {
			if reads++; reads > 1 {
				<-ctx.Done()
			}
			return false
		}}
		err := c.Update(t.Context(), Change{Node: "db1", Name: "x", Value: "1"})
		if !errors.Is(err, ErrNotVisible) || !strings.HasPrefix(err.Error(), "x on db1: ") {
			t.Errorf("got %v, want ErrNotVisible", err)
		}
	})
}

// If a transient attribute is deleted, crm_mon shows the permanent one with the same name. So only the CIB shows the
// deletion. On an overloaded node this can take longer.
func TestDeletionWithPermanentAttribute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := &attrd{values: map[string]string{"x": "1"}}
		reads := 0
		c := &Cluster{sendToAttrd: refuse, visibleTimeout: time.Minute,
			run: func(ctx context.Context, name string, args ...string) ([]byte, error) {
				if name != "crm_mon" {
					return nil, nil
				}
				return a.run(ctx, name, args...)
			},
			visibleInCIB: func(context.Context, []Change) bool { reads++; return reads > 2 },
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := c.Update(ctx, Change{Node: "db1", Name: "x", Value: ""}); err != nil {
			t.Error(err)
		}
	})
}

func TestUpdateError(t *testing.T) {
	a := &attrd{err: errors.New("no connection")}
	err := (&Cluster{run: a.run, sendToAttrd: refuse}).Update(t.Context(), Change{Node: "db1", Name: "x", Value: "1"})
	if err == nil || err.Error() != "set x=1 on db1: no connection" {
		t.Errorf("got %v", err)
	}
}

// A tool that hangs is killed with its child processes, and the error is the timeout.
func TestCommandTimeout(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	_, err := runCommand(ctx, "sh", "-c", "sleep 600 & wait")
	if !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %v, want DeadlineExceeded", err)
	}
}

func TestCommandError(t *testing.T) {
	_, err := runCommand(t.Context(), "sh", "-c", "echo one >&2; echo two >&2; exit 3")
	if err == nil || err.Error() != "sh: exit status 3: one two" {
		t.Errorf("got %v", err)
	}
	_, err = runCommand(t.Context(), "no-such-tool-of-pacemaker")
	if err == nil || !strings.Contains(err.Error(), "install pacemaker") {
		t.Errorf("got %v", err)
	}
}

// startDetached starts the tool in its own session.
func TestStartDetached(t *testing.T) {
	file := filepath.Join(t.TempDir(), "session")
	if err := startDetached("sh", "-c", `cut -d" " -f6 /proc/$$/stat >"$1.new" && mv "$1.new" "$1"`, "sh", file); err != nil {
		t.Fatal(err)
	}
	var session []byte
	for end := time.Now().Add(time.Minute); session == nil && time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		session, _ = os.ReadFile(file)
	}
	own, err := unix.Getsid(0)
	if err != nil {
		t.Fatal(err)
	}
	if got := strings.TrimSpace(string(session)); got == "" || got == strconv.Itoa(own) {
		t.Errorf("the tool ran in the session %q; the session of the test is %d", got, own)
	}
}

// TestRequest: if the attribute manager does not accept a change, a tool sends it.
func TestRequest(t *testing.T) {
	var calls []string
	refused := errors.New("refused")
	c := &Cluster{
		sendToAttrd: func(_ context.Context, changes ...Change) error {
			calls = append(calls, "attrd "+changes[0].Name)
			if changes[0].Name == "y" {
				return nil
			}
			return refused
		},
		startDetached: func(name string, args ...string) error {
			calls = append(calls, name+" "+strings.Join(args, " "))
			return nil
		},
	}
	for _, ch := range []Change{{Node: "db1", Name: "master-galera", Value: ""}, {Node: "db1", Name: "x", Value: "1"}, {Node: "db1", Name: "y", Value: "1"}} {
		if err := c.Request(t.Context(), ch); err != nil {
			t.Fatal(err)
		}
	}
	want := []string{
		"attrd master-galera", "attrd_updater --name master-galera --node db1 --delete",
		"attrd x", "attrd_updater --name x --node db1 --update 1", "attrd y",
	}
	if !slices.Equal(calls, want) {
		t.Errorf("got %q, want %q", calls, want)
	}
	c.startDetached = func(string, ...string) error { return refused }
	if err := c.Request(t.Context(), Change{Node: "db1", Name: "x", Value: "1"}); !errors.Is(err, refused) {
		t.Errorf("neither accepts the change: got %v, want an error", err)
	}
}

// TestManagesAll: if anything is unmanaged, an administrator may have changed the resource, and the agents must not
// restore it.
func TestManagesAll(t *testing.T) {
	const cluster, node, resource = "//crm_config", "//nodes/node[@uname='db2']", "//primitive[@id='galera']"
	sets := map[string]string{cluster: "cluster_property_set", node: "instance_attributes", resource: "meta_attributes"}
	for _, test := range []struct {
		name, quorum, place, attribute, value string
		want                                  bool
	}{
		{"all resources are managed", "1", resource, "target-role", "Started", true},
		{"maintenance mode is off", "1", cluster, "maintenance-mode", "false", true},
		{"no quorum", "0", resource, "target-role", "Started", false},
		{"maintenance of the cluster", "1", cluster, "maintenance-mode", "true", false},
		{"maintenance of a node", "1", node, "maintenance", "1", false},
		{"maintenance of a resource", "1", resource, "maintenance", "yes", false},
		{"an unmanaged resource", "1", resource, "is-managed", "false", false},
		{"a value that means false", "1", resource, "is-managed", "n", false},
	} {
		t.Run(test.name, func(t *testing.T) {
			root := parse(t, healthyCIB(t))
			root.CreateAttr("have-quorum", test.quorum)
			pair := fmt.Sprintf(`<%s id="m"><nvpair id="n" name=%q value=%q/></%[1]s>`, sets[test.place], test.attribute, test.value)
			root.FindElement(test.place).AddChild(parse(t, pair))
			if got := isWanted(cib.Read(root), "db1", "vip"); got != test.want {
				t.Errorf("got %v", got)
			}
		})
	}
}
