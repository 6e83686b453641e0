package ocf

import (
	"fmt"
	"html"
	"io"
	"strconv"
	"strings"
	"time"
)

// The meta-data follows OCF 1.0, because ocf-tester's DTD rejects 1.1. Version 1.0 is also valid
// for metadata.rng of resource-agents and both schemas of pcs 0.11. The names of the roles are
// those of Pacemaker 2.1.
const metadataHeader = `<?xml version="1.0"?>
<!DOCTYPE resource-agent SYSTEM "ra-api-1.dtd">
<resource-agent name="%s" version="%s">
  <version>1.0</version>
`

// WriteMetadata prints the agent's meta-data for crm_resource --show-metadata, pcs and crmsh.
//
// It does not use encoding/xml, whose initialisation would slow down every monitor.
func (a *Agent) WriteMetadata(w io.Writer) error {
	var b strings.Builder
	fmt.Fprintf(&b, metadataHeader, escapeXML(a.Name), escapeXML(a.Version))
	writeDescription(&b, "  ", a.Long, a.Short)
	b.WriteString("  <parameters>\n")
	for i := range a.Parameters {
		if p := &a.Parameters[i]; !p.Hidden {
			writeParameter(&b, p)
		}
	}
	b.WriteString("  </parameters>\n  <actions>\n")
	for i := range a.Actions {
		if act := &a.Actions[i]; !act.Hidden {
			writeAction(&b, act)
		}
	}
	b.WriteString("  </actions>\n</resource-agent>\n")
	if _, err := io.WriteString(w, b.String()); err != nil {
		return fmt.Errorf("print meta-data of %s: %w", a.Name, err)
	}
	return nil
}

// escapeXML escapes text and attribute values. HTML escapes of these characters are valid XML.
func escapeXML(s string) string { return html.EscapeString(s) }

// writeDescription adds the <longdesc> and <shortdesc> elements of the meta-data to b.
func writeDescription(b *strings.Builder, indent, long, short string) {
	fmt.Fprintf(b, "%s<longdesc lang=\"en\">%s</longdesc>\n", indent, escapeXML(strings.TrimSpace(long)))
	fmt.Fprintf(b, "%s<shortdesc lang=\"en\">%s</shortdesc>\n", indent, escapeXML(strings.TrimSpace(short)))
}

// writeParameter adds the <parameter> element of the meta-data to b.
func writeParameter(b *strings.Builder, p *Parameter) {
	long := p.Long
	if long == "" {
		long = p.Short
	}
	fmt.Fprintf(b, "    <parameter name=\"%s\" unique=\"%s\" required=\"%s\">\n", escapeXML(p.Name), zeroOrOne(p.Unique), zeroOrOne(p.Required))
	writeDescription(b, "      ", long, p.Short)
	fmt.Fprintf(b, "      <content type=\"%s\"%s></content>\n    </parameter>\n", escapeXML(string(p.Type)), optionalAttribute("default", p.Default))
}

// writeAction adds the <action> element of the meta-data to b.
func writeAction(b *strings.Builder, a *Action) {
	interval, depth := "", ""
	if a.Interval > 0 {
		interval, depth = formatSeconds(a.Interval), strconv.Itoa(a.Depth)
	}
	fmt.Fprintf(b, "    <action name=\"%s\" timeout=\"%s\"%s%s%s></action>\n", escapeXML(a.Name), formatSeconds(a.Timeout),
		optionalAttribute("interval", interval), optionalAttribute("depth", depth), optionalAttribute("role", a.Role))
}

// optionalAttribute returns an XML attribute, or "" for an empty value.
func optionalAttribute(name, value string) string {
	if value == "" {
		return ""
	}
	return " " + name + `="` + escapeXML(value) + `"`
}

// zeroOrOne returns "1" for true and "0" for false.
func zeroOrOne(b bool) string {
	if b {
		return "1"
	}
	return "0"
}

// formatSeconds returns whole seconds with their unit, for example "20s".
func formatSeconds(d time.Duration) string { return strconv.Itoa(int(d/time.Second)) + "s" }
