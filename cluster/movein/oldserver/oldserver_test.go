package oldserver

import (
	"fmt"
	"strings"
	"testing"

	"holdfast/internal/system/binlog"
	"holdfast/internal/system/mariadb/options"
)

func TestLogin(t *testing.T) {
	for lines, want := range map[string]string{
		"--host=old":                               "root@old:3306 verified",
		"--host=::1 --port=7 --user=a":             "a@[::1]:7 verified",
		"--host=old --skip-ssl":                    "root@old:3306 plain",
		"--host=old --loose-ssl=0":                 "root@old:3306 plain",
		"--host=old --skip-ssl --ssl":              "root@old:3306 verified",
		"--host=old --ssl_verify_server_cert=0":    "root@old:3306 encrypted",
		"--host=old --skip-ssl-verify-server-cert": "root@old:3306 encrypted",
		"--socket=/old":                            "root@/old plain",
		"--user=a":                                 "it names no server",
		"--host=old --ssl-ca=/dev/null":            "ssl-ca /dev/null is not a readable certificate",
	} {
		l, err := parseLogin(options.ParseDefaults(strings.ReplaceAll(lines, " ", "\n"), ""))
		got := l.User + "@" + Server{l}.String()
		switch {
		case err != nil:
			got, _, _ = strings.Cut(err.Error(), ";")
		case l.TLS == nil:
			got += " plain"
		case l.TLS.InsecureSkipVerify:
			got += " encrypted"
		default:
			got += " verified"
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", lines, got, want)
		}
	}
}

func TestVersions(t *testing.T) {
	for version, want := range map[string]bool{"10.4.34-MariaDB": true, "11.8.3-MariaDB-0+deb13u1": true, "10.3.39-MariaDB": false, "5.7.44-log": false, "8.0.41": false, "26.7.0": false} {
		if err := checkVersion(version); (err == nil) != want {
			t.Errorf("%s: %v", version, err)
		}
	}
}

func TestObstacles(t *testing.T) {
	for want, change := range map[string]func(*facts){
		"<nil>":              func(*facts) {},
		"add log_bin":        func(f *facts) { f.variables["log_bin"] = "OFF" },
		"binlog_row_image":   func(f *facts) { f.variables["binlog_row_image"] = "MINIMAL" },
		"such as a.b":        func(f *facts) { f.localTables = []string{"a.b"} },
		"binlog_ignore_db":   func(f *facts) { f.isFiltered = true },
		"follow its primary": func(f *facts) { f.isReplica = true },
		"GRANT ALL":          func(f *facts) { f.privileges = []string{"SELECT", "SUPER"} },
	} {
		f := facts{variables: map[string]string{"log_bin": "ON", "binlog_format": "ROW", "binlog_row_image": "FULL"}, privileges: []string{"ALL PRIVILEGES"}}
		if change(&f); !strings.Contains(fmt.Sprint(f.check()), want) {
			t.Errorf("got %v, want %q", f.check(), want)
		}
	}
}

func TestOrderOfPositions(t *testing.T) {
	ordered := []Position{{File: "a.000009", Offset: 4}, {File: "a.000009", Offset: 900}, {File: "a.999999", Offset: 4}, {File: "a.1000000", Offset: 4}}
	for i, a := range ordered {
		for j, b := range ordered {
			if a.IsBefore(b) != (i < j) {
				t.Errorf("%s before %s: %t", a, b, a.IsBefore(b))
			}
		}
	}
}

// FuzzDecode checks that no event ends the service, and that only one with an end moves the position.
func FuzzDecode(f *testing.F) {
	for _, kind := range []byte{
		binlog.QueryEvent, binlog.RotateEvent, binlog.FormatEvent, binlog.TableEvent, binlog.WriteEvent, binlog.XIDEvent, binlog.IncidentEvent,
	} {
		f.Add(kind, []byte{})
		f.Add(kind, []byte("\x00\x00\x00\x00\x00\x00\x00\x00\x01\x00\x00\x02\x00\x83\x09a\x00DO 1"))
	}
	f.Fuzz(func(t *testing.T, kind byte, body []byte) {
		raw := rawEvent(kind, 200, string(body))
		from := Position{File: "a.000001", Offset: 100}
		d := newDecoder(from)
		d.tables[string(make([]byte, 6))] = append([]byte{typeField: binlog.TableEvent}, make([]byte, bodyField)...)
		if e, err := d.decode(raw); (err != nil || e.Kind == 0 || e.Kind == Rows) && d.position != from {
			t.Errorf("the event %+v with the error %v has moved the position to %s", e, err, d.position)
		}
	})
}
