//go:build !thorough

package incident

// variants is the number of random variants that the tests make of each scenario. TestSimulation simulates eight
// times as many lists of faults.
const variants = 1
