package ocf

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Type is the type of a parameter, as written in the meta-data.
type Type string

// The types that all validators on Debian 12 accept.
const (
	String  Type = "string"
	Integer Type = "integer"
	Boolean Type = "boolean"
)

// Parameter is one row in the parameter table of an agent.
type Parameter struct {
	Name     string
	Type     Type
	Default  string // "" for none
	Required bool
	Unique   bool // two resources of this type must not have the same value
	Short    string
	Long     string

	// Aliases are older names, which are used if Name is not set. They are not in the meta-data.
	Aliases []string
	// Hidden parameters work but are not in the meta-data.
	Hidden bool
	// Secret values are never printed in exit reasons or logs.
	Secret bool
	// Choices are the allowed values. Without choices, all values are allowed.
	Choices []string
	// Min is the smallest allowed Integer; nil for no limit.
	Min *int
	// Check returns an error for an invalid value. It is called only if the parameter is
	// set and its type is right.
	Check func(value string) error
}

// AtLeast returns a value for [Parameter.Min].
//
//go:fix inline
func AtLeast(n int) *int { return new(n) }

// validate returns nil if value is valid. Otherwise the error names the parameter, the value and
// the remedy. It does not contain the value of a secret parameter.
func (p *Parameter) validate(value string) error {
	shown := value
	if p.Secret {
		shown = "(hidden)"
	}
	switch p.Type {
	case Integer:
		n, err := strconv.Atoi(value)
		if err != nil {
			return Errorf(ErrConfigured, "%s=%q is not a whole number; set one, for example %s", p.Name, shown, cmp.Or(p.Default, "1"))
		}
		if p.Min != nil && n < *p.Min {
			return Errorf(ErrConfigured, "%s=%s is too small; set %d or more", p.Name, shown, *p.Min)
		}
	case Boolean:
		if _, ok := parseBool(value); !ok {
			return Errorf(ErrConfigured, "%s=%q is neither true nor false; set true or false", p.Name, shown)
		}
	case String:
	}
	if len(p.Choices) > 0 && !contains(p.Choices, value) {
		return Errorf(ErrConfigured, "%s=%q is not a valid choice; set one of %s", p.Name, shown, strings.Join(p.Choices, ", "))
	}
	if p.Check != nil {
		if err := p.Check(value); err != nil {
			return fmt.Errorf("%s=%q: %w", p.Name, shown, withConfiguredStatus(err))
		}
	}
	return nil
}

// withConfiguredStatus returns err with the exit status ErrConfigured. If err already has another
// status than ErrGeneric, it is returned unchanged.
func withConfiguredStatus(err error) error {
	if CodeOf(err) != ErrGeneric {
		return err
	}
	return &Error{Code: ErrConfigured, Reason: err.Error(), Err: err}
}

// parseBool accepts the same words for true as ocf_is_true in resource-agents, and their opposites
// for false. ok is false for any other text.
func parseBool(s string) (value, ok bool) {
	switch strings.ToLower(s) {
	case "yes", "true", "1", "ja", "on", "y", "t":
		return true, true
	case "no", "false", "0", "nein", "off", "n", "f":
		return false, true
	default:
		return false, false
	}
}

func contains(list []string, s string) bool {
	return slices.Contains(list, s)
}

// Values has the parameters of one action. Its methods panic if the agent's table has no parameter
// of that name and type, because that is a programming error.
type Values struct {
	table      map[string]*Parameter
	configured map[string]string
	valid      map[string]string // the default if the value is missing or invalid
}

// ParseValues reads the parameters from the environment. It returns an error for each invalid
// parameter and for each required one that is not set. An invalid parameter gets its default, so
// that a stop can continue.
func ParseValues(table []Parameter, getenv func(string) string) (Values, []error) {
	v := Values{
		table:      make(map[string]*Parameter, len(table)),
		configured: make(map[string]string, len(table)),
		valid:      make(map[string]string, len(table)),
	}
	var problems []error
	for i := range table {
		p := &table[i]
		v.table[p.Name] = p
		v.valid[p.Name] = p.Default
		value := parameterValue(p, getenv)
		if value == "" {
			if p.Required {
				problems = append(problems, Errorf(ErrConfigured, "required parameter %s is not set: %s", p.Name, p.Short))
			}
			continue
		}
		v.configured[p.Name] = value
		if err := p.validate(value); err != nil {
			problems = append(problems, err)
			continue
		}
		v.valid[p.Name] = value
	}
	return v, problems
}

// parameterValue returns the value of the parameter or, if it is not set, that of the first alias
// that is set. It returns "" if none is set.
func parameterValue(p *Parameter, getenv func(string) string) string {
	if s := getenv("OCF_RESKEY_" + p.Name); s != "" {
		return s
	}
	for _, alias := range p.Aliases {
		if s := getenv("OCF_RESKEY_" + alias); s != "" {
			return s
		}
	}
	return ""
}

// String returns the value of a parameter of any type as text, or its default if the value is
// missing or invalid.
func (v Values) String(name string) string {
	v.requireType(name, "")
	return v.valid[name]
}

// Configured returns the configured value, even if it is invalid, and whether it is set.
func (v Values) Configured(name string) (string, bool) {
	v.requireType(name, "")
	s, ok := v.configured[name]
	return s, ok
}

// Problem returns the error of a parameter that is set to an invalid value, else nil.
func (v Values) Problem(name string) error {
	value, ok := v.Configured(name)
	if !ok {
		return nil
	}
	return v.table[name].validate(value)
}

// Int returns the value of an Integer parameter, or 0 if it has neither value nor default.
func (v Values) Int(name string) int {
	v.requireType(name, Integer)
	n, _ := strconv.Atoi(v.valid[name]) // ParseValues has checked it
	return n
}

// Bool returns the value of a Boolean parameter, or false if it has neither value nor default.
func (v Values) Bool(name string) bool {
	v.requireType(name, Boolean)
	b, _ := parseBool(v.valid[name])
	return b
}

// Milliseconds returns the value of an Integer parameter whose unit is a millisecond, or 0 if it
// has neither value nor default.
func (v Values) Milliseconds(name string) time.Duration {
	return time.Duration(v.Int(name)) * time.Millisecond
}

// requireType panics if the agent's table has no parameter of that name and type. "" accepts any
// type.
func (v Values) requireType(name string, want Type) {
	p, ok := v.table[name]
	if !ok {
		panic("ocf: no parameter " + name + " in the agent's table")
	}
	if want != "" && p.Type != want {
		panic("ocf: parameter " + name + " is of type " + string(p.Type) + ", not " + string(want))
	}
}
