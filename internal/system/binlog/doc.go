// Package binlog reads the binary logs of MariaDB.
package binlog
