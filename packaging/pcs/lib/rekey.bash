# holdfast-cluster rekey: replaces the secret of the certificate authority in a running cluster, without
# an interruption. Sourced by holdfast-cluster.
# shellcheck shell=bash
#
# A node takes a step only when every node has taken the previous step, so that the servers can always
# connect to each other:
#   1. it trusts the old and the new authority; its attribute holdfast-new-authority is trusted-ID
#   2. it has a certificate of the new authority; the attribute is used-ID
#   3. it trusts only the new authority, and its server is restarted; the attribute is deleted
# The files show which step is next, so an interrupted run continues where it stopped.

secret=/etc/pacemaker/authkey
new_secret=$secret.new

rekey() {
  task=rekey
  if [ "$dry_run" = no ]; then
    lock_node
    require_member
    require_same_release
    require_own_certificates
  fi
  if ! is_rekeying "$node"; then
    say "$node has no $new_secret: nothing to do"
    [ -n "$(rekeying_nodes)" ] || return 0
    say "if another node waits for the new secret on $node, copy $new_secret from there, and repeat this command"
    finish # the node with the floating IP may wait for this one
    return
  fi
  [ ! -e "$new_secret" ] || trust_new_authority
  if [ -e "$authorities" ] || [ "$dry_run" = yes ]; then use_new_authority; fi
  update_certificate 'the certificate file has only the new authority'
  # A running server adds an authority when it reloads the file, but never removes one.
  rolling_change $task has_old_authorities true
  run_quietly crm_attribute --node "$node" --name holdfast-new-authority --delete
  [ "$dry_run" = yes ] || say "the server of $node rejects certificates of the old secret"
}

# is_rekeying NODE: whether rekey has something left to do on this or another node.
is_rekeying() {
  [[ $1 = "$node" && (-e $new_secret || -e $authorities) ]] || node_attribute "$1" holdfast-new-authority >/dev/null
}

rekeying_nodes() {
  local name unfinished=()
  for name in "${nodes[@]}"; do ! is_rekeying "$name" || unfinished+=("$name"); done
  printf '%s\n' "${unfinished[*]}"
}

trust_new_authority() {
  local checksum
  checksum=$(sha256sum <"$new_secret")
  [ "$(stat --format=%s "$new_secret")" -ge 32 ] || die '%s has less than 32 bytes; write 256 random bytes into it, the same on every node' "$new_secret"
  ! cmp -s "$new_secret" "$secret" || die '%s is the same as %s; delete %s, or write a new secret into it' "$new_secret" "$secret" "$new_secret"
  change "both authorities written to $authorities" "$issuer" trust "$new_secret"
  update_certificate 'the server trusts the new authority'
  finish_rekey_step trusted 'trusted|used'
  [ "$(sha256sum <"$new_secret")" = "$checksum" ] ||
    die '%s was changed while holdfast-cluster rekey ran; make sure that all nodes have the same new secret, and repeat this command' "$new_secret"
  run_quietly chown --reference="$secret" "$new_secret"
  run_quietly chmod --reference="$secret" "$new_secret"
  run_quietly sync "$new_secret"
  change "$secret replaced" mv "$new_secret" "$secret"
}

use_new_authority() {
  update_certificate 'the server has a new certificate'
  [ "$dry_run" = yes ] || [ "$(authority)" = "$(new_authority)" ] ||
    die '%s was deleted before it had replaced the old secret; write the new secret of the other nodes into it again, and repeat this command' "$new_secret"
  # A node without the attribute has finished: it had the attribute when this node replaced the secret.
  finish_rekey_step used 'used|finished'
  change "$authorities deleted" rm "$authorities"
}

# update_certificate MESSAGE writes the certificate file, and makes the server read it. The unit is
# restarted, because a start would only wait for a run of the timer that has read the earlier files.
update_certificate() {
  run_quietly systemctl restart holdfast-certificate.service
  # A server that is starting may have read the earlier file, and cannot reload it yet.
  [ "$dry_run" = yes ] || wait_until "${setting[PROMOTE_TIMEOUT]}" "the server of $node to start" is_not_starting
  change "$1" systemctl restart holdfast-certificate.service
}

is_not_starting() {
  reason="the server of $node is starting"
  [ "$(systemctl show --property=ActiveState --value mariadb.service)" != activating ]
}

# new_authority prints the ID of the key of the new authority, which is the first one in its file.
new_authority() { key_id "$authorities" subjectKeyIdentifier; }

# finish_rekey_step STEP PATTERN: publishes the step of this node, and waits until the steps of all nodes
# match the pattern.
finish_rekey_step() {
  local id=ID
  [ "$dry_run" = yes ] || id=$(new_authority)
  run_quietly crm_attribute --node "$node" --name holdfast-new-authority --update "$1-$id"
  [ "$dry_run" = yes ] || wait_until $turn_limit 'the other nodes' all_have_authority "$id" "$2"
}

# all_have_authority ID PATTERN: whether every node has taken a matching step with this authority.
all_have_authority() {
  local name state
  for name in "${nodes[@]}"; do
    reason='Pacemaker does not answer'
    state=$(crm_attribute --node "$name" --name holdfast-new-authority --query --quiet --default "finished-$1" 2>/dev/null) || return 1
    reason="$new_secret is not the same on $node and $name; on the node with the wrong file, end holdfast-cluster rekey, copy the file again, and repeat the command"
    [ "${state#*-}" = "$1" ] || return 1
    reason="holdfast-cluster rekey must also run on $name, with the same $new_secret"
    [[ ${state%%-*} =~ ^($2)$ ]] || return 1
  done
}

# has_old_authorities: whether the server was started before the certificate file was written.
has_old_authorities() {
  local started
  [ "$dry_run" = no ] || return 0
  started=$(server_start_time) || die 'could not read when mariadb.service was started'
  [ -n "$started" ] && [ -n "$(find "$certificate" -newermt "$started")" ]
}

check_rekey() {
  local unfinished
  unfinished=$(rekeying_nodes)
  [ -z "$unfinished" ] ||
    report_problem encryption "holdfast-cluster rekey has not finished on $unfinished, so a server may accept certificates of the old secret; run holdfast-cluster rekey on every node"
}
