version: "2"
linters:
  default: none
  enable:
    - errcheck
    - errorlint
    - exhaustive
    - gochecknoglobals
    - gochecknoinits
    - godot
    - govet
    - ineffassign
    - misspell
    - nilerr
    - revive
    - staticcheck
    - unparam
    - unused
    - depguard
    - forbidigo
  settings:
    errcheck:
      # Printing to a terminal or a report that is gone has no remedy.
      exclude-functions: [fmt.Fprint, fmt.Fprintf, fmt.Fprintln]
    exhaustive:
      default-signifies-exhaustive: true
    depguard:
      rules:
        exec-in-one-place:
          list-mode: lax
          files:
            - "$all"
            - "!**/internal/base/program/*.go"
            - "!**/backup/scratch/scratch.go" # keeps the result of Runner.Prepare
            - "!**/chaos/**"
            - "!**/tests/**"
            - "!**/*test/*.go"
            - "!$test"
          deny:
            - pkg: os/exec
              desc: programs are started only through internal/base/program
        agents-stay-light:
          files:
            - "**/agents/**/*.go"
          deny:
            - pkg: net/http
              desc: package initialisation is paid at every monitor
    forbidigo:
      forbid:
        - pattern: ^netlink\.(AddrList|LinkList|RouteList.*|NeighList)$
          msg: a dump may be interrupted; use the retrying ones in netlink_linux.go
        - pattern: ^(syscall|unix)\.Flock$
          msg: use internal/base/flock
  exclusions:
    presets: [std-error-handling]
    rules:
      # Tables of a test, and helpers whose callers happen to agree.
      - path: _test\.go
        linters: [gochecknoglobals, unparam, forbidigo]
      - path: netlink_linux\.go|internal/base/flock/|tests/lab/
        linters: [forbidigo]
formatters:
  enable:
    - gofmt
