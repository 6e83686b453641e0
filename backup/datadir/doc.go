// Package datadir replaces the content of the directories of a server in steps that survive an
// interruption, and can be undone.
package datadir
