// Package program runs other programs, and returns the causes of their failures.
//
// [Program.Run] runs a tool for some moments, and [Program.Detach] one that outlasts this program. A [Runner] runs the long
// work of a backup: it fixes the environment, seals programs, and ends them with this one.
package program
