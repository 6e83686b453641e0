package node

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"syscall"
)

var ( //nolint:gochecknoglobals // constants
	// secretVariable matches a variable of restic that has a secret: by its name, or as the password in an address.
	secretVariable = regexp.MustCompile(`^\w*(PASSWORD|_PASS|SECRET|_KEY|_TOKEN|_SAS)=.|^[^=]*=.*://[^/@]*:[^/@]+@`)
	// secretFileVariable matches a variable of restic that names a file with a secret.
	secretFileVariable = regexp.MustCompile(`^(RESTIC_PASSWORD_FILE|RESTIC_TLS_CLIENT_CERT|GOOGLE_APPLICATION_CREDENTIALS|AWS_SHARED_CREDENTIALS_FILE|RCLONE_CONFIG)=`)
)

// checkSecrets returns an error if other users can read a secret of the store. path is the settings file.
func (s Settings) checkSecrets(path string) error {
	for _, variable := range s.environment {
		name, value, _ := strings.Cut(variable, "=")
		file := path
		if secretFileVariable.MatchString(variable) {
			file = value
		} else if !secretVariable.MatchString(variable) {
			continue
		}
		if isReadableByOthers(file) {
			return fmt.Errorf("other users can read %s, which has the secret of %s; run: chown root: %[1]s; chmod 600 %[1]s", file, name)
		}
	}
	return nil
}

// isReadableByOthers reports whether a file belongs to another user than root and that of this program, or whether its
// mode lets such a user read it. restic reports a missing file.
func isReadableByOthers(path string) bool {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() {
		return false
	}
	owner, _ := info.Sys().(*syscall.Stat_t) // always, on Linux
	return info.Mode()&0o004 != 0 || info.Mode()&0o040 != 0 && owner.Gid != 0 || owner.Uid != 0 && int(owner.Uid) != os.Geteuid()
}
