# shellcheck shell=bash
# Functions of the demonstration and of a campaign, which run in the top directory of the checkout.

lab=build/bin/labctl

# say prints a heading.
say() { printf '\n\033[1m%s\033[0m\n' "$*"; }

# begin_progress sends all further output through show-progress. The caller must call end_progress before it exits.
begin_progress() {
  exec > >(tests/demo/show-progress) 2>&1
  progress=$!
}

# end_progress waits until all output is printed.
end_progress() {
  exec >&- 2>&-
  wait "$progress" || true
}

# create_account creates the database chaos and its user, with a random password for this lab.
create_account() {
  CHAOS_PASSWORD=$(od -An -N12 -tx1 /dev/urandom | tr -d ' \n')
  export CHAOS_PASSWORD
  $lab exec db1 -- mariadb <<END
CREATE DATABASE IF NOT EXISTS chaos;
CREATE OR REPLACE USER chaos@'%' IDENTIFIED BY '$CHAOS_PASSWORD';
GRANT ALL ON chaos.* TO chaos@'%';
END
}

# chaos_run is the command "chaos run" in the network of the lab.
# shellcheck disable=SC2034 # for the scripts that include this file
chaos_run=("$lab" client -- build/bin/chaos run --address 192.168.205.70
  --node db1=192.168.205.71 --node db2=192.168.205.72 --node db3=192.168.205.73)
