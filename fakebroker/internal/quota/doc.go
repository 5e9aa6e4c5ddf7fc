// Package quota measures what clients and replicas consume, and computes their throttle times with Apache Kafka's
// arithmetic.
//
// Limits resolves the quota of a client. Meters, Arrivals and Replication measure requests, new connections and
// throttled replicas. The package is pure: time is an argument, and the caller does the locking.
package quota
