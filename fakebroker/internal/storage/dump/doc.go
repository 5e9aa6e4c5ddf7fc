// Package dump prints a broker's files in the format of Apache Kafka's DumpLogSegments, for `ottla dump-log FILE...`.
//
// A file's directory decides how its records are decoded: as records of __cluster_metadata, __consumer_offsets,
// __transaction_state or __share_group_state, or else as text. The package never changes a file, so it also works on
// those of a running broker.
package dump
