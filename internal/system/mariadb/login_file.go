package mariadb

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sys/unix"

	"holdfast/internal/base/program"
)

// CommandOf returns the command line of a program that connects to the server, such as mariadb-dump. The
// program gets the login from the option files, and none of their other options. If the files cannot be
// read, it gets Options, and reports the cause.
func (c Client) CommandOf(name string, args ...string) []string {
	ctx, cancel := context.WithTimeout(context.Background(), QueryTime)
	defer cancel()
	options := c.Options
	if l, err := c.readLogin(ctx); err == nil {
		if path, err := memoryFile(l.optionFile()); err == nil {
			options = []string{"--defaults-file=" + path}
		}
	}
	return slices.Concat([]string{name}, options, args)
}

// readLogin returns the user, the password and the socket that the option files and Options have.
func (c Client) readLogin(ctx context.Context) (Login, error) {
	printed := ""
	if !slices.Contains(c.Options, "--no-defaults") {
		files := slices.DeleteFunc(slices.Clone(c.Options), func(option string) bool { return !strings.HasPrefix(option, "--defaults-") })
		groups := []string{"mysql", "mariadb-client", "client", "client-server", "client-mariadb"} // those of the command mariadb
		var err error
		if printed, err = c.Run(ctx, program.Program{Command: slices.Concat([]string{"my_print_defaults"}, files, groups)}); err != nil {
			return Login{}, fmt.Errorf("read the login from the option files: %w", err)
		}
	}
	return parseLogin(append(strings.Split(printed, "\n"), c.Options...)), nil
}

// parseLogin returns the login in the options of a client. The last value of an option counts.
func parseLogin(options []string) (l Login) {
	for _, option := range options {
		name, value, hasValue := strings.Cut(option, "=")
		name = strings.TrimPrefix(strings.ReplaceAll(name, "_", "-"), "--loose")
		name = strings.ToLower(strings.TrimLeft(name, "-"))
		for full, field := range map[string]*string{"user": &l.User, "password": &l.Password, "socket": &l.Socket} {
			if hasValue && len(name) >= len("pas") && strings.HasPrefix(full, name) { // the client accepts abbreviations
				*field = value
			}
		}
	}
	return l
}

// optionFile returns an option file with the values that are set.
func (l Login) optionFile() string {
	var file strings.Builder
	file.WriteString("[client]\n")
	for _, option := range [][2]string{{"socket", l.Socket}, {"user", l.User}, {"password", l.Password}} {
		if option[1] != "" {
			file.WriteString(option[0] + "=" + QuoteOption(option[1]) + "\n")
		}
	}
	return file.String()
}

// QuoteOption returns a value for an option file.
func QuoteOption(value string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`, "\r", `\r`).Replace(value) + `"`
}

// memoryFiles has the files of memoryFile by their content. They stay open, because a command line may be
// used at any later time.
var memoryFiles sync.Map //nolint:gochecknoglobals // the files belong to the process

// memoryFile returns the path of a file with this content, which only this user can read and which ends
// with this program. So a password is neither on a command line nor on a disk.
func memoryFile(content string) (string, error) {
	file, ok := memoryFiles.Load(content)
	if !ok {
		fd, err := unix.MemfdCreate("login", unix.MFD_CLOEXEC)
		if err != nil {
			return "", err
		}
		created := os.NewFile(uintptr(fd), "login")
		if _, err := created.WriteString(content); err != nil {
			return "", err
		}
		if err := created.Chmod(0o600); err != nil { // MariaDB ignores a file that everybody may write
			return "", err
		}
		file, _ = memoryFiles.LoadOrStore(content, created)
	}
	return fmt.Sprintf("/proc/%d/fd/%d", os.Getpid(), file.(*os.File).Fd()), nil
}
