// Each action is in the file of its name: start.go, stop.go, monitor.go. Package plan decides what
// to change on the interface; netlink_linux.go and rtnetlink_linux.go read and change the network.
//
// If another program has removed the address, the monitor adds it again. A monitor waits for changes of
// the network, so this normally happens at once (watch.go).
//
// The program agents/announce announces the address in the background, so that start need not wait.
// Before each packet it checks that its file in /run/holdfast still exists. Stop deletes the file.
//
// With end_connections, the new node also resets the clients of a node that has lost its power: clients.go.
//
// An address that follows a server of ocf:holdfast:galera obeys the rules of DESIGN.md: admit.go before it is added,
// drain.go and withdraw.go when it is removed. lease.go has the actions of holdfast-takeover.service.
package main
