// Package cli has what the command lines of crmbridge, chaos and holdfast-backup have in common.
//
// A program defines its commands with cobra: name, arguments, description, options and example. The
// help, the suggestions of the shell and the manual pages are generated from these definitions. The
// pages are written when the packages are built, with "go run -tags manual PROGRAM manual DIRECTORY".
package cli
