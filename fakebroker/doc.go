// Package fakebroker is a complete Kafka broker for your tests. It starts inside the test in a few milliseconds,
// without Docker or Java. Any Kafka client can use it, and the test can make it fail at any moment.
//
//	func TestOrders(t *testing.T) {
//		k := fakebroker.Start(t, fakebroker.Topic("orders", 1)) // closes when the test ends
//		cl, err := client.New(client.Cluster(k)) // instead of client.Seeds("localhost:9092")
//		require.NoError(t, err)
//		defer cl.Close() // closes the producer and the consumer, too
//		p, err := producer.New(cl)
//		require.NoError(t, err)
//		k.Inject(fault.Produce().LoseResponse().Times(1)) // the network fails after the first write
//		_, err = p.Send(t.Context(), producer.Record{Topic: "orders", Value: []byte("book")})
//		require.NoError(t, err)
//		c, err := consumer.New(cl, consumer.Topics("orders"), consumer.From(consumer.Earliest))
//		require.NoError(t, err)
//		records, err := c.Poll(t.Context(), 10)
//		require.NoError(t, err)
//		require.Len(t, records, 1) // sent twice, written once
//	}
//
// This comment is an index of the API. The guide continues to faults, virtual time, forks, crash points and seeds:
// https://github.com/ottla-kafka/ottla/blob/main/fakebroker/docs/testing.md
//
// # Connect
//
// By default the broker listens in memory, and clients of this module connect with client.Cluster(k). Other Go clients
// can dial with [Cluster.DialContext]. Code that takes an address needs TCP:
//
//	k := fakebroker.Start(t, fakebroker.Listen("127.0.0.1:0"))
//	srv := newServer(k.Addrs()[0])
//
// Inside testing/synctest the broker uses the test's virtual time, and [Listen] is refused.
//
// # Configure
//
//   - [Brokers] sets the number of brokers. [Topic] creates a topic. [Dir] and [AddLogDir] keep the data on disk.
//   - [Config] sets one broker config. [Properties] takes a whole server.properties, with its listeners.
//   - [User] turns on SASL authentication, and [TLS] encryption. [NewAuthority] issues the certificates.
//   - Import package oidc to accept the tokens of an identity provider, and package gssapi for Kerberos.
//   - [ACLs] turns on authorization, and [Cluster.Denied] lists what it refused. With [AuditACLs] nothing is refused,
//     and [Cluster.Needed] returns the smallest set of ACLs that the application needs.
//   - [Quota] throttles clients. [GroupConfig] sets a config of a group, such as where a share group starts.
//   - [Profile] imitates an older Apache Kafka, or a hosted service such as Azure Event Hubs or Amazon MSK.
//
// # Inject faults
//
//   - [Cluster.Inject] fails single requests with an error, a delay or a lost response. See package fault.
//   - [Cluster.InjectDisk] makes a disk slow, full or broken. [Cluster.SkewClock] makes a clock wrong.
//   - [Cluster.Net] partitions and slows the network. [Cluster.Disconnect] closes connections.
//   - [Cluster.ExpireLogins] makes clients authenticate again.
//   - [Cluster.Stop] and [Cluster.Restart] cause an outage. [Cluster.Kill] is a kill -9. [Cluster.Pause] freezes a
//     broker, and [Cluster.PowerOff] loses what it has not synced to disk.
//   - [Cluster.MoveLeader] and [Cluster.Reassign] move partitions.
//   - [Cluster.ForceRebalance], [Cluster.FenceMember] and [Cluster.ExpireSession] disturb a consumer group.
//     [Cluster.ExpireLocks] takes the acquired records away from the members of a share group.
//   - [Cluster.ExpireTransaction] and [Cluster.HangTransaction] disturb transactions.
//   - [Cluster.Play] runs a [Schedule] of outages. [RandomSchedule] generates one from a seed, and [Schedule.Shrink]
//     finds the outages that make a test fail.
//
// Methods such as Kill take the ids of brokers; without ids they apply to all. A method that cannot return an error,
// such as Inject, panics if it names a broker that does not exist. "go run ./examples/failover" shows a failover.
//
// # Wait and inspect
//
// Methods that wait return as soon as the condition holds, so a test needs no sleep.
//
//   - [Cluster.TopicRecords] waits for the records of a topic and returns them.
//   - [Cluster.AwaitCommitted] waits until a consumer group has processed a topic, and [Cluster.AwaitAccepted] until a
//     share group has. [Cluster.DeadLetters] returns the records that a share group gave up.
//   - [Cluster.AwaitGroup], [Cluster.AwaitTransaction], [Cluster.AwaitLeader], [Cluster.AwaitISR] and
//     [Cluster.AwaitController] wait for a state.
//   - [Cluster.Offsets], [Cluster.Group], [Cluster.ShareGroup], [Cluster.Transaction], [Cluster.Leader],
//     [Cluster.InSync] and [Cluster.Controller] return the current state.
//   - [Cluster.Events] lists elections and ISR changes, and [Cluster.Metrics] counts them. [Cluster.WriteMetrics]
//     writes all metrics for Prometheus. [Cluster.ClientMetrics] returns the metrics that clients have pushed.
//   - [CheckLeaks] finds clients that the test did not close.
//
// # Copy a cluster
//
// [Cluster.Fork] starts a copy of a cluster with all its records, groups and transactions. [Cluster.Snapshot] keeps the
// data for later, and [From] starts clusters with it. [Snapshot.Save] and [LoadSnapshot] keep it in a file.
//
// # Limits
//
// Data in memory has a limit that acts like a full disk; see [MemoryLimit] and docs/limits.md. By default
// max.connections is 10,000, max.connections.per.ip is 1,000 except for this machine, and queued.max.request.bytes is
// 128 MiB. The broker accepts num.network.threads and socket.listen.backlog.size, and ignores them. DIFFERENCES.md
// lists where it differs from Apache Kafka.
//
// # Related packages
//
// Package fault has the rules for Inject. Package harness checks that a pipeline processes each record exactly once,
// wherever it crashes. Package history records what clients do, and finds lost, duplicated and reordered records.
package fakebroker

// A Cluster (cluster.go) is its brokers and their network, and route.go picks the broker for each method. The broker
// itself is under internal/; the package comments of network and server show the path of a request.
