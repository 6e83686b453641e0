package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"holdfast/internal/base/program"
)

const (
	component     = "main"
	pool          = "pool/" + component
	publicKeyFile = "holdfast.asc"
)

func suites() []string        { return []string{"bookworm", "trixie"} }
func architectures() []string { return []string{"amd64", "arm64"} }

// request is what the user has chosen.
type request struct {
	directory string
	packages  []string
	key, url  string // may be empty
}

// build replaces the repository. After an error, the old one is still there.
func (r request) build(ctx context.Context, out io.Writer) error {
	directory, err := filepath.Abs(r.directory)
	if err != nil {
		return err
	}
	address, err := sourceURL(r.url, directory)
	if err != nil {
		return err
	}
	var key signingKey
	if name := strings.TrimSpace(r.key); name != "" {
		key, err = findKey(ctx, name)
	} else if key.home, err = ownKeyring(); err == nil {
		defer stopAgent(ctx, key.home)
		key, err = ensureKey(ctx, key.home, out)
	}
	if err != nil {
		return err
	}
	if err := requireReplaceable(ctx, directory, key); err != nil {
		return err
	}
	if target, err := filepath.EvalSymlinks(directory); err == nil { // a link to the directory of a web server stays
		directory = target
	}
	if err := replace(directory, func(top string) error { return r.fill(ctx, top, address, key) }); err != nil {
		return err
	}
	fmt.Fprintf(out, "%s is signed with the key %s, for the address %s\n", r.directory, key.fingerprint, address)
	if strings.TrimSpace(r.url) == "" {
		fmt.Fprintln(out, "Only this machine can use that address. For others, set REPOSITORY_URL to the address on your web server.")
	}
	fmt.Fprintln(out, "Copy bookworm.sources (Debian 12) or trixie.sources (Debian 13) from there to each machine, as")
	fmt.Fprintln(out, "/etc/apt/sources.list.d/holdfast.sources. Then run on each node: apt update && apt install holdfast")
	return nil
}

// requireReplaceable returns an error unless a directory is missing, is empty, or is a repository with this key.
func requireReplaceable(ctx context.Context, directory string, key signingKey) error {
	entries, err := os.ReadDir(directory)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if len(entries) == 0 {
		return nil
	}
	file := filepath.Join(directory, publicKeyFile)
	hasForeignFile := slices.ContainsFunc(entries, func(e fs.DirEntry) bool {
		return !slices.Contains([]string{"dists", "pool", publicKeyFile, "bookworm.sources", "trixie.sources"}, e.Name())
	})
	if _, err := os.Stat(file); err != nil || hasForeignFile {
		return fmt.Errorf("%s has other files than a repository of Holdfast; move them away", directory)
	}
	return key.requireSame(ctx, file)
}

// replace lets fill create a new directory, which then takes the place of the old one.
func replace(directory string, fill func(top string) error) error {
	if err := os.MkdirAll(filepath.Dir(directory), 0o755); err != nil {
		return err
	}
	work, err := os.MkdirTemp(filepath.Dir(directory), ".repository.")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	top := filepath.Join(work, "new")
	if err := fill(top); err != nil {
		return err
	}
	if err := makePublic(top); err != nil {
		return err
	}
	if err := os.Rename(directory, filepath.Join(work, "old")); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return os.Rename(top, directory)
}

// makePublic lets the user of a web server read all files, whatever the umask is.
func makePublic(top string) error {
	return filepath.WalkDir(top, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() {
			return os.Chmod(path, 0o755)
		}
		return os.Chmod(path, 0o644)
	})
}

// fill writes all files of the repository.
func (r request) fill(ctx context.Context, top, address string, key signingKey) error {
	for _, file := range r.packages {
		if strings.Contains(filepath.Base(file), "-dbgsym_") {
			continue
		}
		content, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		if err := write(filepath.Join(top, pool, filepath.Base(file)), string(content)); err != nil {
			return err
		}
	}
	publicKey, err := key.gpg("--export-options", "export-minimal", "--export", key.fingerprint).Run(ctx)
	if err != nil {
		return err
	}
	files := map[string]string{publicKeyFile: publicKey}
	for _, architecture := range architectures() {
		index, err := listPackages(ctx, top, architecture)
		if err != nil {
			return err
		}
		for _, suite := range suites() {
			files[filepath.Join("dists", suite, component, "binary-"+architecture, "Packages")] = index
			files[suite+".sources"] = sourcesFile(address, suite, publicKey)
		}
	}
	for name, content := range files {
		if err := write(filepath.Join(top, name), content); err != nil {
			return err
		}
	}
	for _, suite := range suites() {
		if err := signSuite(ctx, filepath.Join(top, "dists", suite), key); err != nil {
			return err
		}
	}
	return nil
}

// listPackages returns the index of an architecture.
func listPackages(ctx context.Context, top, architecture string) (string, error) {
	list := program.Tool("apt-ftparchive", "--arch", architecture, "packages", pool)
	list.Dir = top
	index, err := list.Run(ctx)
	if err != nil {
		return "", err
	}
	// apt-ftparchive leaves a damaged package out, and still succeeds.
	files, _ := fs.Glob(os.DirFS(top), pool+"/*_"+architecture+".deb") // the patterns are valid
	if len(files) == 0 {
		return "", fmt.Errorf("there is no package for %s; run make repository, which builds them", architecture)
	}
	common, _ := fs.Glob(os.DirFS(top), pool+"/*_all.deb")
	for _, file := range append(files, common...) {
		if !strings.Contains(index, "\nFilename: "+file+"\n") {
			return "", fmt.Errorf("apt-ftparchive cannot read %s; run make clean, and build again", filepath.Base(file))
		}
	}
	return index, nil
}

// signSuite writes the signed list of the indexes in the directory of a suite. It has no Valid-Until, because nothing would sign
// it again in time.
func signSuite(ctx context.Context, directory string, key signingKey) error {
	suite := filepath.Base(directory)
	args := []string{"release", directory}
	for _, field := range []string{
		"Origin=Holdfast", "Label=Holdfast", "Suite=" + suite, "Codename=" + suite, "Components=" + component,
		"Architectures=" + strings.Join(architectures(), " "),
	} {
		args = append(args, "-o", "APT::FTPArchive::Release::"+field)
	}
	release, err := program.Tool("apt-ftparchive", args...).Run(ctx)
	if err != nil {
		return err
	}
	sign := key.gpg("--local-user", key.fingerprint, "--digest-algo", "SHA512", "--clearsign")
	sign.Stdin = strings.NewReader(release)
	signed, err := sign.Run(ctx)
	if err != nil {
		return fmt.Errorf("cannot sign with the key %s; if it has a passphrase, first run: export GPG_TTY=$(tty) (%w)",
			key.fingerprint, err)
	}
	return write(filepath.Join(directory, "InRelease"), signed)
}

func write(file, content string) error {
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	return os.WriteFile(file, []byte(content), 0o644)
}
