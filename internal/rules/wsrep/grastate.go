package wsrep

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"strings"

	"holdfast/internal/rules/bootstrap"
)

// Grastate is the content of grastate.dat: the position of the data after an orderly stop.
type Grastate struct {
	Version  string
	Position bootstrap.Position
	// SafeToBootstrap is true on the node that left the cluster last. Galera before 3.19 does not
	// write it; then it is false.
	SafeToBootstrap bool
}

// IsClean reports whether the server stopped in order. Only then the file contains a seqno.
func (s Grastate) IsClean() bool { return s.Position.IsKnown() }

// ParseGrastate reads grastate.dat. If a field is missing, doubled or invalid, it returns an error:
// a crash may have truncated the file. Only safe_to_bootstrap may be missing.
func ParseGrastate(data []byte) (Grastate, error) {
	fields, err := parseFields(data)
	if err != nil {
		return Grastate{}, err
	}
	var s Grastate
	for _, name := range []string{"version", "uuid", "seqno"} {
		if _, ok := fields[name]; !ok {
			return Grastate{}, fmt.Errorf("grastate.dat has no %s", name)
		}
	}
	s.Version = fields["version"]
	if s.Position.UUID, err = bootstrap.ParseUUID(fields["uuid"]); err != nil {
		return Grastate{}, fmt.Errorf("grastate.dat: %w", err)
	}
	if s.Position.Seqno, err = bootstrap.ParseSeqno(fields["seqno"]); err != nil {
		return Grastate{}, fmt.Errorf("grastate.dat: %w", err)
	}
	switch safe, ok := fields["safe_to_bootstrap"]; {
	case !ok, safe == "0":
	case safe == "1":
		s.SafeToBootstrap = true
	default:
		return Grastate{}, fmt.Errorf("grastate.dat: safe_to_bootstrap is %q, not 0 or 1", safe)
	}
	return s, nil
}

// parseFields returns the values of grastate.dat by name.
func parseFields(data []byte) (map[string]string, error) {
	if !bytes.HasPrefix(data, []byte("# GALERA saved state")) {
		return nil, errors.New("grastate.dat does not begin with \"# GALERA saved state\"")
	}
	fields := map[string]string{}
	for sc := bufio.NewScanner(bytes.NewReader(data)); sc.Scan(); {
		line := strings.TrimSpace(sc.Text())
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		name, value, ok := strings.Cut(line, ":")
		if !ok {
			return nil, fmt.Errorf("grastate.dat has a line without a colon: %q", line)
		}
		if _, twice := fields[name]; twice {
			return nil, fmt.Errorf("grastate.dat has %s twice", name)
		}
		fields[name] = strings.TrimSpace(value)
	}
	return fields, nil
}

// Format returns the content of grastate.dat in the form that Galera writes.
func (s Grastate) Format() []byte {
	safe := 0
	if s.SafeToBootstrap {
		safe = 1
	}
	return fmt.Appendf(nil, "# GALERA saved state\nversion: %s\nuuid:    %s\nseqno:   %d\nsafe_to_bootstrap: %d\n",
		s.Version, s.Position.UUID, s.Position.Seqno, safe)
}
