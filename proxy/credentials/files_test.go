package credentials

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func write(t *testing.T, path, content string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}

func writeAccount(t *testing.T, path, user, password string) {
	t.Helper()
	write(t, path, fmt.Sprintf("[client]\nuser=%s\npassword=%s\n", user, password))
}

// enterDirectory changes to a new directory that has ca.pem.
func enterDirectory(t *testing.T) {
	t.Helper()
	t.Chdir(t.TempDir())
	key, template := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)), &x509.Certificate{}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	write(t, "ca.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate})))
}

// follow loads and follows the files, and returns a function that takes the new lines of the log. It needs a bubble of synctest.
func follow(t *testing.T, accounts ...string) (*Files, func() string) {
	t.Helper()
	files, err := Load("ca.pem", accounts)
	if err != nil {
		t.Fatal(err)
	}
	var log bytes.Buffer
	go files.Follow(t.Context(), slog.New(slog.NewTextHandler(&log, nil)))
	synctest.Wait()
	return files, func() string {
		defer log.Reset()
		return log.String()
	}
}

func expect(t *testing.T, files *Files, hasProblems bool, passwords ...string) {
	t.Helper()
	if got := files.Passwords("app"); !slices.Equal(got, passwords) || files.HasProblems() != hasProblems {
		t.Errorf("got the passwords %q and the problems %v, expected %q and %v", got, files.HasProblems(), passwords, hasProblems)
	}
}

func TestAUserHasSeveralPasswords(t *testing.T) {
	enterDirectory(t)
	writeAccount(t, "old", "app", "b")
	writeAccount(t, "other", "App", "c")
	writeAccount(t, "new", "app", "a")
	synctest.Test(t, func(t *testing.T) {
		files, _ := follow(t, "old", "other", "new", "old")
		expect(t, files, false, "b", "a")
		if got := files.Passwords("nobody"); got != nil {
			t.Errorf("an unknown user has the passwords %q", got)
		}
		writeAccount(t, "old", "app", "a")
		synctest.Sleep(time.Second)
		expect(t, files, false, "a")
	})
}

func TestABadFileDoesNotStopTheOthers(t *testing.T) {
	for name, spoil := range map[string]func() error{
		"missing":     func() error { return nil },
		"empty":       func() error { return os.WriteFile("bad", nil, 0o600) },
		"no password": func() error { return os.WriteFile("bad", []byte("[client]\nuser=app"), 0o600) },
		"directory":   func() error { return os.Mkdir("bad", 0o700) },
	} {
		t.Run(name, func(t *testing.T) {
			enterDirectory(t)
			writeAccount(t, "good", "app", "b")
			if err := spoil(); err != nil {
				t.Fatal(err)
			}
			if files, err := Load("ca.pem", []string{"bad", "good"}); err != nil || !files.HasProblems() {
				t.Fatalf("Load reports no problem, or fails: %v", err)
			}
			synctest.Test(t, func(t *testing.T) {
				files, takeLog := follow(t, "bad", "good")
				if log := takeLog(); !strings.Contains(log, "is left out") || !strings.Contains(log, " bad:") {
					t.Errorf("the log does not name the file at once: %q", log)
				}
				synctest.Sleep(3 * time.Second)
				expect(t, files, true, "b")
				if log := takeLog(); log != "" {
					t.Errorf("the log repeats the problem: %s", log)
				}
				os.Remove("bad")
				writeAccount(t, "bad", "app", "a")
				synctest.Sleep(time.Second)
				expect(t, files, false, "a", "b")

				write(t, "bad", "[client")
				synctest.Sleep(time.Second)
				expect(t, files, true, "a", "b")
				if log := takeLog(); !strings.Contains(log, "stays in use") {
					t.Errorf("the log does not say that the earlier password stays: %q", log)
				}
			})
		})
	}
}

func TestABadPipeStaysAProblem(t *testing.T) {
	enterDirectory(t)
	writeAccount(t, "good", "app", "a")
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	w.Close()
	synctest.Test(t, func(t *testing.T) {
		files, _ := follow(t, fmt.Sprint("/dev/fd/", r.Fd()), "good")
		synctest.Sleep(2 * time.Second)
		expect(t, files, true, "a")
	})
}

func TestLoadNeedsOneUsableAccount(t *testing.T) {
	enterDirectory(t)
	write(t, "empty", "")
	_, err := Load("ca.pem", []string{"missing", "empty"})
	if err == nil || !strings.Contains(err.Error(), "open missing") || !strings.Contains(err.Error(), "--account empty") {
		t.Errorf("the error does not name both files: %v", err)
	}
}
