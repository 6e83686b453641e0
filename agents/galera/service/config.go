package service

import (
	"context"
	"fmt"
	"hash/fnv"
	"io"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strings"

	"holdfast/agents/galera/files"
	"holdfast/agents/galera/serverlog"
	"holdfast/internal/base/stall"
	"holdfast/internal/system/mariadb"
	"holdfast/internal/system/mariadb/options"
)

// CachedConfig returns the result of [mariadb.ReadCachedConfig]; false if there is none.
func (s *Service) CachedConfig() (mariadb.Config, bool) {
	c, err := mariadb.ReadCachedConfig()
	return c, err == nil
}

// Config returns the server's configuration. It uses the cached one if nothing has changed, or
// while a server runs with it: a running server keeps the configuration of its start. Otherwise it
// runs the server's program with runHelper, which kills a helper run of an earlier action.
func (s *Service) Config(ctx context.Context, o Options) (mariadb.Config, error) {
	u, err := s.readUnit(ctx)
	if err != nil {
		return mariadb.Config{}, err
	}
	text, _ := os.ReadFile(mariadb.ConfigCache) // if it is missing, the configuration is read again
	c, err := mariadb.ParseConfig(string(text))
	if err != nil || !u.isConfigCurrent(o, string(text)) && !u.state.listensOn(ctx, c.Socket) {
		if text, err = s.resolveConfig(ctx, u, o); err != nil {
			return mariadb.Config{}, err
		}
		if err := files.WriteRunFile(mariadb.ConfigCache, text); err != nil {
			return mariadb.Config{}, fmt.Errorf("cache the server's configuration: %w", err)
		}
		if c, err = mariadb.ParseConfig(string(text)); err != nil {
			return mariadb.Config{}, err
		}
	}
	if c.MissingMount, err = readMissingMount(ctx, c, "/etc/fstab"); err != nil {
		return mariadb.Config{}, err
	}
	c.OtherData, err = resolveOtherData(ctx, c)
	return c, err
}

// NextConfig returns the configuration that the server would start with, without MissingMount. It leaves the cache to a
// server that runs.
func (s *Service) NextConfig(ctx context.Context, o Options) (mariadb.Config, error) {
	u, err := s.readUnit(ctx)
	if err != nil {
		return mariadb.Config{}, err
	}
	text, _ := os.ReadFile(mariadb.ConfigCache) // if it is missing, it is not current
	if !u.isConfigCurrent(o, string(text)) {
		if text, err = s.resolveConfig(ctx, u, o); err != nil {
			return mariadb.Config{}, err
		}
	}
	return mariadb.ParseConfig(string(text))
}

// resolveOtherData returns those of OtherData that are also outside of Datadir if links are followed.
func resolveOtherData(ctx context.Context, c mariadb.Config) ([]string, error) {
	return stall.Get(ctx, c.Datadir, func() ([]string, error) {
		datadir, err := filepath.EvalSymlinks(c.Datadir)
		if err != nil {
			return c.OtherData, nil //nolint:nilerr // datadir may not exist yet
		}
		return slices.DeleteFunc(slices.Clone(c.OtherData), func(directory string) bool {
			path, err := filepath.EvalSymlinks(directory)
			return err == nil && strings.HasPrefix(path+"/", datadir+"/")
		}), nil
	})
}

// isConfigCurrent reports whether text, the cached configuration, is still valid: no file, option
// or program that it depends on has changed.
func (u unit) isConfigCurrent(o Options, text string) bool {
	values := options.ParseTable(text)
	return values["fingerprint"] == u.fingerprint(o, strings.Fields(values["option_files"]))
}

// resolveConfig runs the server's program to print the configuration, and returns the content for mariadb.ConfigCache.
func (s *Service) resolveConfig(ctx context.Context, u unit, o Options) ([]byte, error) {
	command := append(o.command(), "--wsrep-cluster-address="+placeholderAddress, "--verbose", "--help")
	output, log, err := s.runHelper(ctx, o, newMarkedProgram("Read the configuration of the Galera node's server", command))
	if cause := serverlog.FirstError(log); err != nil && cause != "" {
		return nil, fmt.Errorf("the server cannot read its configuration: %s", cause)
	}
	if err != nil {
		return nil, fmt.Errorf("read the server's configuration: %w", err)
	}
	optionFiles, table, err := options.SplitHelp(output)
	if err != nil {
		return nil, fmt.Errorf("read the server's configuration: %w", err)
	}
	if o.Config != "" && !slices.Equal(optionFiles, []string{o.Config}) {
		return nil, fmt.Errorf("mariadb.service overrides config=%s; pass --defaults-file=%s to the server there",
			o.Config, o.Config)
	}
	var text strings.Builder
	fmt.Fprintf(&text, "fingerprint %s\noption-files %s\nunit-user %s\nunit-group %s\n", u.fingerprint(o, optionFiles), strings.Join(optionFiles, " "), u.user, u.group)
	for line := range strings.Lines(table) {
		if name, _, _ := strings.Cut(line, " "); slices.Contains(mariadb.ConfigVariables(), name) {
			text.WriteString(line)
		}
	}
	return []byte(text.String()), nil
}

// fingerprint returns a hash of everything that the server's configuration depends on. optionFiles
// are the option files that the server reads, without included ones.
func (u unit) fingerprint(o Options, optionFiles []string) string {
	h := fnv.New64a()
	environment := slices.DeleteFunc(slices.Clone(u.environment), func(s string) bool { return s == defaultsFileOption(o) }) // the drop-in's
	// Another version of the agent may read other variables.
	fmt.Fprintln(h, mariadb.ConfigVariables())
	fmt.Fprintln(h, o.Binary, o.Config, o.Args, u.serverArguments(), u.user, u.group, environment)
	if info, err := os.Stat(o.Binary); err == nil {
		fmt.Fprintln(h, info.ModTime(), info.Size()) // a new version may have other defaults
	}
	for _, f := range u.environmentFiles {
		if f.Path != startOptionsFile {
			hashOptions(h, f.Path, 0)
		}
	}
	for _, path := range optionFiles {
		if rest, home := strings.CutPrefix(path, "~"); home {
			account, err := user.Lookup(u.user)
			if err != nil {
				continue
			}
			path = account.HomeDir + rest
		}
		hashOptions(h, path, 0)
	}
	return fmt.Sprintf("%x", h.Sum64())
}

// maxIncludes is how deep option files may include each other (mysys/my_default.c).
const maxIncludes = 10

// hashOptions adds an option file, and the files that it includes, to the hash h. It skips files
// that it cannot read. depth is the number of includes that led to the file.
func hashOptions(h io.Writer, path string, depth int) {
	text, err := os.ReadFile(path)
	if err != nil || depth > maxIncludes {
		return
	}
	fmt.Fprintf(h, "%s\n%s\n", path, text)
	for _, pattern := range options.Includes(string(text)) {
		included, _ := filepath.Glob(pattern)
		for _, file := range included {
			hashOptions(h, file, depth+1)
		}
	}
}
