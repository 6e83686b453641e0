package server

import (
	"errors"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"
)

// User is the system user who runs MariaDB on Debian.
const User = "mysql"

// Account returns the user and group IDs of the server.
func Account() (*syscall.Credential, error) {
	account, err := user.Lookup(User)
	if err != nil {
		return nil, fmt.Errorf("find the user of the server: %w", err)
	}
	uid, err1 := strconv.ParseUint(account.Uid, 10, 32)
	gid, err2 := strconv.ParseUint(account.Gid, 10, 32)
	return &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}, errors.Join(err1, err2)
}

// ChownToServer makes the user of the server the owner of all files in a directory.
func ChownToServer(directory string) error {
	account, err := Account()
	if err != nil {
		return err
	}
	return filepath.WalkDir(resolveLinks(directory), func(path string, _ os.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return os.Lchown(path, int(account.Uid), int(account.Gid))
	})
}
