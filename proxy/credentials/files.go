// Package credentials reads the accounts and the certificate authorities of the proxy from files, and follows their changes.
package credentials

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"slices"
	"sync/atomic"
	"time"
)

// maxFile limits a file. A bundle of all public authorities has 220 kB.
const maxFile = 1 << 20

// Files has what was last read from each file without an error.
type Files struct {
	authority   *file[*x509.CertPool]
	accounts    []*file[Account]
	hasProblems atomic.Bool
}

type file[T any] struct {
	option, path string
	parse        func([]byte) (T, error)
	content      []byte
	value        atomic.Pointer[T]
	err          error  // of the last read
	problem      string // the last one that was logged
}

// load reads the file, and reports whether it has changed.
func (f *file[T]) load() (bool, error) {
	content, err := readFile(f.path)
	if err != nil {
		return false, fmt.Errorf("read the file of %s: %w; name a file that the user of the proxy can read", f.option, err)
	}
	if f.content != nil && slices.Equal(content, f.content) {
		return false, nil
	}
	value, err := f.parse(content)
	if err != nil {
		return false, fmt.Errorf("%s %s: %w", f.option, f.path, err)
	}
	f.content = content
	f.value.Store(&value)
	return true, nil
}

// reload reads the file again, unless it is a pipe, which can only be read once.
func (f *file[T]) reload(log *slog.Logger) {
	if info, err := os.Stat(f.path); err == nil && !info.Mode().IsRegular() && !info.IsDir() {
		return
	}
	var isChanged bool
	if isChanged, f.err = f.load(); isChanged {
		log.Info("read a changed file", "path", f.path)
	}
}

// report logs a new problem of the file, and reports whether it has any.
func (f *file[T]) report(log *slog.Logger) bool {
	if f.err == nil {
		f.problem = ""
		return false
	}
	if f.problem != f.err.Error() {
		message := "the earlier content of a file stays in use"
		if f.value.Load() == nil {
			message = "an account is left out until its file is repaired"
		}
		log.Warn(message, "error", f.err)
	}
	f.problem = f.err.Error()
	return true
}

func readFile(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	content, err := io.ReadAll(io.LimitReader(f, maxFile+1))
	if len(content) > maxFile {
		return nil, fmt.Errorf("%s is larger than 1 MiB", path)
	}
	return content, err
}

func parseAuthorities(content []byte) (*x509.CertPool, error) {
	pool := x509.NewCertPool()
	if text, err := decode(content); err != nil || !pool.AppendCertsFromPEM(text) {
		return nil, errors.New("the file has no certificate in PEM format; save the output of holdfast-cluster authority")
	}
	return pool, nil
}

// Load reads the file with the authorities, and the option files of the accounts. One usable account is enough:
// Follow logs the other files, and reads them when they are repaired.
func Load(authority string, accounts []string) (*Files, error) {
	files := &Files{authority: &file[*x509.CertPool]{option: "--ca", path: authority, parse: parseAuthorities}}
	if _, err := files.authority.load(); err != nil {
		return nil, err
	}
	var problems []error
	for _, path := range accounts {
		f := &file[Account]{option: "--account", path: path, parse: ParseAccount}
		if _, f.err = f.load(); f.err != nil {
			problems = append(problems, f.err)
		}
		files.accounts = append(files.accounts, f)
	}
	if len(problems) > 0 && len(problems) == len(accounts) {
		return nil, errors.Join(problems...)
	}
	files.hasProblems.Store(len(problems) > 0)
	return files, nil
}

// Follow logs the problems of the files, and reads the files again every second, until ctx ends.
func (f *Files) Follow(ctx context.Context, log *slog.Logger) {
	for ticks := time.Tick(time.Second); ; {
		hasProblems := f.authority.report(log)
		for _, account := range f.accounts {
			hasProblems = account.report(log) || hasProblems
		}
		f.hasProblems.Store(hasProblems)
		select {
		case <-ctx.Done():
			return
		case <-ticks:
		}
		f.authority.reload(log)
		for _, account := range f.accounts {
			account.reload(log)
		}
	}
}

// HasProblems reports whether the last read of a file has failed.
func (f *Files) HasProblems() bool { return f.hasProblems.Load() }

// Authorities returns the authorities that may sign the certificate of a server.
func (f *Files) Authorities() *x509.CertPool { return *f.authority.value.Load() }

// Accounts returns the usable accounts, in the order of their files. A user can occur with several passwords.
func (f *Files) Accounts() []Account {
	accounts := make([]Account, 0, len(f.accounts))
	for _, file := range f.accounts {
		if account := file.value.Load(); account != nil && !slices.Contains(accounts, *account) {
			accounts = append(accounts, *account)
		}
	}
	return accounts
}

// Passwords returns the different passwords of a user, in the order of their files.
func (f *Files) Passwords(user string) []string {
	var passwords []string
	for _, account := range f.Accounts() {
		if account.User == user {
			passwords = append(passwords, account.Password)
		}
	}
	return passwords
}
