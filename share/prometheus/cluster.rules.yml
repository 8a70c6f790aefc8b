# Alert rules for clusters of libcluster. docs/reference/metrics.md explains the metrics.
#
# Only the leading master lists the metrics of the cluster's state, so the rules take the maximum of
# all masters.
groups:
  - name: cluster-masters
    rules:
      - alert: ClusterHasNoLeader
        expr: max(cluster_master_leading) == 0 or absent(cluster_master_leading)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: No master leads the cluster
          description: Running tasks continue, but nothing new starts. See `cluster status` and `cluster doctor`.
      - alert: ClusterReplicaFailed
        expr: cluster_log_failed == 1
        labels: {severity: critical}
        annotations:
          summary: A master has stopped for good
          description: Its disk failed, or its state differed. Its log says what to do.
      - alert: ClusterLogDamaged
        expr: cluster_log_damaged > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: A master has {{ $value }} damaged entries that are not repaired
          description: Its disk returns other data than was written. Replace it before others fail too.
      - alert: ClusterDiskStalled
        expr: cluster_log_disk_stalled == 1 or cluster_master_disk_fault == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The disk of a master does not finish any write
      - alert: ClusterDiskSlow
        expr: histogram_quantile(0.99, sum by (le, instance, process) (rate(cluster_log_sync_seconds_bucket[10m]))) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: One write in a hundred takes {{ $value | humanizeDuration }} on a master's disk
      - alert: ClusterLeaderUnstable
        expr: sum(increase(cluster_log_elections_total[15m])) > 5
        labels: {severity: warning}
        annotations:
          summary: The masters often elect a new leader
          description: They lose each other, or one of them gets too little processor time.
      - alert: ClusterStatesDiffer
        expr: increase(cluster_registry_digest_differences_total[1h]) > 0
        labels: {severity: critical}
        annotations:
          summary: The masters have computed different states
          description: The master that differs from the majority stops. Please report this as a bug, with the file that it wrote.

  - name: cluster-agents-and-tasks
    rules:
      - alert: ClusterAgentsUnreachable
        expr: max(cluster_master_agents{state="unreachable"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} agents are unreachable"
          description: Their tasks count as lost. `cluster agents` names them.
      - alert: ClusterMostAgentsSilent
        expr: max(cluster_master_losses_suspended) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Most agents do not answer
          description: Their tasks are not being replaced. `cluster doctor` says more.
      - alert: ClusterAgentCloned
        expr: max(cluster_master_agents_duplicate) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Two agents have the same id
          description: The copy is rejected. `cluster doctor` names both.
      - alert: ClusterAgentDiskFault
        expr: max(cluster_master_agents_disk_faults) > 0
        labels: {severity: critical}
        annotations:
          summary: The disks of {{ $value }} agents hang or have failed
          description: They get no tasks. `cluster doctor` names them.
      - alert: ClusterLaunchesFail
        expr: sum(increase(cluster_master_task_ends_total{state="dropped"}[10m])) > 10
        labels: {severity: warning}
        annotations:
          summary: Agents could not start {{ $value | humanize }} tasks within ten minutes
          description: "`cluster agents` shows the problem of each agent."
      - alert: ClusterTasksFail
        expr: >-
          sum(increase(cluster_master_task_ends_total{state="failed"}[15m]))
          / sum(increase(cluster_master_task_ends_total[15m])) > 0.5
          and sum(increase(cluster_master_task_ends_total{state="failed"}[15m])) > 20
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of all tasks that end have failed"
      - alert: ClusterTasksWait
        expr: max(cluster_master_tasks_waiting) > 0
        for: 30m
        labels: {severity: info}
        annotations:
          summary: "{{ $value }} tasks wait for their launch, some for half an hour"
          description: "`cluster tasks --open` says why each of them waits."
      - alert: ClusterLaunchesSlow
        expr: histogram_quantile(0.9, sum by (le) (rate(cluster_master_launch_seconds_bucket[10m]))) > 60
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: One launch in ten takes longer than {{ $value | humanizeDuration }}
          description: "`cluster task ID` shows where the time goes."
      - alert: ClusterPermissionsRefused
        expr: sum(increase(cluster_master_permission_refused_total[10m])) > 100
        labels: {severity: info}
        annotations:
          summary: "{{ $value | humanize }} requests were refused because a permission was missing"
          description: "`cluster audit` shows who sent them."
      - alert: ClusterServiceDown
        expr: >-
          max by (service) (cluster_service_instances_ready) == 0
          and max by (service) (cluster_service_instances_desired) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Service {{ $labels.service }} has no ready instance
          description: "`cluster why {{ $labels.service }}` says why."
      - alert: ClusterServiceDegraded
        expr: >-
          (max by (service) (cluster_service_instances_ready) > 0)
          < max by (service) (cluster_service_instances_desired)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Service {{ $labels.service }} has too few ready instances
          description: "`cluster why {{ $labels.service }}` says why."
      - alert: ClusterScheduleOverdue
        expr: max by (schedule) (cluster_schedule_overdue_times) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Runs of schedule {{ $labels.schedule }} are skipped or delayed
          description: "`cluster doctor` says why."
      - alert: ClusterCertificateExpiring
        expr: cluster_certificate_expiring > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The certificate of a process expires soon
          description: "`cluster doctor` says when, and how to renew."
      - alert: ClusterAgentCertificatesExpiring
        expr: max(cluster_master_agent_certificates_expiring) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Certificates of agents expire soon
          description: "`cluster doctor` says when, and how to renew."
      - alert: ClusterVolumeBackupLate
        expr: time() - cluster_volume_backup_last_success_timestamp_seconds > 2 * cluster_volume_backup_interval_seconds + 600
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The backup of volume {{ $labels.volume }} is late"
          description: "`cluster volumes protection` says why."
      - alert: ClusterBackupFailing
        expr: max(cluster_backup_failing) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: Scheduled backups of the masters fail
          description: "`cluster doctor` says why."
