# Alerts for programs that export promkafka.NewCollector. List this file under rule_files in prometheus.yml.
#
# An alert keeps the labels of its targets, such as job, namespace and cluster. It drops only those that tell the
# processes of one program apart: instance, pod, pod_template_hash, node and client_id. If your targets have more of
# those, add them to each "without". Otherwise each process gets an alert of its own, and a deploy resolves it.
#
# An alert stays quiet while one above it, with the same labels, explains it: a handler may fail because its Send does.
# Add your own alert for up == 0, because a process that is down reports nothing.
groups:
  - name: kafka-client
    rules:
      # The range bridges restarts, after which a wait counts from zero. With "for: 3m", a single wait alerts only if
      # it lasts over 90 s, which is longer than a failover. A connection alone is no alarm, since work moves to other
      # brokers, but its quota is. A rebalance is none: the member that delays it has an alert of its own. Nor is
      # another producer's transaction, while it is within the default transaction.timeout.ms. A consumer at the limit of
      # its API ("busy") still moves, so KafkaConsumerLags judges it.
      - record: job:kafka_client_wait_seconds:max2m
        expr: |
          max without (instance, pod, pod_template_hash, node, client_id, role, group, topic) (
            max_over_time(kafka_client_wait_seconds{role!="connection", cause!~"chosen|busy|rebalance|open-transaction"}[2m])
            or max_over_time(kafka_client_wait_seconds{cause="open-transaction"}[2m]) > 75
            or max_over_time(kafka_client_wait_seconds{cause="quota"}[2m])
          )

      # This one also takes each cause that is not known yet.
      - alert: KafkaClusterBlocksWork
        expr: |
          job:kafka_client_wait_seconds:max2m{
            cause!~"login|tls|.*_AUTHORIZATION_FAILED|UNKNOWN_TOPIC_OR_PARTITION|processing|handler|outage|schema|key"
          } > 30
        for: 3m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.job }} waits for Kafka: {{ $labels.cause }}"
          description: >-
            Search the job's log for "work waits". The line has the topics, the last error and a hint.
            Then run 'ottla doctor'.

      - alert: KafkaAccessFails
        expr: |
          job:kafka_client_wait_seconds:max2m{cause=~"login|tls|.*_AUTHORIZATION_FAILED|UNKNOWN_TOPIC_OR_PARTITION"} > 30
        for: 3m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.job }} lacks a login, a right or a topic: {{ $labels.cause }}"
          description: >-
            Look for a recent change of credentials, certificates, ACLs or topics.
            The log line "work waits" names what is refused.

      # With retry topics nothing waits while a handler fails. The second part finds that: one retry for five records.
      # With little traffic, one key that is set aside can cause that many. So while a key waits, it takes one retry a second.
      - alert: KafkaHandlerFails
        expr: |
          (
            max without (cause) (job:kafka_client_wait_seconds:max2m{cause=~"processing|handler|outage|schema"}) > 30
            or sum without (instance, pod, pod_template_hash, node, client_id, group, topic) (
                rate(kafka_client_topic_handler_retries_total[2m])
                unless (
                  rate(kafka_client_topic_handler_retries_total[2m]) < 1
                  and ignoring (role, cause) max_over_time(kafka_client_wait_seconds{cause="key"}[2m])
                )
              )
              > 0.2 * sum without (instance, pod, pod_template_hash, node, client_id, group, topic) (rate(kafka_client_topic_fetch_records_total[2m]))
          )
          unless ignoring (alertname, alertstate, severity, cause, group, topic)
            ALERTS{alertname=~"Kafka(ClusterBlocksWork|AccessFails)", alertstate="firing"}
        for: 3m
        labels:
          severity: critical
        annotations:
          summary: "A handler of {{ $labels.job }} fails or hangs"
          description: >-
            Look at the last deploy, and at the systems that the handler calls. The log has the handler's error.
            A line "work waits" with the cause "processing" means that a call hangs, the program does not read, or a fetch waits for memory.
            The cause "schema" means that a record does not fit the program's type.

      # With consumer.SetAside, the other keys go on. The second part finds a hot key, which moves but stays behind.
      # When no more can be set aside, the partition stops, and KafkaHandlerFails fires.
      - alert: KafkaKeyWaits
        expr: |
          max without (instance, pod, pod_template_hash, node, client_id, role, cause) (
            max_over_time(kafka_client_wait_seconds{cause="key"}[2m]) > 30
            or max_over_time(kafka_client_topic_set_aside_seconds[2m]) > 60
          )
          unless ignoring (alertname, alertstate, severity, cause, group, topic)
            ALERTS{alertname=~"Kafka(ClusterBlocksWork|AccessFails|HandlerFails)", alertstate="firing"}
        for: 4m
        labels:
          severity: warning
        annotations:
          summary: "A key of {{ $labels.topic }} has waited for {{ $value | humanizeDuration }} in {{ $labels.group }}"
          description: >-
            Run 'ottla groups describe {{ $labels.group }}', which lists the records that wait.
            If they have failed attempts, the log's line "work waits" has the error. Otherwise the key is hot or slow,
            or the handler's API is at its limit, which the log shows with the cause "busy".

      # Set 60 to the delay that you accept. The new owner of a partition counts its lag from zero.
      - alert: KafkaConsumerLags
        expr: |
          max without (instance, pod, pod_template_hash, node, client_id) (kafka_client_topic_lag_seconds) > 60
          unless ignoring (alertname, alertstate, severity, cause, group, topic)
            ALERTS{alertname=~"Kafka(ClusterBlocksWork|AccessFails|HandlerFails)", alertstate="firing"}
        for: 4m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.group }} is {{ $value | humanizeDuration }} behind in {{ $labels.topic }}"
          description: >-
            Run 'ottla groups lag {{ $labels.group }}'. If one partition lags, look for a hot key.
            If all do, compare the handler's time with the rate of records, and search the log for the cause "busy".

      # The callers of cancelled requests give up, in a deploy many at once. So failures must be frequent and go on.
      # The second part is for a topic with a record every few minutes.
      - alert: KafkaSendsFail
        expr: |
          (
            sum without (instance, pod, pod_template_hash, node, client_id, group) (rate(kafka_client_topic_produce_errors_total[2m]))
              > 0.05 * sum without (instance, pod, pod_template_hash, node, client_id, group) (rate(kafka_client_topic_produce_records_total[2m]))
            or sum without (instance, pod, pod_template_hash, node, client_id, group) (increase(kafka_client_topic_produce_errors_total[20m])) > 2
              unless sum without (instance, pod, pod_template_hash, node, client_id, group) (increase(kafka_client_topic_produce_records_total[20m])) > 0
          )
          unless ignoring (alertname, alertstate, severity, cause, group, topic)
            ALERTS{alertname=~"Kafka(ClusterBlocksWork|AccessFails|HandlerFails)", alertstate="firing"}
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.job }} keeps failing to send to {{ $labels.topic }}"
          description: >-
            Read the errors that Send or Submit have given the program.
            Records may be too large, or their deadline too short.

      # The second part finds dead letters from before the first scrape of a process. Its range bridges failed scrapes.
      - alert: KafkaDeadLetters
        expr: |
          sum without (instance, pod, pod_template_hash, node, client_id) (
            increase(kafka_client_topic_dead_letters_total[10m]) > 0
            or (
              kafka_client_topic_dead_letters_total > 0
              unless last_over_time(kafka_client_topic_dead_letters_total[1h] offset 10m)
            )
          )
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.group }} has given up records of {{ $labels.topic }}"
          description: >-
            Read the error in the headers of the newest dead letter. After the repair, run 'ottla redrive'.
            A share group without a dead-letter topic has dropped them: reset its offsets before retention deletes them.

      # The lag falls when a group skips, so KafkaConsumerLags resolves just then. A group usually skips in the first
      # seconds of a process, which the second part finds.
      - alert: KafkaRecordsSkipped
        expr: |
          sum without (instance, pod, pod_template_hash, node, client_id) (
            increase(kafka_client_topic_skipped_records_total[10m]) > 0
            or (
              kafka_client_topic_skipped_records_total > 0
              unless last_over_time(kafka_client_topic_skipped_records_total[1h] offset 10m)
            )
          )
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.group }} has skipped records of {{ $labels.topic }}"
          description: >-
            Search the log for "position reset", which names the partitions. Retention has deleted those records.
            Keep records for longer, or consume faster.
