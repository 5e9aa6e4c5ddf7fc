// Package pauses has the rows of the benchmark that show how long records wait in a deploy, and when a broker's host
// goes silent. It needs Linux and OTTLA_KAFKA_LIBS, and prints a Markdown table after about twelve minutes a round:
//
//	OTTLA_EFFORT=3 go test -v -timeout 1h    # three rounds
//
// Three nodes of Apache Kafka run with its default settings for groups. Each library has a topic of 12 partitions, a
// producer of 100 records a second, and three members. The libraries take turns in a deploy, and meet the silent host
// together. A figure is the longest time from the producer's call to the handler, as the median of the rounds. For Pipe
// and the stream it ends at a reader of their committed output. SIGSTOP silences a node that is not the controller, for
// 45 s.
//
// Each client has its own defaults. The exceptions: sarama is told the brokers' version, which it would otherwise
// take to be older, and the share group starts at the earliest offset.
//
// Package fakebroker/internal/sim/pauses has the same events in virtual time, and also restarts and kills brokers.
package pauses
