// Package fakebroker is a complete Kafka broker for your tests. It starts inside the test in a few milliseconds, without Docker
// or Java. Any Kafka client can use it, and the test can make it fail at any moment.
//
//	func TestOrders(t *testing.T) {
//		k := fakebroker.Start(t, fakebroker.Topic("orders", 1))              // closes when the test ends
//		cl, err := client.New(client.Cluster(k))                            // instead of client.Seeds("localhost:9092")
//		require.NoError(t, err)
//		defer cl.Close()                                                    // closes the producer and the consumer, too
//		p, err := producer.New(cl)
//		require.NoError(t, err)
//		k.Inject(fault.Produce().LoseResponse().Times(1))                   // the network fails after the first write
//		_, err = p.Send(t.Context(), producer.Record{Topic: "orders", Value: []byte("book")})
//		require.NoError(t, err)
//		c, err := consumer.New(cl, consumer.Topics("orders"), consumer.From(consumer.Earliest))
//		require.NoError(t, err)
//		records, err := c.Poll(t.Context(), 10)
//		require.NoError(t, err)
//		require.Len(t, records, 1)                                          // sent twice, written once
//	}
//
// # Connect
//
// By default the broker listens in memory, and clients of this module connect with client.Cluster(k). Code that takes an address,
// other clients and other processes need TCP. Add [Listen], and give them the address:
//
//	k := fakebroker.Start(t, fakebroker.Listen("127.0.0.1:0"))
//	srv := newServer(k.Addrs()[0])
//
// [User] makes clients log in, [TLS] makes them encrypt, and [NewAuthority] has the certificates for that. [ACLs] says what clients may do.
// [Dir] keeps the data on disk.
//
// [Properties] takes the server.properties of an Apache Kafka, with its listeners, each with its own TLS, mechanisms and users. For
// tokens of an identity provider import package oidc, for Kerberos package gssapi.
//
// Consumer groups of other clients may wait 3 s for more members at the start, as with Apache Kafka. This avoids it:
//
//	fakebroker.Config("group.initial.rebalance.delay.ms", "0")
//
// [Profile] makes the broker behave like an older Apache Kafka, or like a hosted service such as Azure Event Hubs or Amazon MSK.
//
// # Make it fail
//
//   - [Cluster.Inject] changes single requests: an error, a delay, a broken connection, a lost response. See package fault.
//   - [Cluster.InjectDisk] makes a disk slow, full or broken. See [DiskFault]. [AddLogDir] gives the broker several disks.
//   - [Cluster.Disconnect] closes all connections. [Cluster.ExpireLogins] makes clients log in again. [Quota] slows them down.
//   - [Cluster.Stop] and [Cluster.Restart] make an outage. [Cluster.Kill] is a kill -9.
//   - [Cluster.Net] cuts and slows the network between clients and brokers.
//   - [Cluster.ForceRebalance], [Cluster.FenceMember] and [Cluster.ExpireSession] disturb a consumer group.
//   - [Cluster.ExpireTransaction] and [Cluster.HangTransaction] disturb transactions.
//
// A method that cannot return an error, such as Inject, panics if it names a broker that does not exist.
//
// # Several brokers
//
// With [Brokers] the cluster has as many brokers as you like, and the same methods disturb one of them:
//
//	k := fakebroker.Start(t, fakebroker.Brokers(3), fakebroker.Topic("orders", 6))
//	k.Kill(ctx, k.Leader("orders", 0))                                      // a broker dies
//	k.Net().Split(1)                                                        // the other brokers do not reach broker 1
//	k.Restart(ctx, 2)                                                       // ctx, and the brokers; without them it is about all
//
// [Cluster.Pause] freezes a broker, and [Cluster.PowerOff] loses what it has not synced to disk. [Cluster.MoveLeader] and [Cluster.Reassign] move
// partitions. [Cluster.SkewClock] makes a clock wrong.
//
// A [Schedule] is a list of such outages. [RandomSchedule] draws one, [Cluster.Play] carries it out, and [Schedule.Shrink] finds the
// outages that make a test fail. It prints as code:
//
//	wait := k.Play(ctx, fakebroker.RandomSchedule(seed, 3, time.Minute))
//	runShop(t, k)                                                           // your test
//	require.NoError(t, wait())                                              // all brokers run again
//
// [Cluster.Events] lists elections and changes of the replicas in sync. [Cluster.Metrics] counts them. Forks, harness.EveryCrash,
// harness.RandomFaults and ottla test work with several brokers, too. "go run ./examples/failover" shows a failover, second by second.
//
// [Cluster.Leader], [Cluster.InSync] and [Cluster.Controller] say how it is now. [Cluster.AwaitLeader], [Cluster.AwaitISR] and
// [Cluster.AwaitController] wait for it. Run such tests inside testing/synctest: brokers miss a dead one after 9 s, as with Apache Kafka, and
// there these seconds take no time.
//
// # Wait and look
//
//   - [Cluster.TopicRecords] waits for the records of a topic and returns them.
//   - [Cluster.AwaitCommitted] waits until a consumer has processed a topic.
//   - [Cluster.AwaitGroup] and [Cluster.AwaitTransaction] wait until a consumer group or a transaction has a certain state.
//   - [Cluster.Offsets], [Cluster.Group] and [Cluster.Transaction] return the state without waiting.
//   - [Cluster.WriteMetrics] writes everything that can be measured, for Prometheus.
//   - [Cluster.ClientMetrics] returns the metrics that clients have pushed to the broker.
//   - [CheckLeaks] finds clients that the test did not close.
//
// These methods return as soon as something has happened, so a test needs no sleep.
//
// Inside testing/synctest the broker uses the virtual time of the test: an outage of an hour takes milliseconds. Clients connect
// in memory there, and Listen is refused. docs/other-clients.md has recipes for franz-go, sarama and kafka-go.
//
// For a queue (a share group), AwaitAccepted waits until all records are finished, and DeadLetters has those that were given up.
// ShareGroup tells who has which record, and ExpireLocks takes them away. GroupConfig sets where the group starts.
//
// # Find the ACLs that an application needs
//
// Start the broker of a test with [AuditACLs]. It refuses nothing, and [Cluster.Needed] prints the smallest set of ACLs under which
// the application would have run, as commands for kafka-acls:
//
//	k := fakebroker.Start(t, fakebroker.User("app", "secret"), fakebroker.AuditACLs())
//	runShop(t, k)                                                           // your test
//	t.Log(k.Needed())
//
// With [ACLs] the broker refuses what no rule allows, with Apache Kafka's errors, and [Cluster.Denied] says who needed what.
//
// # Limits
//
// Data in memory has a limit that acts like a full disk. By default it is a third of the memory that the process may use;
// [MemoryLimit] sets another one. docs/limits.md has the details, and docs/performance.md the cost of many partitions.
//
// # Fork a cluster
//
// [Cluster.Fork] starts a copy of a cluster in a few milliseconds, with all records, groups and transactions. So a suite can fill
// one cluster and give each test its own copy:
//
//	func TestShop(t *testing.T) {
//		seeded := fakebroker.Start(t, fakebroker.Topic("orders", 1))
//		seed(t, seeded)                                                     // once for all tests
//		for name, test := range map[string]func(*testing.T, *fakebroker.Cluster){
//			"order":  testOrder,
//			"cancel": testCancel,
//		} {
//			t.Run(name, func(t *testing.T) {
//				t.Parallel()
//				test(t, seeded.Fork(t))                                     // nobody else sees what this test writes
//			})
//		}
//	}
//
// [Cluster.Snapshot] keeps the data for later, and [From] starts clusters with it. [Snapshot.Save] and [LoadSnapshot] keep it in a
// file. Inside testing/synctest, fork a cluster from outside: the fork uses the virtual time.
//
// # Crash it everywhere
//
// Package harness runs a pipeline on copies of a cluster and lets it crash at each request that it sends. After each crash, each
// record must be processed exactly once:
//
//	func TestBilling(t *testing.T) {
//		k := fakebroker.Start(t, fakebroker.Topic("orders", 1), fakebroker.Topic("invoices", 1))
//		seed(t, k)                                                          // a few records are enough
//		harness.EveryCrash(t, k, billing, "orders", "invoices", harness.Group("billing")) // billing(ctx, k) is your pipeline
//	}
//
// harness.RandomFaults does it with any test and random faults, and prints the few faults that make it fail.
//
// # Repeat a failure
//
// A test that fails once in hundreds of runs fails again with its seed. The command ottla (in cmd/ottla) runs the tests of your
// module, and decides by the seed which goroutine runs next, which case a select takes, and what math/rand returns. The tests must
// be inside testing/synctest. Nothing in them or in your program changes:
//
//	$ go install github.com/ottla-kafka/ottla/fakebroker/cmd/ottla@latest
//	$ ottla test --seeds 1000 ./orders                      until a test fails; then it prints the next line
//	$ ottla test --seed 217 ./orders -run '^TestShip$' -v   the same run again, as often as you like
//
// # Limits
//
// These limits hold unless you configure others:
// max.connections 10,000, max.connections.per.ip 1,000 (not for this machine), queued.max.request.bytes 128 MiB. The broker accepts
// num.network.threads and socket.listen.backlog.size and ignores them. DIFFERENCES.md lists where it does not do what Apache Kafka does.
//
// # More packages
//
// Package fault has the rules for Inject. Package harness checks that a pipeline processes each record exactly once. Package
// history records what clients do and finds lost, repeated and reordered records.
//
// # For maintainers
//
//	cluster.go             Start, New, Close: a Cluster is its brokers and their network
//	broker.go stop.go kill.go pause.go power.go   one broker; how brokers start and end
//	disturbed.go                                  which brokers and connections are disturbed now
//	brokers.go             several brokers: who is a controller, how they find each other, and their folders
//	join.go                one node of a cluster of processes
//	route.go leaders.go    which broker a method asks; leaders, controllers and replicas
//	disk.go net.go clock.go   faults of disks, of the network and of clocks
//	schedule.go play.go    outages as values, and how they are carried out
//	events.go metrics_values.go   what has changed, and the cluster in numbers
//	fork.go snapshot.go snapshot_copy.go snapshot_file.go   copies of a cluster
//	config.go listeners.go Settings, options and listeners; print.go shows them
//	profile.go             older releases and services; internal/profile has their data
//	controller_listener.go where tools reach a controller
//	server_properties.go   the same by Apache Kafka's properties
//	topics.go storage.go await.go await_committed.go inspect.go leak.go
//	group.go share_group.go dead_letters.go transactions.go hanging.go
//	acls.go                ACLs, what they refused, and which are needed
//	authority.go           certificates for tests
//	metrics.go client_metrics.go   the page for Prometheus; what clients push
//	quotas.go logins.go    limits of clients, and the end of their logins
//	internal/              the broker itself; network/doc.go and server/doc.go show the way of a request
package fakebroker
