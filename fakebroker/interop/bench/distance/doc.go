// Package distance has the rows of the benchmark in which the brokers are a round trip away. They are tests, because
// only a test can have virtual time. In this directory, each command prints one Markdown table:
//
//	go test -full -run RoundTrips    # Ottla beside franz-go, at round trips of 2, 20 and 100 ms
//	go test -full -run Bandwidth     # the share of a link's bandwidth that Ottla uses
//	go test -full -run Kafka         # the bulk rows in real time; needs OTTLA_KAFKA_LIBS
//
// A pattern chooses rows, as in -run 'RoundTrips/^20ms/pipe'. With -rounds 5, a figure is the median of five runs.
// Without -full, each row runs once with few records, to show that it works.
//
// A wrong result fails a test: an error, or a record that is missing or has failed. A slow row does not.
//
// # Method
//
// Both clients have their default settings, except that franz-go does not compress. Records have 1,000 bytes and one of
// 10,000 keys. Each measurement has a new cluster and new clients, and includes their connections, metadata and group
// join. It ends with the last acknowledgement, record or commit. The coordinators are warm. Both pipes know where
// their input ends.
//
// RoundTrips has three built-in brokers, or one, and no limit of bandwidth. Time is virtual, so a figure counts waits and
// round trips, and no CPU. The order of goroutines still varies, and with it the figures.
//
// A broker on object storage is imitated: each Produce request is held for 400 ms, and any number at once. There franz-go
// gets as large a buffer as Ottla.
//
// Bandwidth has the same brokers at a round trip of 20 ms, behind one link that all connections share. The backlog is
// what the link carries in 60 seconds, but at most 400 MB. The share is the bytes of the keys and values, divided by
// what the link could have carried in the same time.
//
// Kafka has one node of Apache Kafka behind a proxy on loopback, which holds all bytes for 10 ms in each direction. Its
// figures include CPU time, and the proxy does not delay the TCP handshake.
package distance
