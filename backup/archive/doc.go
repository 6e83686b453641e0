// Package archive copies the binary logs of a node into the store, and searches them.
package archive
