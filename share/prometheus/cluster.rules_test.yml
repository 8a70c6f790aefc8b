# promtool test rules cluster.rules_test.yml
rule_files: [cluster.rules.yml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - series: cluster_master_leading{process="master-1"}
        values: 1 1 1 0 0 0 0 0
      - series: cluster_master_leading{process="master-2"}
        values: 0 0 0 0 0 0 1 1
    alert_rule_test:
      - {eval_time: 2m, alertname: ClusterHasNoLeader, exp_alerts: []}
      - eval_time: 5m
        alertname: ClusterHasNoLeader
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: No master leads the cluster
              description: Running tasks continue, but nothing new starts. See `cluster status` and `cluster doctor`.
      - {eval_time: 7m, alertname: ClusterHasNoLeader, exp_alerts: []}

  - interval: 1m
    input_series:
      - series: cluster_master_agents{state="unreachable", process="master-1"}
        values: 0x5 2x20
      - series: cluster_master_agents{state="registered", process="master-1"}
        values: 9x25
    alert_rule_test:
      - {eval_time: 8m, alertname: ClusterAgentsUnreachable, exp_alerts: []}
      - eval_time: 20m
        alertname: ClusterAgentsUnreachable
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: 2 agents are unreachable
              description: Their tasks count as lost. `cluster agents` names them.

  # One task in four fails: not yet an alert. Later it is nearly every one.
  - interval: 1m
    input_series:
      - series: cluster_master_task_ends_total{state="finished"}
        values: 0+30x20 600x40
      - series: cluster_master_task_ends_total{state="failed"}
        values: 0+10x20 200+10x40
    alert_rule_test:
      - {eval_time: 19m, alertname: ClusterTasksFail, exp_alerts: []}
      - eval_time: 50m
        alertname: ClusterTasksFail
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations: {summary: 100% of all tasks that end have failed}

  - interval: 1m
    input_series:
      - series: cluster_log_failed{process="master-3"}
        values: 0 0 1 1
      - series: cluster_log_damaged{process="master-2"}
        values: 0x5 3x20
    alert_rule_test:
      - {eval_time: 1m, alertname: ClusterReplicaFailed, exp_alerts: []}
      - eval_time: 3m
        alertname: ClusterReplicaFailed
        exp_alerts:
          - exp_labels: {severity: critical, process: master-3}
            exp_annotations:
              summary: A master has stopped for good
              description: Its disk failed, or its state differed. Its log says what to do.
      - eval_time: 20m
        alertname: ClusterLogDamaged
        exp_alerts:
          - exp_labels: {severity: warning, process: master-2}
            exp_annotations:
              summary: A master has 3 damaged entries that are not repaired
              description: Its disk returns other data than was written. Replace it before others fail too.

  - interval: 1m
    input_series:
      - series: cluster_master_losses_suspended{process="master-1"}
        values: 0x5 1x5
    alert_rule_test:
      - {eval_time: 5m, alertname: ClusterMostAgentsSilent, exp_alerts: []}
      - eval_time: 9m
        alertname: ClusterMostAgentsSilent
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: Most agents do not answer
              description: Their tasks are not being replaced. `cluster doctor` says more.

  - interval: 1m
    input_series:
      - series: cluster_master_agents_duplicate{process="master-1"}
        values: 0x5 1x5
    alert_rule_test:
      - {eval_time: 5m, alertname: ClusterAgentCloned, exp_alerts: []}
      - eval_time: 9m
        alertname: ClusterAgentCloned
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: Two agents have the same id
              description: The copy is rejected. `cluster doctor` names both.

  - interval: 1m
    input_series:
      - series: cluster_master_agents_disk_faults{process="master-1"}
        values: 0x5 2x5
      - series: cluster_master_disk_fault{process="master-1"}
        values: 0x5 1x5
    alert_rule_test:
      - {eval_time: 5m, alertname: ClusterAgentDiskFault, exp_alerts: []}
      - {eval_time: 5m, alertname: ClusterDiskStalled, exp_alerts: []}
      - eval_time: 9m
        alertname: ClusterAgentDiskFault
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: The disks of 2 agents hang or have failed
              description: They get no tasks. `cluster doctor` names them.
      - eval_time: 9m
        alertname: ClusterDiskStalled
        exp_alerts:
          - exp_labels: {severity: critical, process: master-1}
            exp_annotations:
              summary: The disk of a master does not finish any write

  - interval: 1m
    input_series:
      - series: cluster_service_instances_ready{service="db"}
        values: 1x5 0x25
      - series: cluster_service_instances_desired{service="db"}
        values: 1x30
      - series: cluster_service_instances_ready{service="web"}
        values: 3x5 2x25
      - series: cluster_service_instances_desired{service="web"}
        values: 3x30
      - series: cluster_service_instances_ready{service="idle"}
        values: 0x30
      - series: cluster_service_instances_desired{service="idle"}
        values: 0x30
      - series: cluster_certificate_expiring{process="master-1"}
        values: 0x5 1x25
      - series: cluster_master_agent_certificates_expiring
        values: 0x5 2x25
    alert_rule_test:
      - {eval_time: 7m, alertname: ClusterServiceDown, exp_alerts: []}
      - eval_time: 25m
        alertname: ClusterServiceDown
        exp_alerts:
          - exp_labels: {service: db, severity: critical}
            exp_annotations:
              summary: Service db has no ready instance
              description: "`cluster why db` says why."
      - {eval_time: 7m, alertname: ClusterServiceDegraded, exp_alerts: []}
      - eval_time: 25m
        alertname: ClusterServiceDegraded
        exp_alerts:
          - exp_labels: {service: web, severity: warning}
            exp_annotations:
              summary: Service web has too few ready instances
              description: "`cluster why web` says why."
      - {eval_time: 7m, alertname: ClusterCertificateExpiring, exp_alerts: []}
      - eval_time: 25m
        alertname: ClusterCertificateExpiring
        exp_alerts:
          - exp_labels: {process: master-1, severity: warning}
            exp_annotations:
              summary: The certificate of a process expires soon
              description: "`cluster doctor` says when, and how to renew."
      - {eval_time: 7m, alertname: ClusterAgentCertificatesExpiring, exp_alerts: []}
      - eval_time: 25m
        alertname: ClusterAgentCertificatesExpiring
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: Certificates of agents expire soon
              description: "`cluster doctor` says when, and how to renew."
