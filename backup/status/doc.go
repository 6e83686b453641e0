// Package status reports the state of the backups, to the operator and in the status file.
package status
