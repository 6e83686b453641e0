// Package pacemaker connects an agent to Pacemaker: it reads the status of the cluster and writes node
// attributes.
//
// Each run of one of Pacemaker's tools takes at least 6 ms. So [Cluster.Status] reads everything
// with one run. Node attributes are read from the CIB, and their values are sent to the attribute
// manager, without a tool. The tools delete attributes, and are used if a request fails.
package pacemaker
