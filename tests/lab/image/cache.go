package image

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"
)

// CacheDir is the default directory for images. It is outside the checkout, so that other checkouts
// use the same images.
const CacheDir = "/var/cache/holdfast"

const (
	imagePrefix  = "image-"
	buildTimeout = 20 * time.Minute
)

// Ensure returns the directory of the recipe's image in cacheDir. If there is no such image, it
// builds one, and removes images that no lab uses, except the current ones of all suites. If several
// processes call it at the same time, only one builds. An interrupted build leaves no image, because the finished
// image is moved to its directory.
func Ensure(ctx context.Context, cacheDir string, recipe Recipe, progress io.Writer) (string, error) {
	tree := filepath.Join(cacheDir, imagePrefix+recipe.Key())
	if exists(tree) {
		return tree, nil
	}
	if err := os.MkdirAll(cacheDir, 0o755); err != nil {
		return "", fmt.Errorf("create the image cache: %w", err)
	}
	unlock, err := lockCache(ctx, filepath.Join(cacheDir, "lock"), progress)
	if err != nil {
		return "", err
	}
	defer unlock()
	if exists(tree) {
		return tree, nil
	}
	if err := removeUnusedImages(cacheDir); err != nil {
		return "", err
	}
	return tree, build(ctx, tree, recipe, progress)
}

// MarkUsed marks an image as used, so that Ensure does not remove it. The mark ends when this
// process, and each process that inherits the returned file, has closed the file.
func MarkUsed(tree string) (*os.File, error) {
	dir, err := os.Open(tree)
	if err != nil {
		return nil, fmt.Errorf("open the node image: %w", err)
	}
	if err := syscall.Flock(int(dir.Fd()), syscall.LOCK_SH); err != nil {
		return nil, errors.Join(fmt.Errorf("lock the node image %s: %w", tree, err), dir.Close())
	}
	return dir, nil
}

// build builds the image of a recipe in the directory tree, which does not exist after an error.
func build(ctx context.Context, tree string, recipe Recipe, progress io.Writer) error {
	ctx, cancel := context.WithTimeout(ctx, buildTimeout)
	defer cancel()
	work, err := os.MkdirTemp(filepath.Dir(tree), "building-")
	if err != nil {
		return fmt.Errorf("create a directory for the image build: %w", err)
	}
	defer os.RemoveAll(work)
	started := time.Now()
	fmt.Fprintf(progress, "building the node image %s (once; about a minute and 1 GB)\n", tree)

	root := filepath.Join(work, "root")
	sources, err := PrepareSources(work, recipe.Suite)
	if err != nil {
		return err
	}
	args := recipe.buildCommand(root, sources, proxyOptions(ctx))
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	// mmdebstrap removes its mounts after SIGTERM, but not after SIGKILL.
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = 30 * time.Second
	cmd.Env = append(os.Environ(), "TMPDIR="+work)
	// The mounts end with the mount namespace. mmdebstrap ends with this process, even after
	// SIGKILL.
	cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS, Pdeathsig: syscall.SIGTERM}
	if err := runWithProgress(cmd, progress); err != nil {
		return fmt.Errorf("build the node image with mmdebstrap: %w", err)
	}
	if err := os.Rename(root, tree); err != nil {
		return fmt.Errorf("rename the new node image: %w", err)
	}
	fmt.Fprintf(progress, "node image built in %.0f s\n", time.Since(started).Seconds())
	return nil
}

// runWithProgress runs mmdebstrap until it ends, and writes its "I:" lines to progress. The error
// has the last lines of its output.
func runWithProgress(cmd *exec.Cmd, progress io.Writer) error {
	out, err := cmd.StderrPipe()
	if err != nil {
		return err
	}
	runtime.LockOSThread() // Pdeathsig is sent when the thread that started the process ends
	defer runtime.UnlockOSThread()
	if err := cmd.Start(); err != nil {
		return err
	}
	const keep = 15
	var tail []string
	lines := bufio.NewScanner(out)
	for lines.Scan() {
		line := lines.Text()
		if step, ok := strings.CutPrefix(line, "I: "); ok {
			fmt.Fprintln(progress, "  "+step)
		}
		tail = append(tail, line)
		tail = tail[max(0, len(tail)-keep):]
	}
	_, _ = io.Copy(io.Discard, out) // a very long line ends the scanner, but must not block the build
	if err := cmd.Wait(); err != nil {
		return fmt.Errorf("%w; its last output:\n%s", err, strings.Join(tail, "\n"))
	}
	return nil
}

// lockCache locks the cache and returns a function that unlocks it. If another process holds the
// lock, it prints this once to progress, and waits for the lock until ctx ends.
func lockCache(ctx context.Context, path string, progress io.Writer) (unlock func(), err error) {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o644)
	if err != nil {
		return nil, fmt.Errorf("open the image cache's lock: %w", err)
	}
	printed := false
	for {
		err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		if err == nil {
			return func() { f.Close() }, nil
		}
		if !errors.Is(err, syscall.EWOULDBLOCK) {
			return nil, errors.Join(fmt.Errorf("lock the image cache: %w", err), f.Close())
		}
		if !printed {
			fmt.Fprintln(progress, "waiting for another process that builds the node image")
			printed = true
		}
		select {
		case <-ctx.Done():
			return nil, errors.Join(fmt.Errorf("wait for another process that builds the node image: %w", ctx.Err()), f.Close())
		case <-time.After(200 * time.Millisecond):
		}
	}
}

// removeUnusedImages removes the images that no lab uses, and what interrupted builds have left. It
// keeps the image that a new lab of any suite would use. The caller holds the lock of the cache.
func removeUnusedImages(cacheDir string) error {
	entries, err := os.ReadDir(cacheDir)
	if err != nil {
		return fmt.Errorf("read the image cache: %w", err)
	}
	current := []string{imagePrefix + VirtualRecipe().Key()}
	for _, suite := range Suites() {
		current = append(current, imagePrefix+NodeRecipe(suite).Key())
	}
	for _, e := range entries {
		path := filepath.Join(cacheDir, e.Name())
		isOldImage := strings.HasPrefix(e.Name(), imagePrefix) && !slices.Contains(current, e.Name()) && !isInUse(path)
		if !strings.HasPrefix(e.Name(), "building-") && !isOldImage {
			continue
		}
		if err := os.RemoveAll(path); err != nil {
			return fmt.Errorf("remove an old node image: %w", err)
		}
	}
	return nil
}

// isInUse reports whether a process has marked the image with [MarkUsed].
func isInUse(tree string) bool {
	dir, err := os.Open(tree)
	if err != nil {
		return false
	}
	defer dir.Close()
	return syscall.Flock(int(dir.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) != nil
}

// proxyOptions returns lines of apt.conf(5) with the HTTP and HTTPS proxy of this machine, if apt
// is configured to use one.
func proxyOptions(ctx context.Context) []string {
	var options []string
	for _, key := range []string{"Acquire::http::Proxy", "Acquire::https::Proxy"} {
		out, err := exec.CommandContext(ctx, "apt-config", "shell", "V", key).Output()
		value := strings.Trim(strings.TrimPrefix(strings.TrimSpace(string(out)), "V="), "'")
		if err == nil && value != "" {
			options = append(options, fmt.Sprintf("%s %q", key, value))
		}
	}
	return options
}

// exists reports whether path exists. It also returns true if that cannot be determined.
func exists(path string) bool {
	_, err := os.Stat(path)
	return !errors.Is(err, fs.ErrNotExist)
}
