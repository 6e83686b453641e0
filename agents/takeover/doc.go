// Command takeover is holdfast-takeover.service. It moves a floating IP as soon as Galera has excluded the node that has
// it, and does not wait for Corosync. DESIGN.md explains why this is safe.
//
// The service receives the views of the server from the program notify (views.go), follows the CIB (placement.go), and asks
// Pacemaker's scheduler for the successor of each holder (forecast.go). The package decide makes the decisions. Hidden
// actions of ocf:holdfast:IPaddr2 change the addresses (address.go). delay.go keeps old events from the decisions.
package main
