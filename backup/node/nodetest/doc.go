// Package nodetest provides a node for tests, whose programs are shell scripts.
package nodetest
