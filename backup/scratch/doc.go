// Package scratch restores a backup into a server of its own, checks the data, and replays binary logs.
package scratch
