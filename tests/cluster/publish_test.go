//go:build lab

package cluster

import (
	"fmt"
	"os"
	"testing"

	"holdfast/chaos/figures"
)

// evidencePage is the page of the manual with the measured figures.
const evidencePage = "../../docs/performance.md"

// publish writes a result into evidencePage, if PUBLISH is set: between the line with the name of the result and
// the make target that measures it, and the line with the end of the result.
func publish(t *testing.T, name, target, text string) {
	t.Helper()
	if os.Getenv("PUBLISH") == "" {
		return
	}
	begin, end := fmt.Sprintf("<!-- %s: make %s PUBLISH=1 writes this -->", name, target), fmt.Sprintf("<!-- %s: end -->", name)
	if err := figures.WriteIntoPage(evidencePage, begin, end, text); err != nil {
		t.Fatal(err)
	}
}
