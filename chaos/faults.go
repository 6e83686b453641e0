package main

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"holdfast/chaos/fault"
	"holdfast/internal/base/cli"
)

// catalogueOutput is one fault in the output of chaos faults --output json.
type catalogueOutput struct {
	Name        string   `json:"fault"`
	Description string   `json:"description"`
	Expected    string   `json:"expected"`
	Needs       []string `json:"needs"` // beyond a shell on the node
}

// runFaults runs "chaos faults", which lists the built-in faults.
func runFaults(format string, stdout io.Writer) error {
	all := []catalogueOutput{}
	for _, f := range fault.Catalogue() {
		entry := catalogueOutput{Name: f.Name, Description: f.Description, Expected: f.Expected, Needs: []string{}}
		for _, verb := range f.RequiredVerbs() {
			entry.Needs = append(entry.Needs, string(verb))
		}
		all = append(all, entry)
	}
	if format == "json" {
		return cli.PrintJSON(stdout, all)
	}
	return printFaults(stdout, all)
}

// printFaults prints the faults as text.
func printFaults(stdout io.Writer, all []catalogueOutput) error {
	tab := tabwriter.NewWriter(stdout, 0, 0, 2, ' ', 0)
	for _, f := range all {
		fmt.Fprintf(tab, "%s\t%s\n\t-> %s\n", f.Name, f.Description, f.Expected)
		if len(f.Needs) > 0 {
			fmt.Fprintf(tab, "\tneeds %s\n", strings.Join(f.Needs, ", "))
		}
	}
	return tab.Flush()
}
