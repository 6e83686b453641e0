# holdfast-cluster restart: restarts the servers of one node after another, so that they read
# changed option files. Sourced by holdfast-cluster.
# shellcheck shell=bash

restart() {
  if [ "$dry_run" = no ]; then require_member; fi
  # rolling_change puts the node into standby and ends the standby. This restarts the server.
  rolling_change restart restart_needed true
  [ "$dry_run" = yes ] || say "the server of $node has read its option files"
}

restart_needed() { [ "$dry_run" = yes ] || options_changed; }

option_directory=/etc/mysql

# server_start_time prints when the last start of the server began; nothing if it was never started.
server_start_time() { systemctl show --property=ExecMainStartTimestamp --value mariadb.service; }

# options_changed: whether an option file has changed since the server was started. The server reads the
# files when its start begins, which can take long. `prepare` preserves the time of its own file if the
# server does not need to read it again.
options_changed() {
  local started
  started=$(server_start_time 2>/dev/null) || return 1
  [ -n "$started" ] && [ -n "$(find "$option_directory" -type f -name '*.cnf' -newerct "$started" \
    ! '(' -path "${option_file:-}" ! -newermt "$started" ')' 2>/dev/null)" ]
}
