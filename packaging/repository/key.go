package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"holdfast/internal/base/program"
)

// signingKey is a secret key in a keyring of gpg.
type signingKey struct {
	home        string // of gpg; "": that of the user
	fingerprint string
}

// gpg returns a run of gpg with the keyring of the key.
func (k signingKey) gpg(args ...string) program.Program {
	if k.home != "" {
		args = append([]string{"--homedir", k.home}, args...)
	}
	return program.Tool("gpg", append([]string{"--batch", "--armor"}, args...)...)
}

// fingerprints returns those of the primary keys in a listing of gpg --with-colons.
func fingerprints(listing string) []string {
	var found []string
	for _, m := range regexp.MustCompile(`(?m)^(?:sec|pub):.*\nfpr:+(\w+):`).FindAllStringSubmatch(listing, -1) {
		found = append(found, m[1])
	}
	return found
}

// findKey returns the key with a name from the keyring of the user.
func findKey(ctx context.Context, name string) (signingKey, error) {
	listing, err := signingKey{}.gpg("--with-colons", "--list-secret-keys", "--", name).Run(ctx)
	if err != nil {
		return signingKey{}, fmt.Errorf("SIGNING_KEY=%s is no secret key of this user; choose one from gpg --list-secret-keys (%w)",
			name, err)
	}
	found := fingerprints(listing)
	if len(found) != 1 {
		return signingKey{}, fmt.Errorf("SIGNING_KEY=%s matches %d keys; set it to one of %s", name, len(found), strings.Join(found, ", "))
	}
	return signingKey{fingerprint: found[0]}, nil
}

// ownKeyring returns the directory of the default key. It is outside of the checkout, so git, make clean and the web server
// do not reach it.
func ownKeyring() (string, error) {
	data := os.Getenv("XDG_DATA_HOME")
	if !filepath.IsAbs(data) {
		home, err := os.UserHomeDir()
		if err != nil {
			return "", fmt.Errorf("there is no directory for the signing key, because %w; set HOME or SIGNING_KEY", err)
		}
		data = filepath.Join(home, ".local/share")
	}
	return filepath.Join(data, "holdfast/signing-key"), nil
}

// ensureKey returns the key in a keyring of its own, and creates it if there is none. The key does not expire, because every
// machine would need a new copy.
func ensureKey(ctx context.Context, home string, out io.Writer) (signingKey, error) {
	key := signingKey{home: home}
	if err := os.MkdirAll(home, 0o700); err != nil {
		return key, fmt.Errorf("create the directory of the signing key: %w", err)
	}
	// The home directory can be inside of a checkout, whose untracked files go into the source package.
	if err := os.WriteFile(filepath.Join(home, ".gitignore"), []byte("*\n"), 0o600); err != nil {
		return key, fmt.Errorf("hide the signing key from git: %w", err)
	}
	list := key.gpg("--with-colons", "--list-secret-keys")
	listing, err := list.Run(ctx)
	if err == nil && listing == "" {
		if _, err = key.gpg("--passphrase", "", "--quick-generate-key",
			"Holdfast repository", "ed25519", "sign", "never").Run(ctx); err == nil {
			fmt.Fprintf(out, "Created a signing key without a passphrase in %s.\n", home)
			fmt.Fprintln(out, "Back this directory up, and keep it secret: whoever has it can make packages that your nodes trust.")
			listing, err = list.Run(ctx)
		}
	}
	if err != nil {
		return key, fmt.Errorf("prepare the signing key in %s: %w", home, err)
	}
	found := fingerprints(listing)
	if len(found) != 1 {
		return key, fmt.Errorf("%s has %d keys; set GNUPGHOME to this directory, and SIGNING_KEY to one of them", home, len(found))
	}
	key.fingerprint = found[0]
	return key, nil
}

// stopAgent ends the agent that gpg has started for a keyring. It would otherwise run until the next boot.
func stopAgent(ctx context.Context, home string) {
	_, _ = program.Tool("gpgconf", "--homedir", home, "--kill", "gpg-agent").Run(context.WithoutCancel(ctx)) // an idle agent does no harm
}

// requireSame returns an error if a public key file has another key. Machines that use the repository would reject it.
func (k signingKey) requireSame(ctx context.Context, file string) error {
	listing, err := k.gpg("--with-colons", "--show-keys", file).Run(ctx)
	if err != nil {
		return fmt.Errorf("read the key of the last build: %w; to start again, delete %s", err, filepath.Dir(file))
	}
	if old := strings.Join(fingerprints(listing), ", "); old != k.fingerprint {
		return fmt.Errorf("%s was signed with the key %s, so its machines would reject the key %s; use the user and the SIGNING_KEY "+
			"of the last build, or delete that directory and give every machine the new .sources file",
			filepath.Dir(file), old, k.fingerprint)
	}
	return nil
}
