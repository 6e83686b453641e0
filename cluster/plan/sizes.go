package plan

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"holdfast/cluster/config"
	"holdfast/cluster/state"
	"holdfast/internal/system/mariadb/options"
)

// Sizes returns the sizes that suit this machine.
func Sizes(s config.Settings, o *state.Observation) map[string]int { return scaledSizes(s, o, 100) }

func scaledSizes(s config.Settings, o *state.Observation, percent int) map[string]int {
	c := o.Capacity()
	c.Memory, c.Disk = c.Memory*percent/100, c.Disk*percent/100
	if s.Memory > 0 { // all nodes have the same settings, also one with less memory
		c.Memory = min(s.Memory, cmp.Or(c.Memory, s.Memory))
	}
	return c.Sizes()
}

// writtenSizes returns the sizes for the option file. The memory of a machine differs a little with each kernel, and some file
// systems report another size as they fill. That is no reason to restart a server, so a size stays as it is written if
// it suits a machine that is a tenth smaller or larger.
func writtenSizes(s config.Settings, o *state.Observation) map[string]int {
	least, wanted, most := scaledSizes(s, o, 90), Sizes(s, o), scaledSizes(s, o, 110)
	written := slices.Concat(o.OwnOptions(), o.OwnProvider())
	for _, name := range state.ThreadOptions() {
		if written.Has(state.Appliers) && !written.Has(name) { // see withSizes
			written = append(written, options.Option{Name: name, Value: strconv.Itoa(state.DefaultThreads)})
		}
	}
	for _, option := range written {
		n, _ := strconv.Atoi(strings.TrimSuffix(option.Value, "M")) // 0 suits no machine
		if _, isSize := wanted[option.Name]; isSize && least[option.Name] <= n && n <= most[option.Name] {
			wanted[option.Name] = n
		}
	}
	return wanted
}

// withSizes fills in the sizes of the template, where @name@ stands for that of an option.
func withSizes(template string, s config.Settings, o *state.Observation) string {
	if size := cmp.Or(s.CacheSize, options.ParseProvider(o.OperatorOptions().Get(state.Provider)).Get(state.GCache)); size != "" {
		template = strings.ReplaceAll(template, "@"+state.GCache+"@M", size)
	}
	for name, size := range writtenSizes(s, o) {
		if size == state.DefaultThreads && slices.Contains(state.ThreadOptions(), name) { // a new line would cause a restart
			template = regexp.MustCompile(`(?m)^`+name+` .*\n`).ReplaceAllLiteralString(template, "")
		}
		template = strings.ReplaceAll(template, "@"+name+"@", strconv.Itoa(size))
	}
	return template
}

// withSizesOf gives an option file the sizes that an old one has, and leaves out those that the old one lacks.
func withSizesOf(old, text string) string {
	sizes, oldLines := state.Capacity{}.Sizes(), map[string]string{}
	for line := range strings.Lines(old) {
		oldLines[optionName(line)] = line
	}
	var result strings.Builder
	for line := range strings.Lines(text) {
		if name := optionName(line); sizes[name] > 0 || sizes["sst."+name] > 0 {
			line = oldLines[name]
			if line != "" && !strings.HasSuffix(line, "\n") {
				line += "\n"
			}
		}
		result.WriteString(line)
	}
	return result.String()
}
