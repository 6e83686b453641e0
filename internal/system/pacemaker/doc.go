// Package pacemaker connects a program to Pacemaker: it reads the status of the cluster and writes node
// attributes. No other package builds a command line of Pacemaker's tools, or parses their output.
//
// Each run of one of Pacemaker's tools takes at least 6 ms. So [Cluster.Status] reads everything
// with one run. Node attributes are read from the CIB, and their values are sent to the attribute
// manager, without a tool. The tools delete attributes, and are used if a request fails.
package pacemaker
