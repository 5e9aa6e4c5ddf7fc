// Package promkafka gives the metrics of a client to Prometheus.
//
//	prometheus.MustRegister(promkafka.NewCollector(cl))
//	http.Handle("GET /metrics", promhttp.Handler())
//
// The collector of [NewCollector] reads client.Metrics at each scrape, so sending and reading cost nothing more. It
// covers all producers, consumers and stream applications on the client. The list of its metrics is at
// https://github.com/ottla-kafka/ottla/blob/main/client/docs/metrics.md
//
// This directory also has alerts for Prometheus in rules.yml, and a dashboard for Grafana in dashboard.json.
//
// [NewRequests] adds figures for each broker, with a histogram from which Prometheus computes quantiles:
//
//	requests := promkafka.NewRequests()
//	prometheus.MustRegister(requests)
//	cl, err := client.New(client.Seeds("localhost:9092"), client.Observe(requests))
//
// All names begin with kafka_client_. For a prefix or more labels, use prometheus.WrapRegistererWithPrefix and WrapRegistererWith. This is a
// module of its own, so only programs that import it depend on Prometheus.
package promkafka
