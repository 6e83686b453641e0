// Package bootstrap decides which node of a stopped Galera cluster may bootstrap it. A wrong
// decision loses acknowledged writes, or creates two clusters.
//
// [Decide] is a pure function of the nodes' reports. DESIGN.md explains each rule; the files in
// testdata contain its scenarios. The package does not read positions, store reports or start
// servers.
package bootstrap
