package check

import "holdfast/internal/rules/findings"

// addShared adds findings that other programs also report. Here, each problem is wrong.
func (c *checker) addShared(all ...findings.Finding) {
	for _, f := range all {
		if f.Grade == findings.OK {
			c.okf("%s", f)
		} else {
			c.wrongf("%s", f)
		}
	}
}
