// Package client connects to a Kafka cluster. Create one Client for each cluster, and share it among your producers,
// consumers, transactional sessions and admin clients:
//
//	cl, err := client.New(client.Seeds("broker1:9092", "broker2:9092"))
//	if err != nil {
//		return err
//	}
//	defer cl.Close()
//	p, err := producer.New(cl)
//
// [Seeds] sets the bootstrap servers. [New] returns a [Client], which does not connect until a call needs a broker.
//
// # Encryption and authentication
//
// Use the options [TLS] and [SASL]:
//
//	client.New(client.Seeds("broker:9093"), client.TLS(nil), client.SASL(sasl.SCRAM512(sasl.User(name, password))))
//
// Package sasl has the authentication mechanisms. Alternatively, pass the configuration of a Java client to
// [Properties]. KEYS.md in this package's directory lists the supported properties.
//
// # Closing
//
// [Client.Close] first closes everything that uses the client: consumers finish their work and commit, and producers
// send their records. That takes at most [CloseTimeout] (30 s). If any work was lost, such as unsent records, the error
// reports it.
//
// # Errors and warnings
//
// New reports all errors in the configuration at once. If a request to the cluster fails, the error is an [*OpError].
// It contains the operation, the broker, the number of attempts, the elapsed time, the cause, and often a hint about
// what to do. Use errors.Is with the Err variables of this package or with a code of package errcode. [Retriable]
// reports whether the same call may succeed later.
//
// The client logs warnings to slog.Default, for example when no broker can be reached, authentication fails, or a topic
// does not exist. The option [Logger] sets another logger, and client.Logger(nil) turns logging off.
//
// # Monitoring
//
// [Client.Metrics] returns the metrics of all producers and consumers that use the client. To find work that is stuck,
// such as records that cannot be sent, read the Waits field of [Metrics] or [Health]. Each entry is a [Wait], which
// includes the last error. The client also logs warnings about stuck work. [Client.Ready] and [Client.Live] are the
// readiness and liveness probes. An [Observer] is notified of every connection and request. [Client.Diagnose] and the
// command "ottla doctor" show each step of connecting to a broker.
//
// The operator of a cluster can subscribe to client metrics by name, and the client then pushes them to a broker
// (KIP-714). [Client.RegisterMetric] adds your program's own metrics, and PushMetrics(false) turns pushing off. The
// command "ottla client-metrics" manages the subscriptions.
//
// # Raw requests
//
// [Client.Request] sends any request of the Kafka protocol. It finds the right broker and retries.
//
// The manual is at https://github.com/ottla-kafka/ottla/tree/main/client/docs
package client

// For maintainers: the path of a request.
//
//	Client.Request   resolves the Target to a broker, and retries; producers and consumers call seam.Issue instead
//	link             queues the calls for one broker and purpose, and reconnects
//	conn             one connection: the link's goroutine writes, and a second goroutine reads
//	metadata         one goroutine keeps the Topology up to date
//	watchFailovers   one goroutine asks who leads while a link is late, and ends the calls that belong elsewhere
//
// The state machines in package machine make the decisions, and the goroutines here carry them out. No goroutine blocks
// while it holds a mutex, so all of it runs in testing/synctest.
//
// Package internal/liveness decides what a silence or a failure to connect means. "Usual" is the time of the link's last
// response or handshake, and at most 4 s. A silence leaves out the time for which a broker may hold the request.
//
//	sign      threshold                                       action
//	late      silent for over 1 s + 2 × usual                 lookups also go to another broker; look up the leaders
//	                                                          each second, or each tenth of a longer silence
//	moved     late, and each call is overdue or belongs       end the connection, so that the calls are retried
//	          to another broker; at least one does
//	stranded  late, and the coordinator of the oldest call's  end the connection, so that the calls are retried
//	          transaction has left the metadata
//	overdue   no response at the deadline of the caller       later calls may overtake the call
//	dead      silent for 100 ms and 4 × usual, a call is      later calls get a new connection; close idle connections
//	          overdue, and none depends on the order          for lookups and groups
//	outrun    dead, the new connection has responded, and     end the old connection
//	          the oldest call is overdue or only reads
//	bad TLS   all handshakes have failed for 1 min            connect to each broker once
//	final     an error that is not retriable, before any      fail the calls
//	          broker has worked; or bad TLS for 2 min,
//	          except on a link for records
//
// The other packages of the SDK reach private code through package seam, which calls it through internal/hooks.
