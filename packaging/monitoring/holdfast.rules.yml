# Alert rules for Prometheus; monitoring.md explains how to use them. They expect the job name holdfast for the nodes,
# and holdfast-proxy for the proxies. If a job has several clusters, give their targets the label cluster.
#
# severity: critical should wake somebody up. A warning can wait for the morning.
groups:
  - name: holdfast
    rules:
      # One node that finds commits is enough: a node that is cut off cannot know. Silence counts as an outage.
      # But the holder reaches itself also behind a firewall, so it does not count against a majority.
      - alert: HoldfastOutage
        expr: >-
          count by (job, cluster) (up{job="holdfast"} or ha_cluster_can_commit)
          unless count by (job, cluster) (ha_cluster_can_commit == 1)
          or count by (job, cluster) (ha_cluster_verdict{level="critical"} == 1) > count by (job, cluster) (ha_cluster_can_commit == 1)
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: Clients cannot commit, or no node answers.
          description: Run holdfast-cluster status on a node. It shows what the cluster waits for, and the remedy.
      # A failover is usually over between two scrapes, so only the counter has it. increase() would extrapolate.
      # The gauge adds long stalls.
      - alert: HoldfastFlapping
        expr: >-
          max by (job, cluster) (ha_cluster_outages_total{planned="false"} - min_over_time(ha_cluster_outages_total{planned="false"}[5m])) >= 4
          or changes((max by (job, cluster) (ha_cluster_can_commit))[5m:10s]) >= 8
        labels: {severity: critical}
        annotations:
          summary: The service is interrupted again and again.
          description: Run holdfast-cluster status, and crmbridge history --since 1h.
      - alert: HoldfastFencingFailed
        expr: max by (job, cluster, node) (ha_cluster_node_fencing{fencing="failed"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The fencing of {{ $labels.node }} has failed, so Pacemaker recovers no server.
          description: Repair the fence device. Or switch the node off, and then run pcs stonith confirm {{ $labels.node }}.
      # All nodes write the same, so their disks fill up together, and no failover helps.
      - alert: HoldfastDiskAlmostFull
        expr: min by (job, cluster, node, directory) (ha_cluster_node_disk_free_bytes / ha_cluster_node_disk_size_bytes) <= 0.05
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The disk of {{ $labels.directory }} on {{ $labels.node }} has only {{ $value | humanizePercentage }} free, so writes may stop soon.
          description: holdfast-cluster status has the share of the binary logs, and the command that deletes old ones safely. Do not delete them by hand.

      # The value is the share of the binary logs.
      - alert: HoldfastDiskFillsUp
        expr: >-
          max by (job, cluster, node, directory) (ha_cluster_node_disk_binary_log_bytes / ha_cluster_node_disk_size_bytes
          and ha_cluster_node_disk_free_bytes / ha_cluster_node_disk_size_bytes <= 0.2)
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The disk of {{ $labels.directory }} on {{ $labels.node }} is 80% full or more, and binary logs take {{ $value | humanizePercentage }} of it.
          description: Enlarge it. holdfast-cluster status has the command that deletes old logs safely. Do not delete them by hand.
      # What one statement has caused is usually repaired by then.
      - alert: HoldfastNodeDiffers
        expr: max by (job, cluster, node, object) (ha_cluster_node_different_object)
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The node {{ $labels.node }} differs from the others in {{ $labels.object }}.
          description: Run holdfast-cluster compare. Decide which node is right, and run holdfast-cluster repair --from NODE.
      - alert: HoldfastNodeOutvoted
        expr: max by (job, cluster, node) (ha_cluster_node_outvoted) == 1
        labels: {severity: warning}
        annotations:
          summary: The node {{ $labels.node }} was outvoted on DDL, so a client may have got a wrong answer.
          description: holdfast-cluster status names the statement. Look at its object.
      - alert: HoldfastNoRedundancy
        expr: max by (job, cluster) (ha_cluster_survives_loss) == 0 and max by (job, cluster) (ha_cluster_can_commit) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The cluster may not survive the loss of another node.
          description: The first line of holdfast-cluster status has the reason.
      - alert: HoldfastNodeSilent
        expr: max by (job, cluster, instance) (ha_cluster_verdict{level="unknown"} == 1 or up{job="holdfast"} == 0)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer, or does not know the state of the cluster."
          description: Run holdfast-cluster status there, and check holdfast-cluster.service and holdfast-crmbridge.service.
      - alert: HoldfastNodeUnfit
        expr: max by (job, cluster, node) (ha_cluster_node_fitness{fitness="unfit"})
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Clients could not commit on {{ $labels.node }}.
          description: holdfast-cluster status has the reason.
      - alert: HoldfastNodeLags
        expr: max by (job, cluster, node) (ha_cluster_node_queue) > 1000
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The server of {{ $labels.node }} does not keep up with the writes.
          description: Check its disk and its processor, and look for a lock.
      - alert: HoldfastBadLink
        expr: max by (job, cluster, node) (ha_cluster_node_link_problem) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The link of {{ $labels.node }} loses packets.
          description: Run holdfast-cluster status, and holdfast-cluster check.
      - alert: HoldfastCertificateExpires
        expr: min by (job, cluster, node) (ha_cluster_node_certificate_expiry) - time() < 30 * 86400
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: A certificate of {{ $labels.node }} expires within 30 days.
          description: Run holdfast-cluster check there.
      - alert: HoldfastBackupProblem
        expr: max by (job, cluster) (ha_cluster_backup_cluster_problems) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The backups have a problem.
          description: Run holdfast-backup status.
      # For all other warnings, such as a missing successor, a stopped fence device, or a forgotten standby.
      - alert: HoldfastWarning
        expr: max by (job, cluster) (ha_cluster_warnings) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The cluster has had a warning for an hour.
          description: Run holdfast-cluster status.

  # Without a proxy, these series do not exist, and nothing fires.
  - name: holdfast-proxy
    rules:
      # An outage of the cluster has already paged.
      - alert: HoldfastProxyCutOff
        expr: >-
          min by (job, cluster, instance) (holdfast_proxy_cluster_up) == 0
          unless on (cluster) ALERTS{alertname="HoldfastOutage", alertstate="firing"}
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: The proxy {{ $labels.instance }} reaches no node, so its clients cannot commit.
          description: journalctl -u holdfast-proxy there has the cause. Check the network to the floating IP, the authority, and the accounts.
      - alert: HoldfastProxySilent
        expr: max by (job, cluster, instance) (up{job="holdfast-proxy"}) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The proxy {{ $labels.instance }} does not answer.
          description: Check holdfast-proxy.service there, and its option --metrics.
      - alert: HoldfastProxyFileProblem
        expr: min by (job, cluster, instance) (holdfast_proxy_files_ok) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The proxy {{ $labels.instance }} cannot use a file of --ca or --account.
          description: journalctl -u holdfast-proxy there names the file and the remedy. Repair the file before the proxy restarts.
      # A migration or a job with a lock pins a session for some minutes. A driver or a pool pins it for good.
      - alert: HoldfastProxyPinnedSessions
        expr: max by (job, cluster, instance, reason) (holdfast_proxy_pinned_sessions) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: A failover would end {{ $value }} sessions of the proxy {{ $labels.instance }}, for the reason {{ $labels.reason }}.
          description: journalctl -u holdfast-proxy there names the first statement of this kind. holdfast-proxy(8) explains the reasons.
      # A KILL or a timeout of the server also ends a session without the proxy.
      - alert: HoldfastProxyEndedSessions
        expr: sum by (job, cluster, instance, reason) (increase(holdfast_proxy_sessions_ended_total{reason!="ended_by_server"}[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: The proxy {{ $labels.instance }} has ended sessions, for the reason {{ $labels.reason }}.
          description: journalctl -u holdfast-proxy there names each session. holdfast-proxy(8) explains the reasons.
      - alert: HoldfastProxyUnmarkedWrites
        expr: sum by (job, cluster, instance) (increase(holdfast_proxy_unmarked_writes_total[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: The proxy {{ $labels.instance }} has passed on writes that a failover would have left in doubt.
          description: The server has refused the row that the proxy adds to a commit. Unless it is read-only, run holdfast-cluster setup.
      - alert: HoldfastProxyShortOfMemory
        expr: sum by (job, cluster, instance) (increase(holdfast_proxy_refused_for_memory_total[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: The proxy {{ $labels.instance }} has refused clients at its limit of memory.
          description: Look for very large statements, or for many logins at once. holdfast-proxy(8) has the limits.
