# holdfast-cluster encrypt: enables TLS for the replication and the state transfers of a running
# cluster, without an interruption. Sourced by holdfast-cluster.
# shellcheck shell=bash

# The file with the certificate of this node, the certificate of the authority, and the private key.
# galera-certificate writes it.
certificate=/etc/mysql/holdfast-galera.pem
# The authorities that this node also trusts. The file exists only during holdfast-cluster rekey.
authorities=/etc/mysql/holdfast-galera.ca
issuer=/usr/lib/holdfast/galera-certificate

# The steps to encryption. A node takes a step only when every node has taken the previous step, so
# that the nodes can always connect to each other.
#   ready      the node has a certificate, and its server uses long_suspect_timeout
#   transfers  the node encrypts state transfers. The donor and the joiner must do the same, so no
#              node may join during this step
#   optional   the server was restarted, and accepts connections with and without TLS
#   required   the server was restarted again, and rejects connections without TLS
#   yes        the server uses SUSPECT_TIMEOUT again
readonly encryption_steps='<ready><transfers><optional><required><yes>'

# A server that accepts connections with and without TLS can block for 1.5 s when a peer connects
# (AsioDynamicStreamEngine in gu_asio_stream_engine.cpp of Galera 26.4). With this suspect timeout,
# in milliseconds, the other servers do not exclude it.
readonly long_suspect_timeout=5000

encrypt() {
  setting[ENCRYPTION]=${setting[ENCRYPTION]:-yes}
  [ "${setting[ENCRYPTION]}" = yes ] ||
    bad_setting 'the settings have ENCRYPTION=%s; set ENCRYPTION=yes on every node, and run holdfast-cluster encrypt again' "${setting[ENCRYPTION]}"
  if [ "$dry_run" = no ]; then
    require_packages
    require_member
    require_own_options
  fi
  if [ "$dry_run" = yes ] || [ "$(encryption_step)" != yes ] || ! has_taken "$node" yes; then
    take_step ready issue_certificate
    take_step transfers encrypt_transfers
    take_step optional rolling_change encrypt is_without_tls allow_tls
    take_step required require_tls
  else
    # This node is encrypted, but the other nodes may wait for its attribute.
    run_quietly crm_attribute --node "$node" --name holdfast-encryption --update yes
  fi
  take_step yes restore_suspect_timeout
  # This also writes the certificate file that crmbridge reads.
  run_quietly systemctl start holdfast-certificate.service
  run_quietly crm_attribute --node "$node" --name holdfast-encryption --delete
  run_quietly crm_attribute --node "$node" --name holdfast-authority --delete
  say 'the replication is encrypted'
}

# renew issues a new certificate for this node at once. The old certificate stays valid until it
# expires.
renew() {
  require_own_certificates
  change "$node has a new certificate, and the server uses the new certificate" "$issuer" renew
}

# require_own_certificates ends the script unless the servers use the certificates of galera-certificate.
require_own_certificates() {
  local step
  step=$(encryption_step)
  case $step in
  yes) ;;
  other) die 'another option file sets the certificates, so you must renew them yourself: %s' "$(other_certificates | paste -sd ' ')" ;;
  *) die 'the servers run with ENCRYPTION=%s; run holdfast-cluster encrypt on every node first' "$step" ;;
  esac
}

# require_equal_encryption NODE ends the script if the server of a new node could not connect to the
# others. The new node has the same settings as this node.
require_equal_encryption() {
  local step wanted=${setting[ENCRYPTION]:-yes}
  step=$(encryption_step)
  [[ $step = other || $step = "$wanted" ]] ||
    die '%s would use ENCRYPTION=%s, but the servers run with ENCRYPTION=%s; finish holdfast-cluster encrypt on every node, or set ENCRYPTION=%s on every node until %s has joined. Then run holdfast-cluster %s on %s, and afterwards repeat this command' \
      "$1" "$wanted" "$step" "$step" "$1" "$task" "$1"
}

# require_own_options ends the script if another option file overrides the options of this action.
require_own_options() {
  [ "$(encryption_step)" != other ] ||
    die 'another option file sets certificates for Galera (%s), so holdfast-cluster changes nothing; remove these options from that file and from %s' \
      "$(other_certificates | paste -sd ' ')" "$option_file"
  [ "$(effective_option wsrep_provider_options)" = "$(own_provider_options)" ] ||
    die 'wsrep_provider_options in %s overrides that of %s; run holdfast-cluster prepare, which copies all options to %s, and then remove wsrep_provider_options from the other file' \
      "$(file_with wsrep_provider_options)" "$option_file" "$option_file"
}

