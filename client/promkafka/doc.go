// Package promkafka gives the metrics of a client to Prometheus.
//
//	prometheus.MustRegister(promkafka.NewCollector(cl))
//
// The collector reads client.Metrics at each scrape, so sending and reading cost nothing more. It covers all producers and consumers on
// the client: records, bytes, errors, retries, lag by group and partition (in offsets and in seconds), rebalances, commits and memory.
// For package txn/stream it has lag, restore, dropped records and the size of the state, by application and task.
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
