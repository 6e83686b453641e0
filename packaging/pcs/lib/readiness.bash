# The part of `check` that finds problems of a running cluster that pcs status does not show.
# Sourced by holdfast-cluster.
# shellcheck shell=bash

# active UNIT: whether the unit is active.
active() { systemctl is-active --quiet "$1" 2>/dev/null; }

# check_readiness checks what a failover or a recovery needs.
check_readiness() {
  check_clock
  check_updates
  check_automatic_upgrades
  check_release
  active pacemaker.service || return 0
  check_service
  check_votes
  ! options_changed ||
    report_problem server "the server's option files have changed since the server was started; run holdfast-cluster restart on every node"
  check_transfer_account
  check_fencing_enabled
}

check_clock() {
  if systemd-detect-virt --quiet --container; then
    report_unknown clock "the host of this container sets the clock"
    return 0
  fi
  case $(timedatectl show --property=NTPSynchronized --value 2>/dev/null) in
  yes) report_ok clock "the clock is synchronised" ;;
  no) report_problem clock "the clock is not synchronised, so you cannot compare the times in the logs of two nodes; install chrony, or check its time servers with: chronyc sources" ;;
  *) report_unknown clock "timedatectl does not answer" ;;
  esac
}

# simulate_upgrade prints what `upgrade` would install.
simulate_upgrade() { LC_ALL=C apt-get --simulate -o Debug::NoLocking=true --with-new-pkgs upgrade 2>/dev/null; }

# pending_updates prints a line of apt-get --simulate for each package that apt would upgrade.
pending_updates() { simulate_upgrade | grep '^Inst '; }

# security_updates prints the names of packages with a pending security update.
security_updates() { pending_updates | sed -nE 's/^Inst ([^ ]+) .*[( ]Debian-Security:.*/\1/p'; }

# apt changes this directory whenever it reads the package sources.
readonly package_lists=/var/lib/apt/lists/partial

check_updates() {
  local names install='run: apt-get upgrade'
  ! active pacemaker.service || install='run holdfast-cluster upgrade on every node'
  mapfile -t names < <(security_updates)
  if [ -z "$(find "$package_lists" -maxdepth 0 -mtime -7 2>/dev/null)" ]; then
    report_problem updates "apt has not read its package sources for a week, so new security updates are unknown; run: apt-get update"
  elif [ ${#names[@]} -gt 0 ]; then
    report_problem updates "security updates are not installed: ${names[*]:0:3}${names[3]:+ and $((${#names[@]} - 3)) more}; $install"
  elif old_libraries; then
    report_problem updates "the server, Pacemaker or Corosync still use the old version of an upgraded library; run holdfast-cluster upgrade on every node"
  else
    report_ok updates "all known security updates are installed"
  fi
}

# apt_setting NAME: prints the values of an apt setting, one per line.
apt_setting() { apt-config dump --no-empty --format='%v%n' "$1"; }

check_automatic_upgrades() {
  command -v unattended-upgrade >/dev/null 2>&1 || return 0
  apt_setting Unattended-Upgrade::Package-Blacklist | grep -qx 'mariadb-' ||
    report_problem updates "unattended-upgrades may stop the servers of all nodes at once; to restore /etc/apt/apt.conf.d/52holdfast, run: apt-get install --reinstall -o Dpkg::Options::=--force-confmiss holdfast-agents"
  ! apt_setting Unattended-Upgrade::Automatic-Reboot | grep -qixE 'true|yes|1|on' ||
    report_problem updates 'unattended-upgrades reboots all nodes at the same time of day; set Unattended-Upgrade::Automatic-Reboot "false"; in /etc/apt/apt.conf.d'
}

# server_answers ADDRESS PORT: whether a server sends its greeting. It is not enough that the
# connection is accepted, because the kernel also accepts it if the server hangs.
# shellcheck disable=SC2016 # the inner shell expands them
server_answers() { timeout 3 bash -c 'exec 3<>"/dev/tcp/$0/$1" && read -r -N 1 <&3' "$1" "$2" 2>/dev/null; }

# server_version NODE: prints the first two numbers of a server's version, such as 10.11. For this node,
# that is the installed server. It prints nothing if the server of another node does not answer, or has no
# account that can log in from this node: such a server sends an error instead of its greeting.
server_version() {
  if [ "$1" = "$node" ]; then
    as_server mariadbd --version
  else
    # The greeting of the server begins with its version.
    # shellcheck disable=SC2016 # the inner shell expands them
    timeout 3 bash -c 'exec 3<>"/dev/tcp/$0/$1" && head -c 40 <&3' "${node_address[$1]}" "$(server_port)" 2>/dev/null
  fi | tr -cd '[:print:]\n' | sed -nE 's/^(.*[^0-9.])?([0-9]+\.[0-9]+)\.[0-9]+-MariaDB.*/\2/p' || true
}

# The other nodes whose servers have the same version of MariaDB as this node, and those with another
# version. compare_versions sets them. It ignores servers that do not answer.
same_version=() other_version=()

compare_versions() {
  local name own version
  same_version=() other_version=()
  resolve_variables || true # for the port
  own=$(server_version "$node")
  [ -n "$own" ] || return 0 # not installed yet
  for name in "${nodes[@]}"; do
    if [ "$name" = "$node" ]; then continue; fi
    version=$(server_version "$name")
    case $version in
    '') ;;
    "$own") same_version+=("$name") ;;
    *) other_version+=("$name") ;;
    esac
  done
}

