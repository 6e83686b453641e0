// Package server reads and copies the data of a MariaDB server with the programs of MariaDB.
package server
