// Package host checks the files, accounts and packages that the server needs.
package host

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"holdfast/internal/base/account"
)

// Host answers questions about the files, accounts and packages of this machine.
type Host struct{}

// Executable reports whether path is a program. It searches PATH for a name without a slash.
func (Host) Executable(path string) bool {
	if strings.Contains(path, "/") {
		return isExecutable(path)
	}
	for _, dir := range filepath.SplitList(os.Getenv("PATH")) {
		if isExecutable(filepath.Join(dir, path)) {
			return true
		}
	}
	return false
}

// isExecutable reports whether path is a file that can be executed.
func isExecutable(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular() && info.Mode().Perm()&0o111 != 0
}

// RegularFile reports whether path is a regular file.
func (Host) RegularFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}

// Directory reports whether path is a directory.
func (Host) Directory(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// User reports whether the user exists.
func (Host) User(name string) bool { _, err := account.UserID(name); return err == nil }

// Group reports whether the group exists.
func (Host) Group(name string) bool { _, err := account.GroupID(name); return err == nil }

// PrepareDirectory creates a missing directory for the user. It returns an error if the user certainly
// cannot write to an existing one.
func (Host) PrepareDirectory(path, userName, groupName string) error {
	uid, gid, err := lookUpIDs(userName, groupName)
	if err != nil {
		return err
	}
	info, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		err = errors.Join(os.MkdirAll(path, 0o755), os.Chown(path, uid, gid))
		if err != nil {
			return fmt.Errorf("create the missing directory %s: %w", path, err)
		}
		return nil
	}
	if err != nil {
		return fmt.Errorf("read the permissions of %s: %w", path, err)
	}
	if !mayWrite(info, uid) {
		return fmt.Errorf("user %s cannot write in %s", userName, path)
	}
	return nil
}

// MayWriteFile reports whether path is a regular file to which the user may be able to write.
func (Host) MayWriteFile(path, userName string) bool {
	uid, err := account.UserID(userName)
	if err != nil {
		return false
	}
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular() && mayWrite(info, uid)
}

// mayWrite returns false if the mode bits prove that the user cannot write to a file or directory. The
// write permission of the group proves nothing: the user can be in this group through a name service
// or through SupplementaryGroups= of the unit, or the file can have an ACL, whose mask these bits are
// (acl(5)). If the server cannot write after all, its log names the file.
func mayWrite(info os.FileInfo, uid int) bool {
	owner, ok := info.Sys().(*syscall.Stat_t)
	if ok && uid != 0 && int(owner.Uid) == uid {
		return info.Mode()&0o200 != 0
	}
	return !ok || uid == 0 || info.Mode()&0o022 != 0
}

// lookUpIDs returns the numeric IDs of a user and a group.
func lookUpIDs(userName, groupName string) (uid, gid int, err error) {
	uid, userErr := account.UserID(userName)
	gid, groupErr := account.GroupID(groupName)
	return uid, gid, errors.Join(userErr, groupErr)
}
