// Package transfer writes restored tables into the running cluster.
package transfer