# take_step STEP COMMAND ARGS...: runs the command if this node has not taken the step, and waits
# until the other nodes have taken it. After an interruption the command runs again.
take_step() {
  local step=$1
  shift
  if [ "$dry_run" = yes ] || ! has_taken "$node" "$step"; then
    "$@"
    run_quietly crm_attribute --node "$node" --name holdfast-encryption --update "$step"
  fi
  [ "$dry_run" = yes ] || wait_until $turn_limit 'the other nodes' all_have_taken "$step"
}

# has_taken NODE STEP: whether the node has taken the step. It deletes its attribute after the last
# step.
has_taken() {
  local last
  last=$(node_attribute "$1" holdfast-encryption) || last=''
  [[ $last = "$2" || -z $last && $2 = yes || $encryption_steps == *"<$2>"*"<$last>"* ]]
}

all_have_taken() {
  local name missing=()
  for name in "${nodes[@]}"; do has_taken "$name" "$1" || missing+=("$name"); done
  reason="holdfast-cluster encrypt must also run on ${missing[*]:-}"
  [ ${#missing[@]} -eq 0 ]
}

issue_certificate() {
  change 'this node has a certificate' systemctl start holdfast-certificate.service
  [ "$dry_run" = yes ] || [ -s "$certificate" ] ||
    die '%s does not exist; to see the reason, run: journalctl -u holdfast-certificate' "$certificate"
  set_suspect_timeout $long_suspect_timeout
  run_quietly crm_attribute --node "$node" --name holdfast-authority --update "$(authority)"
}

# authority prints the ID of the key that has signed the certificate of this node.
authority() { key_id "$certificate" authorityKeyIdentifier 2>/dev/null; }

# key_id FILE EXTENSION prints the ID in an extension of the first certificate in the file.
key_id() { openssl x509 -in "$1" -noout -ext "$2" | tail -n 1 | tr -cd 0-9A-F; }

# require_one_authority ends the script if the servers would reject each other. pcs copies the same
# secret to all nodes, but in a cluster without pcs the nodes can have different secrets.
require_one_authority() {
  local name count
  count=$(for name in "${nodes[@]}"; do
    node_attribute "$name" holdfast-authority || echo none
  done | sort -u | wc -l)
  [ "$count" -ne 1 ] || return 0
  run_quietly crm_attribute --node "$node" --name holdfast-encryption --delete
  die '/etc/pacemaker/authkey is not the same on all nodes; copy the file from one node to the others, and run holdfast-cluster encrypt again'
}

encrypt_transfers() {
  if [ "$dry_run" = no ]; then
    require_one_authority
    wait_until $turn_limit 'every server to run' no_server_joins
  fi
  write_step transfers
  # Set it again, because the server may have been restarted since. From now on the option file has
  # it.
  set_suspect_timeout $long_suspect_timeout
}

# no_server_joins: the first node waits until every server runs. The other nodes follow at once.
no_server_joins() {
  local name
  for name in "${nodes[@]}"; do ! has_taken "$name" transfers || return 0; done
  all_resources_run
}

# set_suspect_timeout MILLISECONDS sets the timeouts of the running server. Galera requires that
# suspect_timeout is always the shortest of them, so the order matters.
set_suspect_timeout() {
  local option factors='inactive=3 install=2 suspect=1'
  [ "$1" -ge $long_suspect_timeout ] || factors='suspect=1 install=2 inactive=3'
  for option in $factors; do
    run_quietly run_sql "SET GLOBAL wsrep_provider_options='evs.${option%=*}_timeout=$(galera_duration $(($1 * ${option#*=})))'"
  done
}

# run_sql STATEMENT: if root needs a password, it uses Debian's account for state transfers, which
# needs none.
run_sql() {
  timeout 20 mariadb --execute="$1" || timeout 20 runuser --user mysql -- mariadb --user=mysql --execute="$1"
}

is_without_tls() { [ "$dry_run" = yes ] || [[ $(encryption_step) =~ ^(no|transfers)$ ]]; }

allow_tls() { write_step optional; }

require_tls() {
  write_step required
  restart
}

# restore_suspect_timeout sets the timeout in the option file and in the running server.
restore_suspect_timeout() {
  write_step yes applied
  set_suspect_timeout "${setting[SUSPECT_TIMEOUT]}"
}

# The step for which write_step writes the option file; else empty.
next_step=''

# write_step STEP [applied]: see install_option_file.
write_step() {
  next_step=$1
  install_option_file "$node" "${2:-}"
  next_step=''
}

# encryption_step prints the step of our option file: no, transfers, optional, required or yes. It
# prints "other" if another option file sets certificates. The settings count only until the node
# belongs to a cluster, because a node that changes its encryption alone cannot join the others. So
# the default yes is only for a node without a cluster.
encryption_step() {
  local step=$next_step
  if [ -n "$step" ]; then
    :
  elif [ -n "$(other_certificates)" ]; then
    step=other
  elif [ -e "$corosync_config" ] && ! is_default_cluster; then
    # A file without a step is from an earlier version without encryption.
    if [ -e "$option_file" ]; then step=$(sed -n 's/^# encryption: //p' "$option_file"); else step=${setting[ENCRYPTION]}; fi
    step=${step:-no}
  fi
  printf '%s\n' "${step:-${setting[ENCRYPTION]:-yes}}"
}

# galera_options prints NAME=VALUE for each provider option and each option for state transfers.
galera_options() {
  split_options "$(other_provider_options)"
  split_options "$(own_provider_options)"
  transfer_options
}

# other_certificates prints NAME=VALUE for each encryption option that holdfast-cluster has not set.
# If our file encrypts state transfers, encrypt=0 in another file must not remove our certificates from it.
other_certificates() {
  local mode=4
  ! grep -qs '^encrypt = 4$' "$option_file" || mode='.*'
  galera_options | grep -E '^(socket\.ssl_(key|cert|ca)|tkey|tcert|tca|tcapath|encrypt)=' |
    grep -vxE "[a-z_.]+=$certificate|encrypt=$mode" | sort -u
}

# transfer_options prints NAME=VALUE for each option for state transfers.
transfer_options() {
  ! command -v my_print_defaults >/dev/null 2>&1 || as_server my_print_defaults sst | sed 's/^--//'
}

# provider_encryption STEP prints the provider options for TLS, each after a semicolon.
provider_encryption() {
  local dynamic=no
  [ "$1" != optional ] || dynamic=yes
  [[ ! $1 =~ ^(optional|required|yes)$ ]] ||
    printf '; socket.ssl_ca=%s; socket.ssl_cert=%s; socket.ssl_key=%s; socket.dynamic=%s' \
      "$certificate" "$certificate" "$certificate" $dynamic
}

# transfer_encryption STEP prints the options for encrypted state transfers. encrypt=4: the donor
# and the joiner check that the other one has a certificate of the authority.
transfer_encryption() {
  [[ ! $1 =~ ^(transfers|optional|required|yes)$ ]] ||
    printf 'encrypt = 4\ntca     = %s\ntcert   = %s\ntkey    = %s\n' "$certificate" "$certificate" "$certificate"
}

# suspect_timeout_for STEP prints the timeout for the option file, in milliseconds.
suspect_timeout_for() {
  if [[ $1 =~ ^(transfers|optional|required)$ ]] && [ "${setting[SUSPECT_TIMEOUT]}" -lt $long_suspect_timeout ]; then
    printf '%s\n' $long_suspect_timeout
  else
    printf '%s\n' "${setting[SUSPECT_TIMEOUT]}"
  fi
}

# In seconds. The certificate should be renewed 60 days before it expires.
readonly expiry_warning=$((30 * 86400))

check_encryption() {
  case $(encryption_step) in
  no)
    if [ "${setting[ENCRYPTION]}" = yes ]; then
      report_problem encryption "ENCRYPTION=yes is set, but the servers do not encrypt the replication; run holdfast-cluster encrypt on every node"
    else
      report_ok encryption "the servers do not encrypt the replication; to change that, run holdfast-cluster encrypt on every node"
    fi
    ;;
  other)
    check_tls_options
    check_other_encryption
    ;;
  yes)
    check_tls_options
    check_transfer_mode
    ! active pacemaker.service || check_certificate
    ;;
  *) report_problem encryption "holdfast-cluster encrypt has not finished; run holdfast-cluster encrypt on every node" ;;
  esac
}

