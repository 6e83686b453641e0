package bootstrap

import "testing"

func TestParsePositionIsStrict(t *testing.T) {
	const u = "34bab88e-e717-11f1-b3ea-5324129cba9f"
	good := map[string]Position{
		u + ":0":                                  {u, 0},
		u + ":-1":                                 {u, -1},
		u + ":18446744073709551615":               {u, -1},
		u + ":9223372036854775807":                {u, 9223372036854775807},
		"34BAB88E-E717-11F1-B3EA-5324129CBA9F:7":  {u, 7},
		"00000000-0000-0000-0000-000000000000:-1": NoPosition(),
	}
	for in, want := range good {
		if got, err := ParsePosition(in); err != nil || got != want {
			t.Errorf("ParsePosition(%q) = %v, %v; want %v", in, got, err, want)
		}
	}
	for _, in := range []string{
		"", ":", u, u + ":", u + ":10,0-0-0", u + ":-2", u + ":+1", u + ":01", u + ": 1", u + ":1 ", u + ":1e3",
		u + ":9223372036854775808", u[1:] + ":1", "g" + u[1:] + ":1", "34bab88e_e717-11f1-b3ea-5324129cba9f:1",
	} {
		if got, err := ParsePosition(in); err == nil {
			t.Errorf("ParsePosition(%q) = %v; want an error", in, got)
		}
	}
}

// FuzzParsePosition checks that ParsePosition reads what String writes.
func FuzzParsePosition(f *testing.F) {
	f.Add("34bab88e-e717-11f1-b3ea-5324129cba9f:10")
	f.Add("34bab88e-e717-11f1-b3ea-5324129cba9f:10,0-0-0")
	f.Fuzz(func(t *testing.T, s string) {
		p, err := ParsePosition(s)
		if err != nil {
			return
		}
		again, err := ParsePosition(p.String())
		if err != nil || again != p {
			t.Fatalf("%q became %v, then %v, %v", s, p, again, err)
		}
	})
}

func TestParseHistory(t *testing.T) {
	const u = "34bab88e-e717-11f1-b3ea-5324129cba9f"
	for _, h := range []History{{}, {UUID: u}, {UUID: u, Bypassed: true, BypassedAt: 7}, {UUID: u, Joining: true}, {UUID: u, Bypassed: true, BypassedAt: 7, NeedsSST: true}} {
		if got, err := ParseHistory(h.String()); err != nil || got != h {
			t.Errorf("ParseHistory(%q) = %v, %v; want %v", h, got, err, h)
		}
	}
	for _, in := range []string{":", u + ":", u + ":-2", u + ":7:8", u + ":sst", u + ":join", "x:7"} {
		if got, err := ParseHistory(in); err == nil {
			t.Errorf("ParseHistory(%q) = %v; want an error", in, got)
		}
	}
}
