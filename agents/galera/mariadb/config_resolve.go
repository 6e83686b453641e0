package mariadb

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strings"
)

// configFile caches the server's configuration, so that monitors and the arbitrator do not run the
// server's program.
const configFile = runDir + "/galera-config"

// Keys of configFile in addition to the server's variables.
const (
	keyFingerprint = "fingerprint"
	keyOptionFiles = "option-files"
	keyUser        = "unit-user"
	keyGroup       = "unit-group"
)

// ReadCachedConfig returns the configuration that [Service.Config] last saved, without MissingMount.
// The option files may have changed since.
func ReadCachedConfig() (Config, error) {
	text, err := os.ReadFile(configFile)
	if err != nil {
		return Config{}, fmt.Errorf("read the cached configuration of the server: %w", err)
	}
	return parseConfig(string(text))
}

// CachedConfig returns the result of [ReadCachedConfig]; false if there is none.
func (s *Service) CachedConfig() (Config, bool) {
	c, err := ReadCachedConfig()
	return c, err == nil
}

// Config returns the server's configuration. It uses the cached one if nothing has changed, or
// while a server runs with it: a running server keeps the configuration of its start. Otherwise it
// runs the server's program with runHelper, which kills a helper run of an earlier action.
func (s *Service) Config(ctx context.Context, options Options) (Config, error) {
	u, err := s.readUnit(ctx)
	if err != nil {
		return Config{}, err
	}
	text, _ := os.ReadFile(configFile) // if it is missing, the configuration is read again
	c, err := parseConfig(string(text))
	if err != nil || !u.isConfigCurrent(options, string(text)) && !u.state.listensOn(ctx, c.Socket) {
		if text, err = s.resolveConfig(ctx, u, options); err != nil {
			return Config{}, err
		}
		if c, err = parseConfig(string(text)); err != nil {
			return Config{}, err
		}
	}
	if c.MissingMount, err = c.readMissingMount(ctx, "/etc/fstab"); err != nil {
		return Config{}, err
	}
	c.OtherData, err = c.resolveOtherData(ctx)
	return c, err
}

// resolveOtherData returns those of OtherData that are also outside of Datadir if links are followed.
func (c Config) resolveOtherData(ctx context.Context) ([]string, error) {
	return runWithContext(ctx, c.Datadir, func() ([]string, error) {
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
func (u unit) isConfigCurrent(options Options, text string) bool {
	values := parseTable(text)
	return values[keyFingerprint] == u.fingerprint(options, strings.Fields(values[keyOptionFiles]))
}

// resolveConfig runs the server's program to print the configuration, writes it to configFile, and
// returns the new content of that file.
func (s *Service) resolveConfig(ctx context.Context, u unit, options Options) ([]byte, error) {
	command := append(options.command(), "--wsrep-cluster-address="+placeholderAddress, "--verbose", "--help")
	output, log, err := s.runHelper(ctx, options, helperProgram{description: "Read the configuration of the Galera node's server", command: command})
	if cause := FirstError(log); err != nil && cause != "" {
		return nil, fmt.Errorf("the server cannot read its configuration: %s", cause)
	}
	if err != nil {
		return nil, fmt.Errorf("read the server's configuration: %w", err)
	}
	files, table, err := splitHelpOutput(output)
	if err != nil {
		return nil, err
	}
	if options.Config != "" && !slices.Equal(files, []string{options.Config}) {
		return nil, fmt.Errorf("mariadb.service overrides config=%s; pass --defaults-file=%s to the server there",
			options.Config, options.Config)
	}
	var text strings.Builder
	for _, line := range [][2]string{
		{keyFingerprint, u.fingerprint(options, files)}, {keyOptionFiles, strings.Join(files, " ")}, {keyUser, u.user}, {keyGroup, u.group},
	} {
		fmt.Fprintf(&text, "%s %s\n", line[0], line[1])
	}
	for line := range strings.Lines(table) {
		if name, _, _ := strings.Cut(line, " "); slices.Contains(configVariables(), name) {
			text.WriteString(line)
		}
	}
	if err := writeRunFile(configFile, []byte(text.String())); err != nil {
		return nil, fmt.Errorf("cache the server's configuration: %w", err)
	}
	return []byte(text.String()), nil
}

// splitHelpOutput returns the names of the option files and the table of variables from the output
// of mariadbd --verbose --help.
func splitHelpOutput(output string) (files []string, table string, err error) {
	const before = "Default options are read from the following files in the given order:\n"
	_, rest, ok := strings.Cut(output, before)
	list, _, _ := strings.Cut(rest, "\n")
	_, table, both := strings.Cut(rest, "\n---")
	if !ok || !both {
		return nil, "", errors.New("read the server's configuration: mariadbd --verbose --help printed no table of variables")
	}
	return strings.Fields(list), table, nil
}

// fingerprint returns a hash of everything that the server's configuration depends on. optionFiles
// are the option files that the server reads, without included ones.
func (u unit) fingerprint(options Options, optionFiles []string) string {
	h := fnv.New64a()
	environment := slices.DeleteFunc(slices.Clone(u.environment), func(s string) bool { return s == defaultsFileOption(options) }) // the drop-in's
	// Another version of the agent may read other variables.
	fmt.Fprintln(h, configVariables())
	fmt.Fprintln(h, options.Binary, options.Config, options.Args, u.serverArguments(), u.user, u.group, environment)
	if info, err := os.Stat(options.Binary); err == nil {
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
	for line := range strings.Lines(string(text)) {
		fields := strings.Fields(line)
		if len(fields) != 2 {
			continue
		}
		switch fields[0] {
		case "!include":
			hashOptions(h, fields[1], depth+1)
		case "!includedir":
			files, _ := filepath.Glob(filepath.Join(fields[1], "*.cnf"))
			for _, file := range files {
				hashOptions(h, file, depth+1)
			}
		}
	}
}

// readMissingMount returns the value of MissingMount. The file fstab is /etc/fstab.
func (c Config) readMissingMount(ctx context.Context, fstab string) (string, error) {
	points, err := os.ReadFile(fstab)
	if errors.Is(err, os.ErrNotExist) {
		return "", nil
	}
	mountinfo, err2 := os.ReadFile("/proc/self/mountinfo")
	if err := errors.Join(err, err2); err != nil {
		return "", fmt.Errorf("read the list of mounts: %w", err)
	}
	directories := []string{c.Datadir}
	if c.BinaryLog != "" {
		directories = append(directories, filepath.Dir(c.BinaryLog))
	}
	for _, directory := range directories {
		path, err := runWithContext(ctx, directory, func() (string, error) { return filepath.EvalSymlinks(directory) })
		if errors.Is(err, os.ErrNotExist) { // it may exist only on the missing mount
			path, err = directory, nil
		}
		if point := missingMount(path, string(points), string(mountinfo)); point != "" || err != nil {
			return point, err
		}
	}
	return "", nil
}
