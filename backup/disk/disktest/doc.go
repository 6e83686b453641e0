// Package disktest fills and reads directories for tests.
package disktest
