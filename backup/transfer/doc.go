// Package transfer writes restored tables and databases from a scratch server into the running
// cluster. It never replaces an object of the cluster.
//
// A transfer has four steps:
//
//  1. It reads the definitions, and checks them against the cluster (plan.go).
//  2. It creates the tables under temporary names, copies and verifies their rows (rows.go), and
//     creates their triggers.
//  3. One RENAME TABLE gives all tables their names.
//  4. It creates the routines, views and events, which have no temporary names.
//
// unfinished.go has what a transfer leaves if it ends between these steps.
//
// The rows are read with SELECT, because mariadb-dump rounds FLOAT values, cannot write a row that
// is larger than a packet, and chooses the size of a transaction by its version.
package transfer
