package wsrep

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"holdfast/internal/rules/bootstrap"
)

// Gvwstate is the content of gvwstate.dat: the last primary view. It identifies members by the
// UUIDs of Galera's group communication.
type Gvwstate struct {
	OwnUUID string   // uuid of this server in the view
	Members []string // uuids of all its members
}

// ParseGvwstate reads gvwstate.dat. A truncated file is an error, because its view would lack
// members (ViewState::write_stream and View::write_stream in gcomm/src/view.cpp).
func ParseGvwstate(data []byte) (Gvwstate, error) {
	lines := strings.Split(string(data), "\n")
	if len(lines) < 2 || lines[len(lines)-1] != "" { // the last line must end with a newline
		return Gvwstate{}, errors.New("gvwstate.dat is truncated")
	}
	v := viewParser{}
	for i, line := range lines[:len(lines)-1] {
		if !v.parseLine(strings.Fields(line)) {
			return Gvwstate{}, fmt.Errorf("gvwstate.dat: line %d is not valid", i+1)
		}
	}
	if !v.ended || v.own == "" || !slices.Contains(v.members, v.own) {
		return Gvwstate{}, errors.New("the view in gvwstate.dat is incomplete, or does not contain this server")
	}
	return Gvwstate{OwnUUID: v.own, Members: v.members}, nil
}

// viewParser contains what was read from gvwstate.dat so far.
type viewParser struct {
	own          string
	began, ended bool
	hasID        bool
	members      []string
}

// parseLine reads a line, given as its words. It returns false if the line is not valid at this
// place. Before #vwend, it ignores unknown keywords with a value, for later versions of Galera.
func (v *viewParser) parseLine(words []string) bool {
	switch {
	case v.ended:
		return false
	case len(words) == 0:
		return true
	case len(words) == 1 && words[0] == "#vwbeg":
		fresh := !v.began
		v.began = true
		return fresh
	case len(words) == 1 && words[0] == "#vwend":
		v.ended = v.began && v.hasID && len(v.members) > 0
		return v.ended
	case len(words) < 2:
		return false
	}
	switch words[0] {
	case "my_uuid:":
		v.own = parseUUID(words[1])
		return v.own != ""
	case "view_id:": // type, uuid, seq
		v.hasID = v.began && len(words) == 4 && parseUUID(words[2]) != "" && isNumber(words[1]) && isNumber(words[3])
		return v.hasID
	case "bootstrap:":
		return v.began && isNumber(words[1])
	case "member:": // uuid, segment
		member := parseUUID(words[1])
		if !v.began || member == "" {
			return false
		}
		v.members = append(v.members, member)
		return true
	}
	return true // ignore lines of later versions
}

// parseUUID returns a UUID in lower case; "" if text is no UUID.
func parseUUID(text string) string {
	u, err := bootstrap.ParseUUID(text)
	if err != nil {
		return ""
	}
	return u
}

// isNumber reports whether text is a decimal number.
func isNumber(text string) bool {
	_, err := strconv.ParseUint(text, 10, 64)
	return err == nil
}
