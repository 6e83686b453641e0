// Package maker makes backups, and proves them.
package maker
