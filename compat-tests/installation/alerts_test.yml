# For `promtool test rules`. Each series is healthy until minute 20: the alert must be silent before, and fire once its delay has passed.
rule_files:
  - ../../packaging/monitoring/alerts.yml

tests:
  - interval: 1m
    input_series:
      - series: up{job="braid", instance="b1"}
        values: 1+0x19 stale
    alert_rule_test:
      - {alertname: BraidNotScraped, eval_time: 24m}
      - alertname: BraidNotScraped
        eval_time: 25m
        exp_alerts:
          - exp_labels: {severity: critical, job: braid}
            exp_annotations: {summary: "Prometheus has no targets in the job braid, so no other alert can fire."}
  - interval: 1m
    input_series:
      - series: up{job="braid", instance="b1"}
        values: 1+0x19 0+0x20
    alert_rule_test:
      - {alertname: BraidBrokerDown, eval_time: 21m}
      - alertname: BraidBrokerDown
        eval_time: 22m
        exp_alerts:
          - exp_labels: {severity: critical, instance: b1, job: braid}
            exp_annotations: {summary: "b1 does not respond to scrapes."}
  - interval: 1m
    input_series:
      - series: kafka_controller_kafkacontroller_fencedbrokercount{job="braid", instance="b1"}
        values: 0+0x19 1+0x20
    alert_rule_test:
      - {alertname: BraidBrokersFenced, eval_time: 24m}
      - alertname: BraidBrokersFenced
        eval_time: 25m
        exp_alerts:
          - exp_labels: {severity: critical, job: braid}
            exp_annotations: {summary: "1 registered brokers are down. Start them, or unregister those that you have removed."}
  # Two clusters, each with its own controller. One loses a broker's pod and an etcd pod.
  - interval: 1m
    input_series:
      - {series: 'kube_statefulset_replicas{statefulset="braid", namespace="shop"}', values: 2+0x40}
      - {series: 'up{job="braid", namespace="shop", instance="braid-0"}', values: 1+0x40}
      - {series: 'up{job="braid", namespace="shop", instance="braid-1"}', values: 1+0x19 stale}
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{job="braid", namespace="shop", instance="braid-0"}', values: 1+0x40}
      - {series: 'kube_statefulset_replicas{statefulset="braid-etcd", namespace="shop"}', values: 3+0x40}
      - {series: 'kube_statefulset_status_replicas_ready{statefulset="braid-etcd", namespace="shop"}', values: 3+0x19 2+0x20}
      - {series: 'kube_statefulset_replicas{statefulset="braid", namespace="bank"}', values: 1+0x40}
      - {series: 'up{job="braid", namespace="bank", instance="braid-0"}', values: 1+0x40}
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{job="braid", namespace="bank", instance="braid-0"}', values: 1+0x40}
    alert_rule_test:
      - {alertname: BraidControllerCount, eval_time: 25m}
      - {alertname: BraidPodsMissing, eval_time: 24m}
      - alertname: BraidPodsMissing
        eval_time: 25m
        exp_alerts:
          - exp_labels: {severity: critical, namespace: shop}
            exp_annotations: {summary: "1 broker pods are Pending or do not exist. kubectl describe gives the cause."}
      - {alertname: BraidEtcdPodsNotReady, eval_time: 24m}
      - alertname: BraidEtcdPodsNotReady
        eval_time: 25m
        exp_alerts:
          - exp_labels: {severity: warning, namespace: shop, statefulset: braid-etcd}
            exp_annotations: {summary: "1 etcd pods are not ready. Without a majority of them, failover is impossible."}
  - interval: 1m
    input_series:
      - series: kafka_controller_kafkacontroller_activecontrollercount{job="braid", instance="b1"}
        values: 1+0x19 0+0x20
      - series: kafka_controller_kafkacontroller_activecontrollercount{job="braid", instance="b2"}
        values: 0+0x19 0+0x20
    alert_rule_test:
      - {alertname: BraidControllerCount, eval_time: 20m}
      - alertname: BraidControllerCount
        eval_time: 21m
        exp_alerts:
          - exp_labels: {severity: critical, job: braid}
            exp_annotations: {summary: "The cluster has 0 active controllers, so failed leaders may not be replaced. Check etcd."}
  - interval: 1m
    input_series:
      - series: braid_metadata_available{job="braid", instance="b1"}
        values: 1+0x19 0+0x20
    alert_rule_test:
      - {alertname: BraidMetadataUnavailable, eval_time: 20m}
      - alertname: BraidMetadataUnavailable
        eval_time: 21m
        exp_alerts:
          - exp_labels: {severity: critical, instance: b1, job: braid}
            exp_annotations: {summary: "b1 cannot use etcd. Its log gives the cause."}
  - interval: 1m
    input_series:
      - series: braid_metadata_etcd_alarm{job="braid", instance="b1"}
        values: 0+0x19 1+0x20
    alert_rule_test:
      - {alertname: BraidEtcdAlarm, eval_time: 19m}
      - alertname: BraidEtcdAlarm
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: critical, job: braid}
            exp_annotations: {summary: "etcd has raised an alarm, so failover is impossible. For NOSPACE, compact and defragment etcd, then run etcdctl alarm disarm."}
  - interval: 1m
    input_series:
      - series: braid_replication_unreachable_brokers{job="braid", instance="b1"}
        values: 0+0x19 1+0x20
    alert_rule_test:
      - {alertname: BraidBrokersUnreachable, eval_time: 21m}
      - alertname: BraidBrokersUnreachable
        eval_time: 22m
        exp_alerts:
          - exp_labels: {severity: warning, instance: b1, job: braid}
            exp_annotations: {summary: "b1 cannot communicate with a broker that holds a lease. Check the network and advertised.listeners."}
  - interval: 1m
    input_series:
      - series: braid_replication_slow_disk{job="braid", instance="b1"}
        values: 0+0x19 1+0x20
    alert_rule_test:
      - {alertname: BraidSlowDisk, eval_time: 21m}
      - alertname: BraidSlowDisk
        eval_time: 22m
        exp_alerts:
          - exp_labels: {severity: warning, instance: b1, job: braid}
            exp_annotations: {summary: "b1 has a much slower disk than the other brokers, and has handed over its partitions."}
  - interval: 1m
    input_series:
      - series: kafka_controller_kafkacontroller_offlinepartitionscount{job="braid", instance="b1"}
        values: 0+0x19 2+0x20
      - series: kafka_controller_kafkacontroller_offlinepartitionscount{job="braid", instance="b2"}
        values: 0+0x19 0+0x20
    alert_rule_test:
      - {alertname: BraidOfflinePartitions, eval_time: 20m}
      - alertname: BraidOfflinePartitions
        eval_time: 21m
        exp_alerts:
          - exp_labels: {severity: critical, job: braid}
            exp_annotations: {summary: "2 partitions have no writable leader."}
  - interval: 1m
    input_series:
      - series: kafka_server_replicamanager_underminisrpartitioncount{job="braid", instance="b1"}
        values: 0+0x19 2+0x20
      - series: kafka_server_replicamanager_underminisrpartitioncount{job="braid", instance="b2"}
        values: 0+0x19 0+0x20
    alert_rule_test:
      - {alertname: BraidUnderMinIsr, eval_time: 20m}
      - alertname: BraidUnderMinIsr
        eval_time: 21m
        exp_alerts:
          - exp_labels: {severity: critical, job: braid}
            exp_annotations: {summary: "2 partitions refuse writes with acks=all."}
  - interval: 1m
    input_series:
      - series: kafka_server_replicamanager_underreplicatedpartitions{job="braid", instance="b1"}
        values: 0+0x19 2+0x20
      - series: kafka_server_replicamanager_underreplicatedpartitions{job="braid", instance="b2"}
        values: 0+0x19 0+0x20
    alert_rule_test:
      - {alertname: BraidUnderReplicated, eval_time: 29m}
      - alertname: BraidUnderReplicated
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: warning, job: braid}
            exp_annotations: {summary: "2 partitions are under-replicated. A broker is down or cannot keep up."}
  - interval: 1m
    input_series:
      - series: kafka_controller_controllerstats_uncleanleaderelections_total{job="braid", instance="b1"}
        values: 0+0x19 1+0x20
    alert_rule_test:
      - {alertname: BraidUncleanElection, eval_time: 19m}
      - alertname: BraidUncleanElection
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: critical, instance: b1, job: braid}
            exp_annotations: {summary: "An unclean election may have lost records. The log of b1 names the partition."}
  - interval: 1m
    input_series:
      - series: braid_directory_full{job="braid", instance="b1", logdirectory="/data"}
        values: 0+0x19 1+0x20
    alert_rule_test:
      - {alertname: BraidDirectoryFull, eval_time: 20m}
      - alertname: BraidDirectoryFull
        eval_time: 21m
        exp_alerts:
          - exp_labels: {severity: critical, instance: b1, job: braid, logdirectory: /data}
            exp_annotations: {summary: "/data on b1 has no space for records."}
  - interval: 1m
    input_series:
      - series: kafka_log_logmanager_logdirectoryoffline{job="braid", instance="b1", logdirectory="/data"}
        values: 0+0x19 1+0x20
    alert_rule_test:
      - {alertname: BraidDirectoryOffline, eval_time: 20m}
      - alertname: BraidDirectoryOffline
        eval_time: 21m
        exp_alerts:
          - exp_labels: {severity: critical, instance: b1, job: braid, logdirectory: /data}
            exp_annotations: {summary: "/data on b1 is missing, has failed or is hung."}
  - interval: 1m
    input_series:
      - series: braid_cleaner_errors_total{job="braid", instance="b1"}
        values: 0+0x19 1+0x20
    alert_rule_test:
      - {alertname: BraidCleanerErrors, eval_time: 19m}
      - alertname: BraidCleanerErrors
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, instance: b1, job: braid}
            exp_annotations: {summary: "Retention or compaction fails on b1, so its disk may fill up."}
  - interval: 1m
    input_series:
      - series: braid_cleaner_compaction_blocked_partitions{job="braid", instance="b1"}
        values: 0+0x19 1+0x20
    alert_rule_test:
      - {alertname: BraidCompactionBlocked, eval_time: 24m}
      - alertname: BraidCompactionBlocked
        eval_time: 25m
        exp_alerts:
          - exp_labels: {severity: critical, instance: b1, job: braid}
            exp_annotations: {summary: "Compaction on b1 is blocked by damaged records, so a partition keeps growing. The broker's log gives the commands that resume it."}
  - interval: 1m
    input_series:
      - series: braid_cleaner_relocation_backlog_bytes{job="braid", instance="b1"}
        values: 50000000+0x19 2000000000+0x70
    alert_rule_test:
      - {alertname: BraidRelocationBacklog, eval_time: 79m}
      - alertname: BraidRelocationBacklog
        eval_time: 80m
        exp_alerts:
          - exp_labels: {severity: warning, instance: b1, job: braid}
            exp_annotations: {summary: "b1 has had over 1 GiB waiting for relocation for an hour, so reads of old records are slow. Check the disk's load and free space."}
  - interval: 1m
    input_series:
      - series: kafka_server_replicamanager_partitionswithlatetransactionscount{job="braid", instance="b1"}
        values: 0+0x19 1+0x20
    alert_rule_test:
      - {alertname: BraidLateTransactions, eval_time: 24m}
      - alertname: BraidLateTransactions
        eval_time: 25m
        exp_alerts:
          - exp_labels: {severity: warning, instance: b1, job: braid}
            exp_annotations: {summary: "A hanging transaction on b1 blocks read_committed consumers."}
  - interval: 1m
    input_series:
      - series: kafka_consumergroup_lag_sum{job="braid", instance="b1", consumergroup="billing", topic="orders"}
        values: 100000+0x19 100001+0x20
    alert_rule_test:
      - {alertname: BraidConsumerLag, eval_time: 34m}
      - alertname: BraidConsumerLag
        eval_time: 35m
        exp_alerts:
          - exp_labels: {severity: warning, job: braid, consumergroup: billing, topic: orders}
            exp_annotations: {summary: "Group billing is more than 100,000 records behind on orders."}
  - interval: 1m
    input_series:
      - series: braid_consumergroup_unknown_lag_partitions{job="braid", instance="b1", consumergroup="billing", topic="orders"}
        values: _x20 1+0x4 stale  # its only member is stuck, and leaves after max.poll.interval.ms
      - series: braid_consumergroup_unknown_lag_partitions{job="braid", instance="b1", consumergroup="new", topic="orders"}
        values: _x20 1 0+0x19
      - series: kafka_consumergroup_members{job="braid", instance="b1", consumergroup="new"}
        values: 1+0x40
      - series: braid_consumergroup_unknown_lag_partitions{job="braid", instance="b1", consumergroup="retired", topic="orders"}
        values: 1+0x40
      - series: braid_consumergroup_idle_partitions{job="braid", instance="b1", consumergroup="billing", topic="orders"}
        values: _x20 0+0x4 stale
      - series: braid_consumergroup_unknown_lag_partitions{job="braid", instance="b1", consumergroup="new", topic="quiet"}
        values: 2+0x40
      - series: braid_consumergroup_idle_partitions{job="braid", instance="b1", consumergroup="new", topic="quiet"}
        values: 2+0x40
      - series: braid_share_group_unknown_lag_partitions{job="braid", instance="b2", group="workers", topic="jobs"}
        values: 0+0x19 2+0x20
      - series: kafka_consumergroup_members{job="braid", instance="b1", consumergroup="billing"}
        values: 1+0x24 0+0x15
      - series: kafka_consumergroup_members{job="braid", instance="b1", consumergroup="retired"}
        values: 0+0x40
      - series: kafka_consumergroup_members{job="braid", instance="b1", consumergroup="workers"}
        values: 1+0x40
    alert_rule_test:
      - {alertname: BraidLagUnknown, eval_time: 22m}
      - alertname: BraidLagUnknown
        eval_time: 35m
        exp_alerts:
          - exp_labels: {severity: warning, job: braid, consumergroup: billing, topic: orders}
            exp_annotations: {summary: "The lag of group billing on orders is unknown, so a member may be stuck on its first record. `braid group describe` gives the cause."}
          - exp_labels: {severity: warning, job: braid, consumergroup: workers, topic: jobs}
            exp_annotations: {summary: "The lag of group workers on jobs is unknown, so a member may be stuck on its first record. `braid group describe` gives the cause."}
  - interval: 1m
    input_series:
      - series: braid_share_group_lag{job="braid", instance="b1", group="workers", topic="jobs"}
        values: 50000+0x19 50001+0x20
      - series: braid_share_group_lag{job="braid", instance="b2", group="workers", topic="jobs"}
        values: 50000+0x40
    alert_rule_test:
      - {alertname: BraidShareLag, eval_time: 34m}
      - alertname: BraidShareLag
        eval_time: 35m
        exp_alerts:
          - exp_labels: {severity: warning, job: braid, group: workers, topic: jobs}
            exp_annotations: {summary: "Share group workers has more than 100,000 incomplete records on jobs."}
  - interval: 1m
    input_series:
      - series: braid_remote_store_error{job="braid", instance="b1", activity="upload", cause="credentials"}
        values: 1+0x40
      - series: braid_remote_upload_overdue_seconds{job="braid", instance="b1", topic="orders"}
        values: 1200+60x40
      - series: kafka_server_brokertopicmetrics_remotefetcherrors_total{job="braid", instance="b1", topic="orders"}
        values: 0+0x9 1+1x30
      - series: kafka_server_brokertopicmetrics_remotefetcherrors_total{job="braid", instance="b1", topic="once"}
        values: 0+0x9 1+0x30
      - series: kafka_server_brokertopicmetrics_remotefetcherrors_total{job="braid", instance="b1"}
        values: 0+0x9 2+1x30
      - series: braid_remote_blocked_partitions{job="braid", instance="b1", topic="orders"}
        values: 0+0x19 2+0x20
      - series: braid_remote_foreign_writers{job="braid", instance="b1"}
        values: 0+0x19 1+0x20
    alert_rule_test:
      - {alertname: BraidObjectStoreUnavailable, eval_time: 9m}
      - alertname: BraidObjectStoreUnavailable
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, job: braid, instance: b1, activity: upload, cause: credentials}
            exp_annotations: {summary: "b1 cannot use the object store (upload: credentials). Its disks fill meanwhile."}
      - {alertname: BraidUploadsLate, eval_time: 20m}
      - alertname: BraidUploadsLate
        eval_time: 21m
        exp_alerts:
          - exp_labels: {severity: warning, job: braid, topic: orders}
            exp_annotations: {summary: "Records of orders should have been uploaded more than 30 minutes ago."}
      - {alertname: BraidRemoteReadsFailing, eval_time: 19m}
      - alertname: BraidRemoteReadsFailing
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: critical, job: braid, topic: orders}
            exp_annotations: {summary: "Remote records of orders cannot be read. The brokers' logs name the object and the cause."}
      - {alertname: BraidTieringBlocked, eval_time: 29m}
      - alertname: BraidTieringBlocked
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: critical, job: braid, topic: orders}
            exp_annotations: {summary: "2 partitions of orders cannot upload or delete remote records. Their leaders' logs give the cause."}
      - {alertname: BraidForeignRemoteWriter, eval_time: 19m}
      - alertname: BraidForeignRemoteWriter
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: critical, job: braid}
            exp_annotations: {summary: "Another cluster writes under this cluster's keys in the object store. Uploads and deletions wait for braid remote adopt."}
  - interval: 1m
    input_series:
      - series: braid_schedule_lateness_seconds{job="braid", instance="b1", topic="later"}
        values: 60+0x19 61+60x20
      - series: braid_schedule_blocked_partitions{job="braid", instance="b1", topic="later"}
        values: 0+0x19 2+0x20
      - series: braid_schedule_records_total{job="braid", instance="b1", outcome="refused"}
        values: 0+0x19 1+0x20
      - series: braid_schedule_records_total{job="braid", instance="b1", outcome="cancelled"}
        values: 0+5x40
    alert_rule_test:
      - {alertname: BraidScheduleLate, eval_time: 21m}
      - alertname: BraidScheduleLate
        eval_time: 22m
        exp_alerts:
          - exp_labels: {severity: warning, job: braid, topic: later}
            exp_annotations: {summary: "Records of the schedule topic later are more than a minute overdue. braid topic describe shows the partitions."}
      - {alertname: BraidScheduleBlocked, eval_time: 24m}
      - alertname: BraidScheduleBlocked
        eval_time: 25m
        exp_alerts:
          - exp_labels: {severity: critical, job: braid, topic: later}
            exp_annotations: {summary: "2 partitions of the schedule topic later cannot deliver. braid topic describe gives the cause."}
      - {alertname: BraidScheduledRecordsDropped, eval_time: 19m}
      - alertname: BraidScheduledRecordsDropped
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: critical, job: braid, instance: b1, outcome: refused}
            exp_annotations: {summary: "b1 could not deliver scheduled records (refused). Its log names them."}
  - interval: 1m
    input_series:
      - series: braid_share_dead_letters_total{job="braid", instance="b1", outcome="dropped"}
        values: 0+0x19 1+0x20
      - series: braid_share_dead_letters_total{job="braid", instance="b1", outcome="written"}
        values: 0+5x40
    alert_rule_test:
      - {alertname: BraidDeadLettersDropped, eval_time: 19m}
      - alertname: BraidDeadLettersDropped
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: critical, instance: b1, job: braid, outcome: dropped}
            exp_annotations: {summary: "b1 has dropped records instead of writing them to a dead-letter topic. Its log gives the cause."}
  - interval: 1m
    input_series:
      - series: braid_mirror_topics{job="braid", instance="b1", state="stopped"}
        values: 0+0x19 2+0x20
      - series: braid_mirror_topics{job="braid", instance="b2", state="stopped"}
        values: 0+0x19 2+0x20
      - series: braid_mirror_topics{job="braid", instance="b1", state="mirroring"}
        values: 7+0x40
    alert_rule_test:
      - {alertname: BraidMirrorStopped, eval_time: 24m}
      - alertname: BraidMirrorStopped
        eval_time: 25m
        exp_alerts:
          - exp_labels: {severity: critical, job: braid}
            exp_annotations: {summary: "The mirror has stopped copying at least 2 topics. braid mirror status gives the cause."}
  - interval: 1m
    input_series:
      - series: braid_mirror_source_error{job="braid", instance="b1"}
        values: 0+0x19 1+0x20
    alert_rule_test:
      - {alertname: BraidMirrorSourceError, eval_time: 24m}
      - alertname: BraidMirrorSourceError
        eval_time: 25m
        exp_alerts:
          - exp_labels: {severity: critical, instance: b1, job: braid}
            exp_annotations: {summary: "b1 cannot follow the mirror's source. braid mirror status gives the cause."}
  - interval: 1m
    input_series:
      - series: braid_mirror_last_fetch_seconds{job="braid", instance="b1", topic="orders"}
        values: 1+0x18 1+60x20
    alert_rule_test:
      - {alertname: BraidMirrorStalled, eval_time: 23m}
      - alertname: BraidMirrorStalled
        eval_time: 24m
        exp_alerts:
          - exp_labels: {severity: warning, instance: b1, job: braid, topic: orders}
            exp_annotations: {summary: "b1 has not fetched orders from the mirror's source for five minutes."}
  - interval: 1m
    input_series:
      - series: braid_mirror_growing_sources{job="braid", instance="b1"}
        values: 0+0x19 2+0x20
    alert_rule_test:
      - {alertname: BraidPromotedSourceGrows, eval_time: 19m}
      - alertname: BraidPromotedSourceGrows
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: critical, instance: b1, job: braid}
            exp_annotations: {summary: "Producers still write to the source of 2 promoted topics, and those records do not reach Braid. braid mirror status names the topics."}
