# Reads the option files of the MariaDB server, and finds options that cannot work in this cluster.
# Sourced by holdfast-cluster.
# shellcheck shell=bash

# as_server COMMAND ARGS...: runs a program of MariaDB so that it reads the same option files as
# mariadb.service, and not those of the user who runs this script.
as_server() {
  env -u MYSQL_HOME -u MARIADB_HOME -u MYSQL_GROUP_SUFFIX -u MARIADB_GROUP_SUFFIX HOME=/nonexistent "$@" 2>/dev/null
}

# options_read [FILE]: prints NAME=VALUE for each option that the server reads, from one or from all
# option files, and sst.NAME=VALUE for the options of state transfers in the section [sst]. If an option
# is set several times, the last value is used.
options_read() {
  local option
  command -v my_print_defaults >/dev/null 2>&1 || return 0
  {
    as_server my_print_defaults ${1:+"--defaults-file=$1"} --mysqld
    as_server my_print_defaults ${1:+"--defaults-file=$1"} sst | sed 's/^--/--sst./'
  } | while IFS= read -r option; do
    [[ $option =~ ^--(loose[-_])?([A-Za-z0-9_.-]+)(=(.*))?$ ]] || continue
    printf '%s=%s\n' "${BASH_REMATCH[2]//-/_}" "${BASH_REMATCH[4]}"
  done
}

# effective_option NAME [FILE]: prints the value that the server uses, or that of one option file; nothing
# if the option is not set.
effective_option() { options_read "${@:2}" | sed -n "s/^$1=//p" | tail -n 1; }

