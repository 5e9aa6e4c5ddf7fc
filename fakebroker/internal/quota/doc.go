// Package quota says how much of a broker a client may use, and how long it has to be silent when it has used more. It is pure:
// time is an argument.
//
//   - entity.go  Entity: a user, a client id, both, or an address
//   - keys.go    the quotas that there are, and their values
//   - limits.go  Limits: which of eight levels holds for a client
//   - rate.go    rates over windows, and buckets, in Apache Kafka's arithmetic
//   - meters.go  Meters: what clients have consumed
//   - arrivals.go  Arrivals: how fast connections come
//   - replication.go  Replication: the bytes of throttled replicas
package quota
