// Command announce sends announcements of a floating IP, so that other machines learn its new
// location. The resource agent ocf:holdfast:IPaddr2 starts it in the background.
//
//	announce send|resend LINK INDEX OWN-HARDWARE-ADDRESS IP COUNT INTERVAL [HARDWARE-ADDRESS...]
//	announce reset LINK
//	announce reset-listed LINK IP DIRECTORY
//
// send announces IP COUNT times, once every INTERVAL, as broadcast and to each HARDWARE-ADDRESS.
// resend does the same but waits for one INTERVAL first, because the agent has sent the first
// announcement.
//
// Only the node that has the address may announce it. So before each announcement the program
// checks that the node still has IP, and that the file which it inherited as descriptor 3 still
// exists. The agent deletes that file before it removes the address. Errors are logged to the
// journal.
//
// reset reads TCP connections that the server does not have any more from descriptor 3, one per line:
// the address and port of the server, which is a floating IP on the network of LINK, and those of the
// client. When a node has the floating IP again, it resets the clients. reset-listed does the same with the
// connections of IP that holdfast-takeover.service has listed in DIRECTORY.
//
// Durations are written as in Go, for example 200ms. The exit status is 0, or 1 after an error.
//
// This is a separate process because Pacemaker waits for the end of the agent.
package main