# file_with NAME: prints the last option file that sets an option, except for ours.
file_with() {
  local file name=${1#sst.}
  file=$(grep -rlsE --include='*.cnf' "^[[:space:]]*(loose[-_])?${name//_/[-_]}[[:space:]]*(=|$)" /etc/my.cnf /etc/mysql |
    grep -vxF "$option_file" | sort | tail -n 1)
  printf '%s\n' "${file:-another option file}"
}

# The variables of the server, with its defaults: NAME -> value. resolve_variables sets them.
declare -A variable=()

readonly unreadable_configuration='the server cannot read its configuration; to see the reason, run: mariadbd --verbose --help --user=mysql'

# unit_options prints the options that mariadb.service adds. systemd quotes a value with blanks.
unit_options() {
  systemctl show mariadb.service --property=Environment --value 2>/dev/null |
    sed -nE 's/.*"MYSQLD_OPTS=([^"]*)".*/\1/p; t; s/.*MYSQLD_OPTS=([^" ]*).*/\1/p'
}

# resolve_variables fails if the server cannot read its configuration.
resolve_variables() {
  local name value options
  options=$(unit_options)
  while read -r name value; do
    [ "$value" != '(No default value)' ] || value=''
    variable[${name//-/_}]=$value
  done < <(
    # Even with --help, the program would overwrite the status file of a running server.
    # shellcheck disable=SC2086 # the unit also splits them
    as_server mariadbd $options --loose-wsrep-status-file= --verbose --help --user=mysql | sed '1,/^-----/d; /^$/,$d'
  )
  [ -n "${variable[datadir]:-}" ]
}

# split_options TEXT: prints NAME=VALUE for each option in a value of wsrep_provider_options.
split_options() {
  tr ';' '\n' <<<"$1" | sed -E 's/^[[:space:]]+//; s/[[:space:]]+$//; s/[[:space:]]*=[[:space:]]*/=/; /=/!d'
}

# provider_value NAME TEXT: prints the last value of an option in a value of wsrep_provider_options, and
# fails if there is none.
provider_value() {
  local options
  options=$(split_options "$2" | grep "^$1=") && printf '%s\n' "${options##*"$1="}"
}

# is_off VALUE: whether Galera reads the value as false.
is_off() { [[ ${1,,} =~ ^(0|no|off|false)$ ]]; }

# own_provider_options: prints the wsrep_provider_options of our file.
own_provider_options() {
  [ ! -e "$option_file" ] || effective_option wsrep_provider_options "$option_file"
}

# other_provider_options: prints the wsrep_provider_options of the other option files.
other_provider_options() {
  local own
  own=$(own_provider_options)
  options_read | sed -n 's/^wsrep_provider_options=//p' | grep -vxF -- "${own:-none}" | tail -n 1
}

# kept_provider_options TEMPLATE: prints the provider options of this machine that the template does
# not set, each after a semicolon. The server uses only the last file that sets
# wsrep_provider_options. So without this, our file would disable the encryption (socket.ssl_...)
# that another file enables. It also prints the options that our file already has from another file,
# because that file may be deleted.
kept_provider_options() {
  local option name
  local -A seen=()
  # socket.ssl=no would disable the encryption that the template enables.
  [[ $1 != *socket.ssl_key=* ]] || seen[socket.ssl]=yes
  while IFS= read -r option; do
    name=${option%%=*}
    [[ $1 != *[\"\ ]"$name="* && -z ${seen[$name]:-} ]] || continue
    seen[$name]=yes
    printf '; %s' "$option"
  done < <(
    split_options "$(other_provider_options)"
    split_options "$(own_provider_options)"
  )
}

# hidden_options: prints a message for each option in another file that has no effect, because our
# file is read later and sets another value. bind_address=127.0.0.1 is ignored: Debian's default
# file has it.
hidden_options() {
  local option name value
  local -A ours=() last=() other=()
  [ -e "$option_file" ] || return 0
  while IFS= read -r option; do ours[${option%%=*}]=${option#*=}; done < <(options_read "$option_file")
  unset 'ours[wsrep_provider_options]'
  while IFS= read -r option; do
    name=${option%%=*} value=${option#*=}
    last[$name]=$value
    [ "$value" = "${ours[$name]-$value}" ] || other[$name]=$value
  done < <(options_read)
  [ "${other[bind_address]-}" != 127.0.0.1 ] || unset 'other[bind_address]'
  for name in "${!other[@]}"; do
    [ "${last[$name]}" = "${ours[$name]}" ] || continue
    # This option contains a password.
    [ "$name" != wsrep_sst_auth ] || other[$name]='********'
    printf '%s=%s in %s has no effect, because %s sets %s; set it in a file that is read later, such as 80-local.cnf\n' \
      "${name#sst.}" "${other[$name]}" "$(file_with "$name")" "${option_file##*/}" "${ours[$name]}"
  done | sort
  hidden_provider_options
}

# With other values of these options, a server does not join the cluster, or its data can differ.
readonly cluster_options=(wsrep_on wsrep_provider wsrep_cluster_name wsrep_node_address binlog_format innodb_autoinc_lock_mode)

# overridden_options: prints a message for each of these options that a file changes that is read
# later than ours.
overridden_options() {
  local option name file
  local -A ours=() last=()
  [ -e "$option_file" ] || return 0
  while IFS= read -r option; do ours[${option%%=*}]=${option#*=}; done < <(options_read "$option_file")
  while IFS= read -r option; do last[${option%%=*}]=${option#*=}; done < <(options_read)
  for name in "${cluster_options[@]}"; do
    [ "${last[$name]-}" != "${ours[$name]-}" ] || continue
    file=$(file_with "$name")
    printf '%s=%s in %s overrides the value %s of %s, which the cluster needs; remove the option from %s\n' \
      "$name" "${last[$name]-}" "$file" "${ours[$name]-}" "${option_file##*/}" "$file"
  done
}

# hidden_provider_options: the same as hidden_options, for the options in wsrep_provider_options.
hidden_provider_options() {
  local option name ours own file
  ours=$(own_provider_options)
  [ "$(effective_option wsrep_provider_options)" = "$ours" ] || return 0
  ours=$(split_options "$ours")
  file=$(file_with wsrep_provider_options)
  split_options "$(other_provider_options)" | while IFS= read -r option; do
    name=${option%%=*}
    # A key enables TLS, unless our file has socket.ssl itself.
    if [[ $name = socket.ssl && $ours != *socket.ssl=* ]] && is_off "${option#*=}"; then name=socket.ssl_key; fi
    own=$(grep -F -m 1 -- "$name=" <<<"$ours") || continue
    [ "$own" = "$option" ] ||
      printf '%s in wsrep_provider_options of %s has no effect, because %s has %s; remove the option from %s. To change gcache.size or an evs timeout, set GCACHE_SIZE or SUSPECT_TIMEOUT in the settings\n' \
        "$option" "$file" "${option_file##*/}" "$own" "$file"
  done
}
