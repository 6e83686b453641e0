package config_test

import (
	"fmt"
	"strings"
	"testing"

	"holdfast/cluster/config"
)

func TestWriterPort(t *testing.T) {
	const ipv4, ipv6 = "NODES=a=192.0.2.1,b=192.0.2.2,c=192.0.2.3 ", "NODES=a=fd00::1,b=fd00::2,c=fd00::3 "
	for lines, want := range map[string]string{
		ipv4 + "ADDRESS=192.0.2.9":                   `192.0.2.9/24 on "", port 0, shared ""`,
		ipv4 + "ADDRESS=192.0.2.9 WRITER_PORT=3316":  `192.0.2.9/24 on "", port 3316, shared "3316"`,
		ipv4 + "ADDRESS=none ADDRESS_PREFIX=24":      `169.254.255.106/32 on "holdfast0", port 3316, shared "3316"`,
		ipv6 + "ADDRESS=None WRITER_PORT=4000":       `fd6b:2f9c:71e4::106/128 on "holdfast0", port 4000, shared "4000"`,
		ipv4 + "ADDRESS=none READERS=192.0.2.8":      "leave READERS empty",
		ipv4 + "ADDRESS=none WRITER_PORT=22":         "is not a port from 1024",
		ipv4 + "ADDRESS=none WRITER_PORT=yes":        "is not a port from 1024",
		ipv4 + "ADDRESS=none WRITER_PORT=3306":       "already uses",
		ipv4 + "ADDRESS=fd00::9 WRITER_PORT=3316":    "another IP version",
		ipv4 + "ADDRESS=169.254.255.106":             "is the inner address",
		"NODES=a=192.0.2.1,a=192.0.2.2 ADDRESS=none": "names a twice",
		"NODES= ADDRESS=none":                        "NODES is not set",
	} {
		s, err := config.Parse("f", "CLUSTER_NAME=c\nFENCE_AGENT=none\nALLOW_NO_FENCING=yes\n"+strings.ReplaceAll(lines, " ", "\n"), "a")
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprintf("%s/%d on %q, port %d, shared %q", s.Address, s.Prefix, s.Interface, s.WriterPort, s.Shared()["WRITER_PORT"])
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", lines, got, want)
		}
	}
}
