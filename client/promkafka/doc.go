// Package promkafka gives the metrics of a client to Prometheus.
//
//	prometheus.MustRegister(promkafka.NewCollector(cl))
//	http.Handle("GET /metrics", promhttp.Handler())
//
// The collector reads client.Metrics at each scrape, so sending and reading cost nothing more. It covers all producers and consumers on
// the client: records, bytes, errors, retries, lag by group and partition (in offsets and in seconds), rebalances, commits and memory.
// For package txn/stream it has lag, restore, dropped records and the size of the state, by application and task.
//
// These are by topic and group. Each has about 500 series at most; the rest counts in the topic "(other)".
//
//	topic_produce_records_total     acknowledged records
//	topic_produce_bytes_total       bytes of their batches, compressed
//	topic_produce_errors_total      records that have failed
//	topic_fetch_records_total       records that the program has got
//	topic_handler_duration_seconds  count and sum of the calls by Run and RunBatches
//	topic_handler_retries_total     records that a handler has got again
//	topic_dead_letters_total        records that were written to a dead-letter topic
//	topic_assigned_partitions       partitions that are being read
//	topic_lag_seconds               lag, without partitions that are paused or wait for a retry's delay
//	wait_seconds                    age of the oldest client.Wait, also by role and cause; absent while nothing waits
//
// This directory also has alerts for Prometheus in rules.yml, and a dashboard for Grafana in dashboard.json.
//
// Requests adds figures for each broker, with a histogram from which Prometheus computes quantiles:
//
//	requests := promkafka.NewRequests()
//	prometheus.MustRegister(requests)
//	cl, err := client.New(client.Seeds("localhost:9092"), client.Observe(requests))
//
// All names begin with kafka_client_. For a prefix or more labels, use prometheus.WrapRegistererWithPrefix and WrapRegistererWith. This is a
// module of its own, so only programs that import it depend on Prometheus.
package promkafka
