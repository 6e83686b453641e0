//go:build !thorough

package main

// defaultLives is the default of the flag -lives.
const defaultLives = 10
