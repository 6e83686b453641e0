// Package concurrent tests holdfast-proxy from outside, with several random sessions on shared tables of a real Galera
// cluster on loopback. The floating IP moves again and again, and other clients write before each replay.
//
// Each written row gets a tag of its own, which is appended to the column trail. So the final tables show which
// statements have committed, on which row, and in which order. They must follow from the answers that the clients got.
//
// SEED chooses other statements and moves, but does not fix their timing. DURATION repeats the test with the following
// seeds. PROXY names a program to test instead of the one in this tree:
//
//	SEED=7 DURATION=10m go test -timeout 20m -v ./tests/proxied/concurrent
package concurrent
