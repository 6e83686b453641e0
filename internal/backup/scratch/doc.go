// Package scratch restores a backup into a server of its own, and checks the data.
package scratch
