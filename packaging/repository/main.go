// Repository builds a signed apt repository of Debian packages, which any web server can serve. make repository runs it.
//
//	go run ./packaging/repository [--key KEY] [--url URL] OUTPUT PACKAGE.deb...
//
// apt-ftparchive writes the indexes, and gpg signs them. The binaries are static, so all suites list the same files.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// timeout includes the time that a user needs to type the passphrase of the key.
const timeout = 15 * time.Minute

func main() {
	var r request
	flag.StringVar(&r.key, "key", "", "sign with this key of your gpg keyring, instead of a key that is created once")
	flag.StringVar(&r.url, "url", "", "the address at which the machines will find the repository")
	flag.Parse()
	if err := run(r, flag.Args(), os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "holdfast:", err)
		os.Exit(1)
	}
}

func run(r request, args []string, out io.Writer) error {
	if len(args) < 2 {
		return errors.New("name the directory of the repository, and the packages")
	}
	r.directory, r.packages = args[0], args[1:]
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return r.build(ctx, out)
}
