package findings_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/rules/findings"
)

func TestGrades(t *testing.T) {
	const day = 24 * time.Hour
	end := time.Date(2027, 1, 15, 9, 0, 0, 0, time.FixedZone("", 3600))
	certificate := func(left time.Duration) findings.Finding {
		return findings.Certificate("the certificate", end, end.Add(-left), "renew it")
	}
	for _, test := range []struct {
		got   findings.Finding
		grade findings.Grade
		text  string
	}{
		{findings.Clock(true, time.Millisecond), findings.OK, "the clock is synchronised, maximum error 1ms"},
		{findings.Clock(false, 0), findings.Warning, "chronyc sources"},
		{certificate(30 * day), findings.OK, "is valid until 2027-01-15 08:00:00 UTC"},
		{certificate(30*day - 1), findings.Warning, "expires on 2027-01-15 08:00:00 UTC; renew it"},
		{certificate(0), findings.Error, "so new connections fail; renew it"},
		{findings.Token(5 * time.Second), findings.OK, "is 5s"},
		{findings.Token(time.Minute), findings.Warning, "token=1000"},
		{findings.Fencing(false, nil)[0], findings.Error, "pcs stonith create, and then run: pcs property set stonith-enabled=true"},
		{findings.Fencing(false, []findings.Device{{ID: "a"}})[0], findings.Error, "is false; run: pcs property set stonith-enabled=true"},
		{findings.Unfenced("db3"), findings.Error, "pcs stonith confirm db3"},
	} {
		if test.got.Grade != test.grade || !strings.HasSuffix(test.got.String(), test.text) {
			t.Errorf("%s: %s; want %s: ...%s", test.got.Grade, test.got, test.grade, test.text)
		}
	}
}

func TestFencing(t *testing.T) {
	running, stopped := findings.Device{ID: "a", Target: "db1"}, findings.Device{ID: "b", Target: "db2", IsStopped: true, Failure: " (start failed)"}
	for _, test := range []struct {
		got  []findings.Finding
		want []string
	}{
		{findings.Fencing(true, []findings.Device{running}), nil},
		{findings.Fencing(true, nil), []string{"no fence device"}},
		{findings.Fencing(false, nil), []string{"stonith-enabled is false"}},
		{findings.Fencing(false, []findings.Device{running, stopped}), []string{"stonith-enabled is false", "cannot fence db2, because the device b does not run (start failed)"}},
	} {
		if !slices.EqualFunc(test.got, test.want, func(f findings.Finding, part string) bool { return strings.Contains(f.What, part) }) {
			t.Errorf("%q, want %q", test.got, test.want)
		}
	}
}
