//go:build thorough

package change

const faultStride = 1
