// Package cluster locks the cluster for a backup or a restore, and stops and starts its servers.
package cluster
