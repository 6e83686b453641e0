//go:build thorough

package main

// defaultLives is larger than without the tag.
const defaultLives = 100
