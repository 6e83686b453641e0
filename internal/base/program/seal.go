package program

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"
)

// Seal lists all that a program can reach, besides the programs and libraries of the system. The program
// has a root directory and a network of its own. A list of what is hidden would never be complete, because
// data can name any path.
type Seal struct {
	Directory string            // the only one in which the program can write
	Readable  []string          // files and directories; those that do not exist are left out
	Files     map[string][]byte // the content of more files, by path
	// HasNetwork gives the program the network of this machine.
	HasNetwork bool
}

// systemPaths returns what every sealed program can read. /usr is not listed as a whole, because a datadir
// can be in /usr/local.
func systemPaths() []string {
	return []string{
		"/bin", "/sbin", "/lib", "/lib64", "/usr/bin", "/usr/sbin", "/usr/lib", "/usr/lib64", "/usr/libexec", "/usr/share", "/usr/local/lib",
		"/etc/ld.so.cache", "/etc/passwd", "/etc/group", "/etc/nsswitch.conf", "/dev/null", "/dev/zero", "/dev/random", "/dev/urandom",
	}
}

// networkPaths returns what a program needs to connect to a name with TLS.
func networkPaths() []string {
	return []string{"/etc/hosts", "/etc/resolv.conf", "/etc/ssl/certs"}
}

// Start starts the command that Prepare has returned for a program. The channel gets its result when it
// ends, and is then closed.
//
// Namespaces belong to a thread, and a process inherits those of the thread that starts it. The process
// gets Pdeathsig when that thread ends, so the thread waits for it. Any thread that is free may be taken and
// ended here, so every process with Pdeathsig must be started by this function.
func Start(cmd *exec.Cmd, p Program) (<-chan error, error) {
	started, ended := make(chan error), make(chan error, 1)
	go onDisposableThread(func() {
		if p.Seal == nil {
			defer runtime.UnlockOSThread() // the thread is not changed, and can be used again
		}
		err := cmd.Err
		// Only root can create namespaces, and other users cannot write the files of a server.
		if err == nil && p.Seal != nil && os.Geteuid() == 0 {
			var path string
			if path, err = exec.LookPath(p.Command[0]); err == nil {
				if err = p.Seal.enter(path, cmd.Path); err != nil {
					err = fmt.Errorf("create a mount and a network namespace, which needs the capability CAP_SYS_ADMIN: %w", err)
				}
			}
		}
		if err == nil {
			err = cmd.Start()
		}
		if started <- err; err == nil {
			ended <- cmd.Wait()
			close(ended)
		}
	})
	return ended, <-started
}

// onDisposableThread calls f on a thread that ends with the calling goroutine. Go cannot end the main
// thread, whose namespaces are also those in /proc/self.
func onDisposableThread(f func()) {
	runtime.LockOSThread()
	if syscall.Gettid() != syscall.Getpid() {
		f()
		return
	}
	defer runtime.UnlockOSThread()
	isLocked := make(chan struct{})
	go onDisposableThread(func() {
		close(isLocked)
		f()
	})
	<-isLocked
}

// enter moves the calling thread into the seal. program is the path of the program, and starter that of the
// one that is executed first, such as nice.
func (s Seal) enter(program, starter string) error {
	flags, readable := unix.CLONE_NEWNS|unix.CLONE_NEWNET, slices.Concat(systemPaths(), s.Readable, []string{program, starter})
	if s.HasNetwork {
		flags, readable = unix.CLONE_NEWNS, append(readable, networkPaths()...)
	}
	if err := unix.Unshare(flags); err != nil {
		return os.NewSyscallError("unshare", err)
	}
	unix.Umask(0o022) // of this thread only, since unshare
	if err := mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE); err != nil {
		return err
	}
	directory, err := os.Open(s.Directory)
	if err != nil {
		return err
	}
	defer directory.Close()
	// The new root is built on top of the directory, so that no other mount point is needed.
	root := s.Directory
	if err := mount("tmpfs", root, "tmpfs", 0); err != nil {
		return err
	}
	for path, content := range s.Files {
		if err := errors.Join(os.MkdirAll(filepath.Dir(root+path), 0o755), os.WriteFile(root+path, content, 0o644)); err != nil {
			return err
		}
	}
	// mariadb-backup crashes without this link. The rest of /proc would lead to the files of other processes.
	if err := errors.Join(os.MkdirAll(root+"/proc/self", 0o755), os.Symlink(program, root+"/proc/self/exe")); err != nil {
		return err
	}
	for _, path := range readable {
		if _, err := os.Stat(path); err != nil {
			continue
		}
		if _, err := os.Lstat(root + path); err == nil { // in a directory that is already there
			continue
		}
		if err := bind(path, root+path, unix.MS_RDONLY); err != nil {
			return err
		}
	}
	if err := bind("/proc/self/fd/"+strconv.Itoa(int(directory.Fd())), root+s.Directory, 0); err != nil {
		return err
	}
	if err := mount("", root, "", unix.MS_REMOUNT|unix.MS_BIND|unix.MS_RDONLY); err != nil {
		return err
	}
	return changeRoot(root)
}

// changeRoot makes a mount point the root directory, and removes all mounts that are not below it.
func changeRoot(root string) error {
	if err := unix.Chdir(root); err != nil {
		return os.NewSyscallError("chdir", err)
	}
	if err := unix.PivotRoot(".", "."); err != nil {
		return os.NewSyscallError("pivot_root", err)
	}
	return errors.Join(os.NewSyscallError("umount", unix.Unmount(".", unix.MNT_DETACH)), os.NewSyscallError("chdir", unix.Chdir("/")))
}

// bind makes a file or directory appear at a new path. flags may be MS_RDONLY.
func bind(source, target string, flags uintptr) error {
	info, err := os.Stat(source)
	if err != nil {
		return err
	}
	if info.IsDir() {
		err = os.MkdirAll(target, 0o755)
	} else {
		err = errors.Join(os.MkdirAll(filepath.Dir(target), 0o755), os.WriteFile(target, nil, 0o644))
	}
	if err == nil {
		err = mount(source, target, "", unix.MS_BIND)
	}
	if err != nil || flags == 0 {
		return err
	}
	// A container may not clear the flags that a mount already has.
	var mounted unix.Statfs_t
	if err := unix.Statfs(target, &mounted); err != nil {
		return os.NewSyscallError("statfs", err)
	}
	return mount("", target, "", unix.MS_REMOUNT|unix.MS_BIND|flags|uintptr(mounted.Flags)&(unix.MS_NOSUID|unix.MS_NODEV|unix.MS_NOEXEC))
}

// mount is mount(2), with the target in its error.
func mount(source, target, kind string, flags uintptr) error {
	if err := unix.Mount(source, target, kind, flags, ""); err != nil {
		return &os.PathError{Op: "mount", Path: target, Err: err}
	}
	return nil
}
