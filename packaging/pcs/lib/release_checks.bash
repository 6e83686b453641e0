# The part of holdfast-cluster upgrade --release that checks whether a node can be upgraded to
# Debian 13. It changes nothing but apt's cache. Sourced by holdfast-cluster.
# shellcheck shell=bash

# The longest time without the server during the upgrade of a node, in seconds. After that, a donor
# must still have all writes in its cache: servers of different versions cannot use a full state
# transfer (SST).
readonly absence_limit=1800

# require_service checks what only a running cluster shows.
require_service() {
  local reason=''
  require_no_turn "$node"
  [ ${#remaining[@]} -eq 0 ] || ! has_address ||
    die '%s has the floating IP, so it must be the last node; first run holdfast-cluster %s on %s' "$node" "$task" "${remaining[*]}"
  all_resources_run || die '%s cannot be upgraded now, because %s; see pcs status' "$node" "$reason"
  # A node with Debian 12 must not restart any more when another one has Debian 13.
  [ ${#upgraded[@]} -gt 0 ] || require_equal_packages
  require_cache
}

# prepare_release checks this node, downloads the packages, and explains when there is no way back.
prepare_release() {
  download_release
  explain_way_back
  [ "$confirmed" = yes ] || die 'nothing is changed yet; to upgrade %s, add --yes' "$node"
}

# require_equal_packages: no node may have an older Holdfast, MariaDB, Galera or Pacemaker. Each
# node has stored its versions at the end of holdfast-cluster upgrade.
require_equal_packages() {
  local name own
  compare_versions
  [ ${#other_version[@]} -eq 0 ] ||
    die 'Debian 13 was installed on %s, but not by holdfast-cluster; first run there: holdfast-cluster %s' "${other_version[*]}" "$task"
  own=$(cluster_packages)
  for name in "${remaining[@]}"; do
    [ "$(node_attribute "$name" holdfast-packages)" = "$own" ] ||
      die '%s may have older packages than %s; first run on every node: holdfast-cluster upgrade' "$name" "$node"
  done
  [ -z "$(pending_updates)" ] ||
    die 'updates of Debian 12 are not installed on %s; first run on every node: holdfast-cluster upgrade' "$node"
}

# read_writes prints the bytes that the cluster has written since the start of this server, and the
# age of the server in seconds.
read_writes() {
  run_sql "SELECT CAST(SUM(IF(VARIABLE_NAME = 'UPTIME', 0, VARIABLE_VALUE)) AS UNSIGNED), CAST(SUM(IF(VARIABLE_NAME = 'UPTIME', VARIABLE_VALUE, 0)) AS UNSIGNED)
    FROM information_schema.GLOBAL_STATUS WHERE VARIABLE_NAME IN ('UPTIME', 'WSREP_RECEIVED_BYTES', 'WSREP_REPLICATED_BYTES')" | tail -n 1
}

cache_size() {
  split_options "$(run_sql 'SELECT @@wsrep_provider_options' | tail -n 1)" | sed -n 's/^gcache\.size=//p' | numfmt --from=iec
}

# require_cache compares the caches of the servers with the writes of absence_limit: at the average
# rate since the start of the server, or at the present rate if that is higher.
require_cache() {
  local begin end age rate size remedy
  read -r begin age < <(read_writes) && sleep 10 && read -r end age < <(read_writes) && size=$(cache_size) ||
    die 'the server of %s does not let root read its status; to see the reason, run: mariadb --execute="SHOW STATUS"' "$node"
  rate=$(((end - begin) / 10))
  [ $rate -gt $((end / age)) ] || rate=$((end / age))
  [ $((rate * absence_limit)) -gt "$size" ] || return 0
  remedy="on every node, set GCACHE_SIZE=$(((rate * absence_limit >> 20) + 1))M, and run holdfast-cluster prepare and holdfast-cluster restart"
  [ ${#upgraded[@]} -eq 0 ] || remedy="upgrade $node when the cluster writes at most $((size / absence_limit / 1024)) KB/s"
  die 'the cluster writes %d KB/s, so GCACHE_SIZE=%dM is too small for the writes during the upgrade of a node; %s' \
    $((rate / 1024)) $((size >> 20)) "$remedy"
}

# require_backup runs on each node, because the upgrade of a later node ends the way back.
require_backup() {
  local output alternative='If you have a new backup of another tool, and have tested its restore, add --other-backup'
  [ "$has_other_backup" = no ] || return 0
  command -v holdfast-backup >/dev/null 2>&1 ||
    die 'the upgrade requires a proven backup, but holdfast-backup is not installed on %s; set it up, and make a backup. %s' "$node" "$alternative"
  output=$(holdfast-backup status 2>&1) ||
    die 'there is no new proven backup; run holdfast-backup run --here. %s. holdfast-backup status reports: %s' "$alternative" "$(tail -n 1 <<<"$output")"
}

# require_space OUTPUT compares the free space with the size that apt-get has printed. Python needs
# more space to compile its modules, and /boot gets another kernel.
require_space() {
  local size directory needed free
  size=$(sed -nE 's/^After this operation, ([0-9.]+) ([MG])B of additional disk space will be used\.$/\1\2/p' <<<"$1" |
    numfmt --from=si --to-unit=1000000)
  while read -r directory needed; do
    free=$(df --output=avail --block-size=1MB "$directory" 2>/dev/null | tail -n 1) || continue
    [ "$free" -ge "$needed" ] ||
      die '%s has only %d MB of free space, but the upgrade needs %d MB; delete files there, for example with: apt-get autoremove' \
        "$directory" "$free" "$needed"
  done <<<"/usr $((size + 1000))
/var 500
/boot 300"
}

# A copy of the package sources with the new release. The node itself does not use it before it is
# in standby.
staging=/var/cache/apt/holdfast-release

staged_apt() {
  LC_ALL=C apt-get --quiet -o DPkg::Lock::Timeout=300 -o Dir::Etc::sourcelist="$staging/sources.list" -o Dir::Etc::sourceparts="$staging/sources.list.d" \
    -o Dir::State::lists="$staging/lists" -o Dir::Cache::pkgcache= -o Dir::Cache::srcpkgcache= "$@" 2>&1 </dev/null
}

# download_release downloads all packages, so that the node is in standby for a shorter time. It
# ends the script if a package source does not have the new release, or if apt would remove a
# package of the cluster.
download_release() {
  local output name files
  rm -rf "$staging"
  at_exit "rm -rf '$staging'"
  mkdir -p "$staging/lists/partial" "$staging/sources.list.d"
  cp "$package_sources"/sources.list "$staging/" 2>/dev/null || touch "$staging/sources.list"
  cp "$package_sources"/sources.list.d/*.{list,sources} "$staging/sources.list.d/" 2>/dev/null || true
  mapfile -t files < <(sources_with $old_release "$staging")
  [ ${#files[@]} -gt 0 ] || die 'no package source in %s has the release %s; if they have stable, write %s instead' "$package_sources" $old_release $old_release
  "${rename_release[@]}" "${files[@]}"
  say "downloading the packages of Debian 13"
  output=$(staged_apt --error-on=any update) ||
    die 'apt cannot read Debian 13 (%s) from all package sources; correct or disable those that do not have it in %s: %s' \
      $new_release "$package_sources" "$(grep '^[EW]: ' <<<"$output")"
  output=$(staged_apt --simulate full-upgrade) || die 'apt cannot upgrade %s to Debian 13: %s' "$node" "$(tail -n 20 <<<"$output")"
  for name in base-files mariadb-server pacemaker corosync; do
    grep -q "^Inst $name " <<<"$output" ||
      die 'apt would not upgrade %s to Debian 13; check apt-mark showhold, and the preferences in %s' "$name" "$package_sources"
  done
  name=$(sed -nE 's/^Remv ((holdfast|mariadb|galera|pacemaker|corosync|pcs)[^ ]*) .*/\1/p' <<<"$output" | paste -sd ' ')
  [ -z "$name" ] || die 'apt would remove %s; another package conflicts with them in Debian 13, so remove that package first' "$name"
  # Many libraries have another name in Debian 13.
  name=$(sed -nE '/^Remv lib/!s/^Remv ([^ ]+) .*/\1/p' <<<"$output" | paste -sd ' ')
  [ -z "$name" ] || say "the upgrade will remove packages that Debian 13 does not have, or that conflict with it: $name"
  output=$(staged_apt --yes --download-only full-upgrade) || die 'the packages of Debian 13 cannot be downloaded: %s' "$(tail -n 20 <<<"$output")"
  require_space "$output"
}

# explain_way_back says what leads back to Debian 12 after the upgrade of this node. A machine with
# Debian 12 can only receive the data of a server with Debian 12.
explain_way_back() {
  case ${#remaining[@]} in
  0) say "$node is the last node with Debian 12. After its upgrade, you can return to Debian 12 only by restoring a backup." ;;
  1) say "After the upgrade of $node, you can return to Debian 12 only by restoring a backup. Upgrade ${remaining[*]} next, because it is then the only node with Debian 12." ;;
  *) say "MariaDB 11.8 changes the data of $node. So $node can return to Debian 12 only as a newly installed machine that receives all data from another node, and only while two other nodes have Debian 12." ;;
  esac
}
