package host

import (
	"errors"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"

	"holdfast/cluster/config"
	"holdfast/internal/base/settings"
)

// ReadSettings reads and checks the settings file. An error is a [config.Error].
func (m Machine) ReadSettings(path string) (config.Settings, error) {
	file, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return config.Settings{}, config.Errorf("%s does not exist; copy the example from /usr/share/doc/holdfast-cluster/examples/cluster.conf and edit it, or run: holdfast-cluster init", path)
	}
	if err != nil {
		return config.Settings{}, config.Errorf("%s cannot be read; run as root", path)
	}
	defer file.Close()
	text, err := settings.Read(file)
	if err != nil {
		return config.Settings{}, config.Errorf("%w; give the path of the settings file", err)
	}
	s, err := config.Parse(path, text, m.Node)
	if err != nil {
		return s, err
	}
	if key, mode := s.SettingWithSecret(), m.Stat(path).Mode.Perm(); key != "" && mode&0o077 != 0 {
		return s, config.Errorf("%s contains a secret (%s), but other users can access the file (mode %o); run: chmod 0600 %[1]s", path, key, mode)
	}
	if s.PasswordFile == "" {
		return s, nil
	}
	password := m.Stat(s.PasswordFile)
	if !password.Exists || !password.Mode.IsRegular() || unix.Access(s.PasswordFile, unix.R_OK) != nil {
		return s, config.Errorf("%s does not exist or is not readable; correct the path, or run as root", s.DescribePasswordFile())
	}
	if mode := password.Mode.Perm(); mode&0o077 != 0 {
		return s, config.Errorf("other users can access the file HACLUSTER_PASSWORD_FILE=%s (mode %o); run: chmod 0600 %[1]s", s.PasswordFile, mode)
	}
	return s, nil
}