check_service() {
  local address resource
  check_floating_ip_serves vip "${setting[ADDRESS]}"
  for address in "${readers[@]}"; do
    resource=$(reader_resource "$address")
    if resource_exists "$resource"; then
      check_floating_ip_serves "$resource" "$address"
    else
      report_problem service "the setting READERS has the floating IP $address, but Pacemaker has no resource for it; run: holdfast-cluster setup"
    fi
  done
}

# server_port prints the port of the server, if resolve_variables has read it; else the default.
server_port() { if [ "${variable[port]:-0}" = 0 ]; then echo 3306; else echo "${variable[port]}"; fi; }

# check_floating_ip_serves RESOURCE ADDRESS
check_floating_ip_serves() {
  local port address=$2
  port=$(server_port)
  if ! is_started "$1"; then
    report_problem service "no node has the floating IP $address$(last_failure "$1"); see pcs status --full"
  elif server_answers "$address" "$port"; then
    report_ok service "a server answers on $address port $port"
  else
    report_problem service "no server answers on $address port $port; on the node with this address, check bind_address and port in the option files, and check for a firewall"
  fi
}

# galera_members prints the names of the members of the Galera cluster: servers and arbitrators.
galera_members() { run_sql 'SELECT node_name FROM mysql.wsrep_cluster_members' 2>/dev/null | tail -n +2; }

# check_votes: an arbitrator votes for a node whose server is down. If that vote is missing, the cluster
# works until it loses another node. If only one server runs, there is no arbitrator.
check_votes() {
  local members status name reason before=$problems
  active mariadb.service || return 0
  if ! members=$(galera_members); then
    report_unknown votes "the server did not return the members of the Galera cluster; to see the reason, run as root: mariadb -e 'SELECT * FROM mysql.wsrep_cluster_members'"
    return
  fi
  [ "$(grep -cv '^arbitrator-' <<<"$members")" -ge 2 ] || return 0
  status=$(cluster_status)
  for name in "${nodes[@]}"; do
    if ! node_is "$name" online "$status" || grep -qxF -e "$name" -e "arbitrator-$name" <<<"$members"; then continue; fi
    reason=$(crm_attribute --node "$name" --lifetime reboot --name galera-state --query --quiet 2>/dev/null) || reason=''
    [[ $reason == 'no vote in Galera: '* ]] ||
      reason="see journalctl -u holdfast-arbitrator on $name, and check for a firewall: Galera needs port 4567 between all nodes"
    report_problem votes "$name has no vote in Galera, so the service can stop when another node is lost: ${reason#no vote in Galera: }"
  done
  [ "$problems" -gt "$before" ] || report_ok votes "every online node has a vote in Galera"
}

