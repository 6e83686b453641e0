package period

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"
)

// Write prints the sum of all interruptions, a table of them, and at most worst disagreements.
func (r Report) Write(out io.Writer, worst int) error {
	text := &strings.Builder{}
	fmt.Fprintf(text, "Sum of all interruptions: %.3f s measured by chaos watch, %.3f s recorded by crmbridge, difference %+.2f %%.\n\n",
		r.Measured.Duration().Seconds(), r.Recorded.Duration().Seconds(), 100*r.Difference)
	if r.Short != (Sums{}) {
		fmt.Fprintf(text, "The sums leave out the interruptions below %d ms: %.3f s measured, %.3f s recorded.\n\n",
			minInterruption.Milliseconds(), r.Short.Measured.Duration().Seconds(), r.Short.Recorded.Duration().Seconds())
	}
	w := tabwriter.NewWriter(text, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "BEGIN (UTC)\tMEASURED (MS)\tRECORDED (MS)\tDIFFERENCE (MS)\tFAULT\tRECORDS")
	for _, i := range r.Interruptions {
		fmt.Fprintf(w, "%s\t%.0f\t%.0f\t%+.0f\t%s\t%s\n", formatTime(i.From), float64(i.Measured), float64(i.Recorded),
			float64(i.Recorded-i.Measured), i.Fault, strings.Join(i.Records, ", "))
	}
	_ = w.Flush() // writing to a strings.Builder does not fail
	if r.Agree {
		fmt.Fprintln(text, "\nThe records agree with the measurement.")
	} else {
		fmt.Fprintf(text, "\n%d disagreements:\n", len(r.Disagreements))
	}
	for _, d := range r.Disagreements[:min(worst, len(r.Disagreements))] {
		fmt.Fprintf(text, "  %s\n", d)
	}
	if _, err := io.WriteString(out, text.String()); err != nil {
		return fmt.Errorf("write the comparison: %w", err)
	}
	return nil
}

// formatTime formats a time of day in UTC.
func formatTime(t time.Time) string { return t.UTC().Format("15:04:05.000") }
