package main

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
)

// sourceURL returns the address of the repository for apt. Without one from the user, it is the absolute directory itself.
func sourceURL(given, directory string) (string, error) {
	if given = strings.TrimSpace(given); given == "" {
		return (&url.URL{Scheme: "file", Path: directory}).String(), nil
	}
	u, err := url.Parse(given)
	if err != nil || !slices.Contains([]string{"http", "https", "file"}, u.Scheme) || (u.Scheme == "file") != (u.Host == "") ||
		u.Opaque != "" || u.RawQuery != "" || u.Fragment != "" {
		return "", errors.New("REPOSITORY_URL is not the address of a directory; write it like https://apt.example.com/holdfast")
	}
	if u.User != nil {
		return "", errors.New("REPOSITORY_URL has a login, which the repository would publish; " +
			"put it into /etc/apt/auth.conf on the machines")
	}
	return u.String(), nil
}

// sourcesFile returns a package source in the format deb822 of sources.list(5). It contains the public key, so that a machine
// needs only one file, and trusts the key only for this source.
func sourcesFile(address, suite, publicKey string) string {
	var text strings.Builder
	fmt.Fprintf(&text, "Types: deb\nURIs: %s\nSuites: %s\nComponents: %s\nSigned-By:\n", address, suite, component)
	for line := range strings.Lines(publicKey) {
		if line == "\n" { // an empty line would end the stanza
			line = ".\n"
		}
		text.WriteString(" " + line)
	}
	return text.String()
}
