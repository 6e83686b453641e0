// Package report reads the incidents of a cluster from journals, and prints them: as a table, with
// all evidence, as a page in HTML, or compared with an objective. It also verifies that the
// journals are complete.
//
// [Read] returns the [History] of journals, and [ReadCluster] that of the records which the nodes keep.
// A [Printer] prints it.
package report
