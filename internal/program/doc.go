// Package program runs other programs, ends them with this one, and returns the causes of their failures.
package program
