// Package harness checks pipelines.
//
// EveryCrash kills a pipeline at each of its steps, and proves that it processes each record exactly once all the same:
//
//	func TestBilling(t *testing.T) {
//		k := fakebroker.Start(t, fakebroker.Topic("orders", 2), fakebroker.Topic("invoices", 2))
//		writeOrders(t, k)                                                   // a few records are enough
//		harness.EveryCrash(t, k, func(ctx context.Context, k *fakebroker.Cluster) error {
//			cl, err := client.New(client.Cluster(k), client.Logger(slog.New(slog.DiscardHandler)))
//			if err != nil {
//				return err
//			}
//			defer cl.Close()
//			return billing(ctx, cl)                                     // your pipeline: it returns when ctx ends
//		}, "orders", "invoices", harness.Group("billing"))
//	}
//
// A small pipeline has about 130 such crashes. They take a second or two. This is what a pipeline without transactions gets:
//
//	the worker was killed before the broker applied Produce request 2 (topic invoices): not exactly once: in 3 · out 4 · duplicates 1 · lost 0
//	  duplicate: "a" (orders-0@0, key "") is at invoices-0@0 and invoices-0@1
//	repeat it: go test -run '^TestBilling$/^worker_killed_before_Produce-2$'
//
// RandomFaults runs any test with faults that a seed draws. If the test fails, it prints the few faults that are necessary, as code:
//
//	6 orders instead of 5
//	These faults are enough:
//		k.Inject(fault.On(wire.KeyProduce).Nth(2).LoseResponse())
//
// Both take a cluster with fakebroker.Brokers(3), too. Then other brokers take over from the one that fails.
//
// CheckExactlyOnce checks topics at the end of a test of your own, in which anything may have failed:
//
//	func TestInvoices(t *testing.T) {
//		k := fakebroker.Start(t, fakebroker.Topic("orders", 6), fakebroker.Topic("invoices", 6))
//		// write orders, run several workers, call k.Restart, wait until they have finished
//		harness.CheckExactlyOnce(t, k, "orders", "invoices", harness.Group("billing"))
//	}
//
// It works with any cluster. See [Seeds].
//
// A [Recorder] finds more: records that were read too early or in the wrong order, and by which worker. See package history.
//
// # For maintainers
//
//	exactly_once.go exactly_once_read.go exactly_once_compare.go   CheckExactlyOnce
//	every_crash.go every_crash_point.go every_crash_run.go         EveryCrash: which crashes, what they are, one run
//	random_faults.go random_faults_kinds.go                        RandomFaults
//	copies.go                                                      copies of a cluster in virtual time, for both
//	recorder.go recorder_txn.go                                    Recorder and Tx
//
// The tests of this package run whole clients against the broker in virtual time. Package fakebroker/internal/sim runs the
// protocol alone, with far more seeds.
//
//	go test ./fakebroker/harness -run TestTrials -seeds 500             exactly once under faults: a history, a comparison and an
//	                                                                    audit of the logs find nothing
//	go test ./fakebroker/harness -run TestClusterTrials -seeds 1000 -v  the same with three to five brokers and their outages; the
//	                                                                    ledgers of quorum and replicas see each step. Every
//	                                                                    second seed compacts, deletes and moves while replicas are away
//	go test ./fakebroker/harness -run TimesToRecovery -v                how long clients wait in a failover; -real-time -parallel 8
//	go test ./fakebroker/harness -run TestMutants -v                    the bank of mistakes, and which seed finds each
//	go test ./fakebroker/harness -run TestMutants -v -seeds 500         all of them, from seed 0 on
//	go test ./examples/pipeline -run TestEveryCrash -points 10000 -v    what users get: EveryCrash with 10,000 crashes
//	go test ./fakebroker/harness -run TestEveryCrashOfEachSetup         the same with each group protocol and transaction.version
//	go test ./fakebroker/harness -run TestEveryCrashPoint -points 0 -v  crashes that EveryCrash does not have, such as power cuts
//	go test ./fakebroker/harness -run TestChurn -churn-seeds 500        groups that come and go
//	go test ./fakebroker/harness -run ManyLogins -session-records 1000000 -v    logins that end each second
//	go test ./fakebroker/harness -run TestADay -token-hour 1h           no tokens for hours
//	go test ./fakebroker/harness -run TestPause -v                      how long consumption stands still in a rebalance
//
// TestMutants, -mutant and -points-bug need the build overlay of fakebroker/internal/mutants; its doc.go has the commands.
//
// Their flags:
//
//	-seeds N          TestTrials runs seeds 0 to N-1 (default: 3, with OTTLA_EFFORT=full 16); TestMutants tries so many for each mistake,
//	                  from 0 on, and leaves out no mistake (default: up to 500 from the seed that is known to find it, without
//	                  those that take dozens; one in twelve unless OTTLA_EFFORT=full)
//	-mutant TEXT      TestMutants tries the mistakes that have TEXT in their names; with OTTLA_SEED, TestTrials makes the one that
//	                  is called TEXT or alone has it in its name. TEXT that no name has is an error, which lists them
//	-log              with OTTLA_SEED, a trial prints the logs of brokers and clients
//	-level N          transaction.version 1 or 2 in all trials (default: drawn by the seed)
//	-points N         TestEveryCrashPoint and TestEveryCrashOfEachSetup go through about N points of each kind in each set-up
//	                  (default 1, and two set-ups unless OTTLA_EFFORT=full); 0: all, about a minute
//	-points-bug TEXT  ... with a broker that makes this mistake: they have to fail
//	-points-log       TestEveryCrashPoint shows requests and the broker's log
//	-churn-seeds N    TestChurn runs seeds 0 to N-1 (default: 6, with OTTLA_EFFORT=full 20)
//	-session-records N, -token-hour D    how much, and how long, TestAPipelineOverManyLogins and TestADayWithoutTokensForHours work
//
// One seed is named in one way. `ottla test` also lets it decide the schedule, so that it does the same each time:
//
//	ottla test --seeds 500 ./fakebroker/harness -run 'TestTrials|TestChurn'    many seeds, each in a schedule of its own
//	ottla test --seeds 20000 ./fakebroker/harness -run TestClusterTrials       the long run of clusters: up to two CPU hours
//	ottla test --seed 17 ./fakebroker/harness -run TestTrials -v               one again, and everything that happens in it
//	ottla test --seeds 500 ./fakebroker/harness -run TestTrials -- -mutant "marker twice"    which seed finds that mistake?
//	OTTLA_SEED=17 go test ./fakebroker/harness -run TestTrials -v              the same faults, in the runtime's order
package harness
