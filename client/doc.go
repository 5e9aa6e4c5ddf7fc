// Package client connects to a Kafka cluster. Make one Client for each cluster, and put producers, consumers, transactions and
// administration on it:
//
//	cl, err := client.New(client.Seeds("broker1:9092", "broker2:9092"))
//	if err != nil {
//		return err
//	}
//	defer cl.Close()
//	p, err := producer.New(cl)
//
// New does not connect. The first call that needs a broker does.
//
// # A secured cluster
//
// Encryption and login are options:
//
//	client.New(client.Seeds("broker:9093"), client.TLS(nil), client.SASL(sasl.SCRAM512(sasl.User(name, password))))
//
// Package sasl has the logins. Properties takes the configuration of a Java client instead; KEYS.md, beside the code, lists
// the keys.
//
// # Closing
//
// Close first closes everything on the client: consumers finish their work and commit, producers send their records. That
// takes at most CloseTimeout (30 s). The error says what was lost.
//
// # Errors and warnings
//
// New reports all mistakes in the configuration at once. Errors of calls are *OpError: the operation, the broker, the number
// of attempts, the time, the cause, and often a hint what to do. Use errors.Is with the Err variables of this package or with
// a code of package errcode. Retriable tells whether the same call may succeed later.
//
// Warnings go to slog.Default: no broker can be reached, a login fails, a topic does not exist. The option Logger sets
// another logger; client.Logger(nil) is silence.
//
// # Watching
//
// Client.Metrics has the numbers of all producers and consumers on the client. Client.Health is for a readiness probe.
// An Observer hears of every connection and request. Client.Diagnose shows each step of a connection; so does the command
// "ottla doctor".
//
// The cluster can ask for metrics, too (KIP-714): its operator subscribes to them by name, and clients push them to a broker.
// Client.RegisterMetric adds those of your program, and PushMetrics(false) keeps all of them at home. "ottla client-metrics" has the
// subscriptions.
//
// # Any request of the protocol
//
// Client.Request sends what the other packages have no function for. It finds the right broker and retries.
//
// # For maintainers
//
//	config.go options.go validate.go lint.go  the configuration
//	properties*.go ssl*.go                    the same by Java's keys
//	client.go lifetime.go roles.go            New, Close, the table of links
//	link*.go                                  one broker and purpose: queue, connecting, cleaning up
//	conn.go conn_write.go answer.go           one connection: reading and writing
//	throttle.go                               waits that quotas ask for
//	dial.go login.go hint*.go                 TCP, TLS, versions, login; what failures mean
//	probe.go                                  what a port speaks, when the client's protocol failed
//	diagnose.go                               one connection, step by step
//	relogin.go                                the next login of a connection in use
//	outage.go log.go                          warnings
//	metadata*.go interest.go await.go         the goroutine that keeps the Topology, and waiting for it
//	topology*.go                              the picture of the cluster, and how answers change it
//	request.go target.go coordinator.go       routing and retries
//	core.go internal/door seam                what the packages on a client use
//	telemetry*.go usage.go internal/otlp      metrics for the cluster: asking, collecting, writing
//	internal/logins                           how packages oidc and gssapi register for Java's keys
//
// Package machine decides, without goroutines, locks or clocks. The goroutines here carry out its decisions. None of them
// waits while it holds a mutex, so all of it runs in testing/synctest.
package client
