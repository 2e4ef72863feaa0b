# Prometheus alert rules for Braid, scraped as the job "braid". Several clusters must differ in the label "namespace".
# The Helm chart replaces the selectors of the job and of the StatefulSets by their text.
# /metrics?detail=summary has every series that fires one of these rules. It may lack those that fire a lower threshold.
groups:
  - name: braid
    rules:
      - alert: BraidNotScraped
        expr: absent(up{job="braid"})
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Prometheus has no targets in the job braid, so no other alert can fire."
      - alert: BraidBrokerDown
        expr: up{job="braid"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not respond to scrapes."
      - alert: BraidBrokersFenced
        expr: max by (namespace, job) (kafka_controller_kafkacontroller_fencedbrokercount{job="braid"}) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} registered brokers are down. Start them, or unregister those that you have removed."
      # A pod without a node has no address, so it is not a target. These two rules need kube-state-metrics.
      - alert: BraidPodsMissing
        expr: max by (namespace) (kube_statefulset_replicas{statefulset="braid"}) - count by (namespace) (up{job="braid"}) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} broker pods are Pending or do not exist. kubectl describe gives the cause."
      - alert: BraidEtcdPodsNotReady
        expr: kube_statefulset_replicas{statefulset="braid-etcd"} - kube_statefulset_status_replicas_ready{statefulset="braid-etcd"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} etcd pods are not ready. Without a majority of them, failover is impossible."
      - alert: BraidControllerCount
        expr: sum by (namespace, job) (kafka_controller_kafkacontroller_activecontrollercount{job="braid"}) != 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The cluster has {{ $value }} active controllers, so failed leaders may not be replaced. Check etcd."
      - alert: BraidMetadataUnavailable
        expr: braid_metadata_available{job="braid"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot use etcd. Its log gives the cause."
      - alert: BraidEtcdAlarm
        expr: max by (namespace, job) (braid_metadata_etcd_alarm{job="braid"}) == 1
        labels: {severity: critical}
        annotations:
          summary: "etcd has raised an alarm, so failover is impossible. For NOSPACE, compact and defragment etcd, then run etcdctl alarm disarm."
      - alert: BraidBrokersUnreachable
        expr: braid_replication_unreachable_brokers{job="braid"} > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot communicate with a broker that holds a lease. Check the network and advertised.listeners."
      - alert: BraidSlowDisk
        expr: braid_replication_slow_disk{job="braid"} == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has a much slower disk than the other brokers, and has handed over its partitions."
      - alert: BraidOfflinePartitions
        expr: sum by (namespace, job) (kafka_controller_kafkacontroller_offlinepartitionscount{job="braid"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions have no writable leader."
      - alert: BraidUnderMinIsr
        expr: sum by (namespace, job) (kafka_server_replicamanager_underminisrpartitioncount{job="braid"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions refuse writes with acks=all."
      - alert: BraidUnderReplicated
        expr: sum by (namespace, job) (kafka_server_replicamanager_underreplicatedpartitions{job="braid"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions are under-replicated. A broker is down or cannot keep up."
      - alert: BraidUncleanElection
        expr: increase(kafka_controller_controllerstats_uncleanleaderelections_total{job="braid"}[15m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "An unclean election may have lost records. The log of {{ $labels.instance }} names the partition."
      - alert: BraidDirectoryFull
        expr: braid_directory_full{job="braid"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.logdirectory }} on {{ $labels.instance }} has no space for records."
      - alert: BraidDirectoryOffline
        expr: kafka_log_logmanager_logdirectoryoffline{job="braid"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.logdirectory }} on {{ $labels.instance }} is missing, has failed or is hung."
      - alert: BraidCleanerErrors
        expr: increase(braid_cleaner_errors_total{job="braid"}[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "Retention or compaction fails on {{ $labels.instance }}, so its disk may fill up."
      - alert: BraidCompactionBlocked
        expr: braid_cleaner_compaction_blocked_partitions{job="braid"} > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Compaction on {{ $labels.instance }} is blocked by damaged records, so a partition keeps growing. The broker's log gives the commands that resume it."
      - alert: BraidRelocationBacklog
        expr: braid_cleaner_relocation_backlog_bytes{job="braid"} > 2^30
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has had over 1 GiB waiting for relocation for an hour, so reads of old records are slow. Check the disk's load and free space."
      - alert: BraidLateTransactions
        expr: kafka_server_replicamanager_partitionswithlatetransactionscount{job="braid"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A hanging transaction on {{ $labels.instance }} blocks read_committed consumers."
      - alert: BraidConsumerLag
        expr: sum by (namespace, job, consumergroup, topic) (kafka_consumergroup_lag_sum{job="braid"}) > 100000
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.consumergroup }} is more than 100,000 records behind on {{ $labels.topic }}."
      # It looks back, because a stuck member leaves its group after five minutes by default, and the series then ends.
      # Partitions that have been idle since the group first subscribed do not count.
      - alert: BraidLagUnknown
        expr: >-
          count_over_time((sum by (namespace, job, consumergroup, topic) (braid_consumergroup_unknown_lag_partitions{job="braid"}
          unless braid_consumergroup_unknown_lag_partitions{job="braid"} == braid_consumergroup_idle_partitions{job="braid"}
          or label_replace(braid_share_group_unknown_lag_partitions{job="braid"}, "consumergroup", "$1", "group", "(.*)")) > 0)[20m:1m]) > 3
          and on (namespace, job, consumergroup) max_over_time(kafka_consumergroup_members{job="braid"}[20m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The lag of group {{ $labels.consumergroup }} on {{ $labels.topic }} is unknown, so a member may be stuck on its first record. `braid group describe` gives the cause."
      - alert: BraidShareLag
        expr: sum by (namespace, job, group, topic) (braid_share_group_lag{job="braid"}) > 100000
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Share group {{ $labels.group }} has more than 100,000 incomplete records on {{ $labels.topic }}."
      - alert: BraidDeadLettersDropped
        expr: increase(braid_share_dead_letters_total{job="braid", outcome="dropped"}[15m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has dropped records instead of writing them to a dead-letter topic. Its log gives the cause."
      - alert: BraidScheduleLate
        expr: max by (namespace, job, topic) (braid_schedule_lateness_seconds{job="braid"}) > 60
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Records of the schedule topic {{ $labels.topic }} are more than a minute overdue. braid topic describe shows the partitions."
      - alert: BraidScheduleBlocked
        expr: sum by (namespace, job, topic) (braid_schedule_blocked_partitions{job="braid"}) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions of the schedule topic {{ $labels.topic }} cannot deliver. braid topic describe gives the cause."
      - alert: BraidScheduledRecordsDropped
        expr: increase(braid_schedule_records_total{job="braid", outcome=~"refused|unreadable|lost"}[15m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} could not deliver scheduled records ({{ $labels.outcome }}). Its log names them."
      - alert: BraidObjectStoreUnavailable
        expr: braid_remote_store_error{job="braid"} == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot use the object store ({{ $labels.activity }}: {{ $labels.cause }}). Its disks fill meanwhile."
      - alert: BraidUploadsLate
        expr: max by (namespace, job, topic) (braid_remote_upload_overdue_seconds{job="braid"}) > 1800
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Records of {{ $labels.topic }} should have been uploaded more than 30 minutes ago."
      - alert: BraidRemoteReadsFailing
        expr: sum by (namespace, job, topic) (rate(kafka_server_brokertopicmetrics_remotefetcherrors_total{job="braid", topic!=""}[2m])) > 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "Remote records of {{ $labels.topic }} cannot be read. The brokers' logs name the object and the cause."
      - alert: BraidTieringBlocked
        expr: sum by (namespace, job, topic) (braid_remote_blocked_partitions{job="braid"}) > 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.topic }} cannot upload or delete remote records. Their leaders' logs give the cause."
      - alert: BraidForeignRemoteWriter
        expr: max by (namespace, job) (braid_remote_foreign_writers{job="braid"}) > 0
        labels: {severity: critical}
        annotations:
          summary: "Another cluster writes under this cluster's keys in the object store. Uploads and deletions wait for braid remote adopt."
      - alert: BraidMirrorStopped
        expr: max by (namespace, job) (braid_mirror_topics{job="braid", state="stopped"}) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The mirror has stopped copying at least {{ $value }} topics. braid mirror status gives the cause."
      - alert: BraidMirrorSourceError
        expr: braid_mirror_source_error{job="braid"} == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot follow the mirror's source. braid mirror status gives the cause."
      - alert: BraidMirrorStalled
        expr: braid_mirror_last_fetch_seconds{job="braid"} > 300
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has not fetched {{ $labels.topic }} from the mirror's source for five minutes."
      - alert: BraidPromotedSourceGrows
        expr: braid_mirror_growing_sources{job="braid"} > 0
        labels: {severity: critical}
        annotations:
          summary: "Producers still write to the source of {{ $value }} promoted topics, and those records do not reach Braid. braid mirror status names the topics."
