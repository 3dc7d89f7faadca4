# Alerting rules for Moldau's nodes and edges. docs/reference/metrics.md says how to load them.
# src/apps/survey/rule_table.h says which alert fires for each finding of `moldau check`.
groups:
  - name: moldau
    rules:
      - alert: MoldauDown
        # In a job of another name, a target counts for a day after it last had Moldau's metrics.
        expr: >-
          up{job="moldau"} == 0 or (up == 0 and on (job, instance)
          last_over_time(moldau_limit_max{limit="max.connections"}[1d]))
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not respond."
          description: >-
            Scrapes of a node or an edge fail for 5 minutes. Unless the job is named moldau, the
            alert ends after a day.
          manual: "moldau help broker-away"
      - alert: MoldauJobGone
        # Service discovery drops a target that has no address, and then there is no up == 0.
        expr: >-
          group by (job) (last_over_time(moldau_limit_max{limit="max.connections"}[1d]))
          unless on (job) up
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The job {{ $labels.job }} has lost all its targets."
          description: >-
            For 5 minutes, a job that had nodes or edges has no target, as when no pod can be
            scheduled. The alert ends after a day.
          manual: "moldau help broker-away"
      - alert: MoldauNodeGone
        # A node is known by its id, since a new pod has a new address. One whose scrapes fail has
        # MoldauDown. One that was removed is not missed once all others are scraped.
        expr: >-
          group by (job, cluster_id, node_id) (last_over_time(moldau_node_info{cluster_id!=""}[1d])
          unless on (cluster_id, node_id) moldau_node_info unless on (job, instance) up == 0)
          unless on (cluster_id)
          count by (cluster_id) (group by (cluster_id, node_id) (moldau_node_info))
          >= max by (cluster_id)
          (moldau_node_info * on (job, instance) group_left () moldau_cluster_nodes)
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.node_id }} of cluster {{ $labels.cluster_id }} is no target."
          description: >-
            For 10 minutes, a node that its cluster still counts is missing from Prometheus'
            targets, so it has no other alert. This one ends after a day.
          manual: "moldau help broker-away"
      - alert: MoldauProblem
        expr: moldau_problems{kind!~"under-replicated|voter-behind|.*-expiring"} > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has the problem {{ $labels.kind }}. Run moldau check."
          description: >-
            A node has had a problem for 2 minutes, such as an offline partition or directory, too
            few in-sync replicas or a full limit. /readyz and moldau check name it.
          manual: "moldau help {{ $labels.kind }}"
      - alert: MoldauAtRisk
        # Each restart of a node causes the first two for a while.
        expr: moldau_problems{kind=~"under-replicated|voter-behind|.*-expiring"} > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has the problem {{ $labels.kind }}. Run moldau check."
          description: >-
            For 10 minutes, a replica or a voter is behind, or a certificate or token needs renewal.
          manual: "moldau help {{ $labels.kind }}"
      - alert: MoldauDanger
        # A broker that restarts is away for a while.
        expr: moldau_dangers > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} finds the danger {{ $labels.finding }}. Run moldau check."
          description: >-
            For 5 minutes, moldau check would find a danger that is no problem of a node, such as an
            unsafe setting, a broker that is away, or a group that loses records.
          manual: "moldau help {{ $labels.finding }}"
      - alert: MoldauLimitNear
        # The cluster's limits are those of the active controller, which alone counts the brokers.
        expr: >-
          moldau_limit_used{limit!~"queued.max.request.bytes|moldau.answer.bytes"}
          / moldau_limit_max >= 0.8
          unless (moldau_limit_max{limit=~"moldau.(metadata.bytes|partitions.max|acls.max)"}
          unless on (job, instance) moldau_cluster_brokers)
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.instance }} has used {{ $value | humanizePercentage }} of the limit
            {{ $labels.limit }}.
          description: >-
            A limit is 80 % full, or would be if all clients restarted. Clients are refused at 100 %.
          manual: "moldau help limit-reached"
      - alert: MoldauBuffersFull
        # Any burst fills these two, and its clients only wait.
        expr: >-
          moldau_limit_used{limit=~"queued.max.request.bytes|moldau.answer.bytes"}
          / moldau_limit_max >= 0.8
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Clients keep {{ $labels.limit }} of {{ $labels.instance }} nearly full."
          description: >-
            A core's memory for requests or responses stays 80 % full for 15 minutes. Clients wait
            for memory at 100 %.
          manual: "moldau help {{ $labels.limit }}"
      - alert: MoldauOpenFiles
        # A node stops accepting connections at three quarters.
        expr: process_open_fds / process_max_fds > 0.6 and on (job, instance) moldau_node_info
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is near its limit of open files."
          description: >-
            60 % of the file descriptors are open. Raise the limit on open files, because
            connections wait from 75 % on.
          manual: "moldau help process_max_fds"
      - alert: MoldauRegistryFilling
        expr: moldau_registry_bytes / moldau_registry_bytes_limit >= 0.75
        labels: {severity: warning}
        annotations:
          summary: "The schema registry on {{ $labels.instance }} is nearly full."
          description: >-
            The schema registry's memory is 75 % full. Delete subjects, or give the brokers more
            memory.
          manual: "moldau help registry-failed"
      - alert: MoldauDiskFilling
        # On a small disk, or with a large reserve, records are refused before the share is small.
        expr: moldau_disk_filling > 0 or moldau_disk_free_bytes < 10 * moldau_disk_reserve_bytes
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.directory }} on {{ $labels.instance }} is nearly full."
          description: >-
            moldau check calls a disk's free space a danger, or it is less than ten times the disk's
            reserve. At the reserve, records are refused.
          manual: "moldau help disk-filling"
      - alert: MoldauDamage
        # A start may find damage before the first scrape, so that the counter never rises.
        expr: >-
          increase(moldau_damaged_ranges_total[1h]) > 0 or (moldau_damaged_ranges_total > 0
          unless last_over_time(moldau_damaged_ranges_total[1d] offset 1h))
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has found damaged records. Its log names them."
          description: >-
            In the last hour a disk gave back other bytes than were written. Records without another
            replica are lost.
          manual: "moldau help moldau_damaged_ranges_total"
      - alert: MoldauCompactionFailed
        expr: moldau_cleaner_failed_logs > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot compact a partition. Its log says why."
          description: >-
            A log has grown without compaction for 10 minutes. The node's log says why.
          manual: "moldau help moldau_cleaner_failed_logs"
      - alert: MoldauGroupLag
        expr: max without (partition) (moldau_group_lag_seconds) > 300
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ if $labels.group }}The group {{ $labels.group }} is behind in {{ $labels.topic }}.
            {{- else }}A group is behind. Run moldau check.{{ end }}
          description: >-
            A group is more than 5 minutes behind, for 10 minutes. An abandoned group fires until
            its offsets expire, or until you delete it.
          manual: "moldau help group-behind"
      - alert: MoldauTransactionOpen
        expr: moldau_stable_offset_held_seconds > 900
        labels: {severity: warning}
        annotations:
          summary: 'An open transaction holds back consumers of {{ or $labels.topic "a topic" }}.'
          description: >-
            A transaction has kept read_committed consumers waiting for 15 minutes. moldau txn
            describe names its owner, or says that it hangs.
          manual: "moldau help transaction-hangs"
      - alert: MoldauLinkBehind
        expr: >-
          moldau_link_lag_seconds > 60 or moldau_link_cut_age_seconds > 60
          or moldau_link_topics_halted > 0
          or sum without (state) (moldau_link_partitions{state="stopped"}) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ if $labels.link }}The link {{ $labels.link }}{{ else }}A link{{ end }} is behind.
            Run moldau link describe.
          description: >-
            For 2 minutes, a link or the cut at which a failover would end is more than 60 s behind,
            or the link has refused or stopped a topic. A failover would lose what is not copied.
          manual: "moldau help link-not-copying"
      - alert: MoldauSlowRequests
        expr: rate(moldau_slow_requests_total[5m]) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} responds slowly. Its log says where the time goes."
          description: >-
            More than one request a second is slow, for 10 minutes. The node's log says where the
            time goes.
          manual: "moldau help moldau_slow_requests_total"
      - alert: MoldauCoreBusy
        expr: rate(moldau_loop_busy_seconds_total[5m]) > 0.9
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Core {{ $labels.loop }} of {{ $labels.instance }} is over 90 % busy."
          description: >-
            A core is 90 % busy for 10 minutes. Add cores, or put fewer partitions and clients on
            the node.
          manual: "moldau help moldau_loop_busy_seconds_total"
      - alert: MoldauAuditDropped
        expr: increase(moldau_audit_dropped_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has dropped entries of the audit trail."
          description: >-
            Audit entries were dropped in the last hour, so the audit trail has a gap.
          manual: "moldau help moldau_audit_dropped_total"
      - alert: MoldauAuditWaiting
        # On a busy node some always wait. If more wait than have come lately, some are old.
        expr: moldau_audit_waiting > sum without (kind) (increase(moldau_audit_entries_total[5m]))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Entries of the audit trail keep waiting on {{ $labels.instance }}."
          description: >-
            Audit entries have waited for 10 minutes. The audit topic may have no leader.
          manual: "moldau help moldau_audit_waiting"
      - alert: MoldauSyslogLost
        expr: increase(moldau_syslog_lost_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has lost syslog messages: {{ $labels.reason }}."
          description: >-
            In the last hour the cluster has refused syslog messages, or the kernel has dropped
            datagrams.
          manual: "moldau help moldau_syslog_lost_total"
