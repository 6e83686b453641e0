package server

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sys/unix"

	"holdfast/internal/program"
)

// SessionSetup is the statement after which a session does not depend on the global variables of the
// server. Command passes it to the client. It must mean the same in every sql_mode.
const SessionSetup = "SET NAMES utf8mb4, SESSION sql_mode = 'NO_ENGINE_SUBSTITUTION', time_zone = '+00:00', lc_messages = 'en_US'," +
	" autocommit = 1, completion_type = 'NO_CHAIN', tx_isolation = 'REPEATABLE-READ', tx_read_only = 0, system_versioning_asof = DEFAULT," +
	" sql_select_limit = 18446744073709551615, max_join_size = 18446744073709551615, sql_big_selects = 1, sql_safe_updates = 0," +
	" sql_auto_is_null = 0, sql_quote_show_create = 1, sql_if_exists = 0, foreign_key_checks = 1, unique_checks = 1," +
	" max_statement_time = 0, max_session_mem_used = 9223372036854775807, group_concat_max_len = 1048576, lock_wait_timeout = 86400," +
	" wait_timeout = 604800, net_read_timeout = 86400, net_write_timeout = 86400," +
	" idle_transaction_timeout = 0, idle_readonly_transaction_timeout = 0, idle_write_transaction_timeout = 0," +
	" wsrep_sync_wait = 0, wsrep_OSU_method = 'TOI'"

// Command returns the command line of the client. Without --binary-mode, the client would execute
// commands in its input, and \! runs a program as root.
func (c Client) Command(args ...string) []string {
	fixed := []string{"--binary-mode", "--default-character-set=utf8mb4", "--init-command=" + SessionSetup}
	return c.CommandOf("mariadb", append(fixed, args...)...)
}

// CommandOf returns the command line of a program that connects to the server, such as mariadb-dump. The
// program gets the login from the option files, and none of their other options.
func (c Client) CommandOf(name string, args ...string) []string {
	return slices.Concat([]string{name}, c.loginOptions(), args)
}

// loginOptions returns Options, with the option files replaced by one that has only their login. If the
// files cannot be read, it returns Options, so that the program reports the cause.
func (c Client) loginOptions() []string {
	if slices.Contains(c.Options, "--no-defaults") {
		return c.Options
	}
	others := c.Options
	for len(others) > 0 && strings.HasPrefix(others[0], "--defaults-") {
		others = others[1:]
	}
	ctx, cancel := context.WithTimeout(context.Background(), queryTime)
	defer cancel()
	groups := []string{"mysql", "mariadb-client", "client", "client-server", "client-mariadb"} // those of the command mariadb
	printed, err := c.Run(ctx, program.Program{Command: slices.Concat([]string{"my_print_defaults"}, c.Options[:len(c.Options)-len(others)], groups)})
	if err != nil {
		return c.Options
	}
	path, err := memoryFile(loginFile(printed))
	if err != nil {
		return c.Options
	}
	return append([]string{"--defaults-file=" + path}, others...)
}

// loginFile returns an option file with the login in the output of my_print_defaults.
func loginFile(printed string) string {
	file := "[client]\n"
	for line := range strings.Lines(printed) {
		name, value, hasValue := strings.Cut(strings.TrimSuffix(line, "\n"), "=")
		name = strings.TrimPrefix(strings.ReplaceAll(name, "_", "-"), "--loose")
		name = strings.ToLower(strings.TrimLeft(name, "-"))
		for _, option := range []string{"user", "password", "socket"} {
			if hasValue && len(name) >= len("pas") && strings.HasPrefix(option, name) { // the client accepts abbreviations
				file += option + "=" + quoteOption(value) + "\n"
			}
		}
	}
	return file
}

// quoteOption returns a value for an option file.
func quoteOption(value string) string {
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