# check_tls_options finds options that disable TLS although the server has certificates.
check_tls_options() {
  local options value file=$option_file
  options=$(effective_option wsrep_provider_options)
  [ "$options" = "$(own_provider_options)" ] || file=$(file_with wsrep_provider_options)
  if value=$(provider_value socket.ssl "$options") && is_off "$value"; then
    report_problem encryption "socket.ssl=$value in wsrep_provider_options of $file disables the encryption of the replication; remove socket.ssl from all option files"
  fi
  if value=$(provider_value socket.dynamic "$options") && ! is_off "$value"; then
    report_problem encryption "socket.dynamic=$value in wsrep_provider_options of $file lets a server without a certificate join; change it to socket.dynamic=no in all option files"
  fi
  value=$(effective_option sst.ssl_mode)
  [ "$(effective_option wsrep_sst_method) ${value^^}" != 'rsync DISABLED' ] ||
    report_problem encryption "ssl-mode=$value in the section [sst] of $(file_with sst.ssl_mode) disables the encryption of state transfers; remove the option"
}

check_transfer_mode() {
  local mode
  mode=$(effective_option sst.encrypt)
  [ "$mode" = "$(effective_option sst.encrypt "$option_file")" ] || [ ! -e "$option_file" ] ||
    report_problem encryption "encrypt=$mode in the section [sst] of $(file_with sst.encrypt) overrides encrypt=4 of ${option_file##*/}, so state transfers can fail or be unencrypted; remove the option"
}