# The privileges that mariabackup needs (see its documentation).
readonly transfer_privileges='RELOAD, PROCESS, LOCK TABLES, BINLOG MONITOR'

# missing_privileges GRANTS: prints those of transfer_privileges that are not in the output of SHOW
# GRANTS.
missing_privileges() {
  local privilege global
  global=$(sed -nE 's/^GRANT (.*) ON \*\.\* TO .*/, \1,/p' <<<"$1")
  [[ $global != *', ALL PRIVILEGES,'* ]] || return 0
  while IFS= read -r privilege; do
    [[ $global == *", $privilege,"* ]] || printf '%s\n' "$privilege"
  done <<<"${transfer_privileges//, /$'\n'}"
}

# show_grants USER PASSWORD: prints the privileges of the account. It logs in as mariabackup does:
# as the system user mysql, over the local socket.
show_grants() {
  MYSQL_PWD=$2 timeout 10 runuser --user mysql -- \
    mariadb --no-defaults --socket="${variable[socket]:-}" --user="$1" --skip-column-names --batch --execute='SHOW GRANTS' 2>&1
}

# check_transfer_account: a donor reads its data with this account. Without this check, a missing
# account is noticed only when a node needs a state transfer (SST).
check_transfer_account() {
  local auth user grants missing
  [ "${variable[wsrep_sst_method]:-}" = mariabackup ] && active mariadb.service || return 0
  if [ "$(id -u)" != 0 ]; then
    report_unknown transfer "only root can log in as the account for state transfers"
    return
  fi
  auth=$(effective_option wsrep_sst_auth)
  user=${auth%%:*}
  if ! grants=$(show_grants "$user" "${auth#*:}"); then
    report_problem transfer "this node cannot be the donor of a state transfer (SST), because the server refuses the account $user of wsrep_sst_auth: $grants; $(transfer_remedy "$user")"
    return
  fi
  missing=$(missing_privileges "$grants" | paste -sd , | sed 's/,/, /g')
  if [ -n "$missing" ]; then
    report_problem transfer "this node cannot be the donor of a state transfer (SST), because the account $user of wsrep_sst_auth lacks $missing; run: mariadb -e \"GRANT $missing ON *.* TO $user@localhost\""
  else
    report_ok transfer "this node can be the donor of a state transfer (SST): the account $user has all necessary privileges"
  fi
}

transfer_remedy() {
  if [ "$1" = mysql ]; then
    printf 'run: mariadb -e "CREATE OR REPLACE USER mysql@localhost IDENTIFIED VIA unix_socket; GRANT %s ON *.* TO mysql@localhost"\n' "$transfer_privileges"
  else
    printf 'create the account, or correct wsrep_sst_auth in %s\n' "$(file_with wsrep_sst_auth)"
  fi
}

# check_fencing_enabled checks that Pacemaker uses the fence devices. check_fence_devices has
# checked that they answer.
check_fencing_enabled() {
  local name before=$problems
  [ "${setting[FENCE_AGENT]}" != none ] || return 0
  [ "$(crm_attribute --type crm_config --name stonith-enabled --query --quiet --default true 2>/dev/null)" = true ] ||
    report_problem fencing "Pacemaker fences no node, because stonith-enabled is false; run: pcs property set stonith-enabled=true"
  for name in "${nodes[@]}"; do
    is_started "fence-$name" ||
      report_problem fencing "Pacemaker cannot fence $name, because the device fence-$name does not run$(last_failure "fence-$name"); run: pcs stonith enable fence-$name, and then: pcs stonith cleanup fence-$name"
  done
  [ "$problems" -gt "$before" ] || report_ok fencing "Pacemaker can fence every node"
}
