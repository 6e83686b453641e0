// Command crosscheck compares the measurements of chaos with the records of crmbridge.
//
// This package is the command line. Package period compares the interruptions of a whole period. Package
// verdicts compares the verdicts of the nodes with a client.
package main