# If another option file sets certificates, holdfast-cluster sets no option for encryption. Then
# that file must encrypt both the replication and the state transfers.
check_other_encryption() {
  local options used
  # Of the options for state transfers, only the last value counts.
  options=$(galera_options | tac | awk -F = '/^socket\./ || !seen[$1]++')
  used=$(other_certificates | paste -sd ' ')
  if ! grep -q '^socket\.ssl_key=' <<<"$options"; then
    report_problem encryption "the replication is not encrypted, because $(file_with_option "$used") sets $used, but lacks socket.ssl_key in wsrep_provider_options; add socket.ssl_key there"
  elif ! grep -qE '^(encrypt=[234]|ssl-mode=(REQUIRED|VERIFY.*))$' <<<"$options"; then
    report_problem encryption "state transfers are not encrypted, because $(file_with_option "$used") sets $used, but lacks encrypt=4 in the section [sst]; add encrypt=4 there"
  else
    report_ok encryption "the server uses the certificates that another option file sets: $used"
  fi
  while IFS= read -r used; do
    check_expiry "$used" "correct the path in that option file" "; renew it, because holdfast-cluster does not renew certificates of other option files"
  done < <(sed -nE 's/^(socket\.ssl_cert|tcert)=//p' <<<"$options" | sort -u)
}

# file_with_option NAME=VALUE...: prints the option file that sets the first of these encryption options.
file_with_option() {
  case $1 in
  socket.*) file_with wsrep_provider_options ;;
  *) file_with "${1%%=*}" ;;
  esac
}

# check_expiry FILE REMEDY-IF-UNREADABLE END-OF-MESSAGE-IF-OLD: an expired certificate does not affect existing
# connections. Servers would first fail to connect in a failover.
check_expiry() {
  local until name="the certificate $1"
  [ "$1" != "$certificate" ] || name='the certificate of this node'
  if [ "$(id -u)" != 0 ]; then
    report_unknown encryption "only root can read $1"
  elif ! until=$(openssl x509 -in "$1" -noout -enddate 2>&1); then
    report_problem encryption "$1 is not readable, so the server cannot start; $2"
  elif ! openssl x509 -in "$1" -noout -checkend $expiry_warning >/dev/null; then
    report_problem encryption "$name expires on ${until#*=}$3"
  else
    report_ok encryption "$name is valid until ${until#*=}"
  fi
}

check_certificate() {
  check_expiry "$certificate" 'run: systemctl start holdfast-certificate' \
    ', but was not renewed; to see the reason, run: journalctl -u holdfast-certificate'
  systemctl is-active --quiet holdfast-certificate.timer ||
    report_problem encryption "the certificate of this node is not renewed automatically; run: systemctl enable --now holdfast-certificate.timer"
}
