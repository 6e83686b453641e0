//go:build !thorough

package change

// faultStride is the distance between two commands that get a fault. With -tags thorough, each command gets one.
const faultStride = 7
