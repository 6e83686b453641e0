package host

import "syscall"

// IsFull implements [state.Source].
func (Machine) IsFull(directory string) bool {
	const leastBytes, leastFiles = 1 << 20, 16
	var s syscall.Statfs_t
	// Some file systems have no limit, and report a size of 0.
	return syscall.Statfs(directory, &s) == nil &&
		(s.Blocks > 0 && int64(s.Bavail)*s.Frsize < leastBytes || s.Files > 0 && s.Ffree < leastFiles)
}
