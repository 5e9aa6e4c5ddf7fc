// Package harness checks that a pipeline processes each record exactly once, whatever fails.
//
// [EveryCrash] kills a pipeline at each of its steps, and checks the output after each run:
//
//	func TestBilling(t *testing.T) {
//		k := fakebroker.Start(t, fakebroker.Topic("orders", 2), fakebroker.Topic("invoices", 2))
//		writeOrders(t, k) // a few records are enough
//		harness.EveryCrash(t, k, func(ctx context.Context, k *fakebroker.Cluster) error {
//			cl, err := client.New(client.Cluster(k), client.Logger(slog.New(slog.DiscardHandler)))
//			if err != nil {
//				return err
//			}
//			defer cl.Close()
//			return billing(ctx, cl) // your pipeline: it returns when ctx ends
//		}, "orders", "invoices", harness.Group("billing"))
//	}
//
// A pipeline without transactions fails like this:
//
//	the worker was killed before the broker applied Produce request 2 (topic invoices): not exactly once: in 3 · out 4 · duplicates 1 · lost 0
//	  duplicate: "a" (orders-0@0, key "") is at invoices-0@0 and invoices-0@1
//	repeat it: go test -C /src/billing -run '^TestBilling$/^worker_killed_before_Produce-2$' -v
//
// [RandomFaults] runs any test with random faults. If the test fails, it prints the few faults that cause it, as code:
//
//	6 orders instead of 5
//	These faults are enough:
//		k.Inject(fault.On(wire.KeyProduce).Nth(2).LoseResponse())
//
// Both also take a cluster with fakebroker.Brokers(3). Other brokers then take over from the one that fails.
//
// [Chaos] has many more faults, for tests with steady traffic. [ProducerWorkload] and [ConsumerWorkload] are such tests:
// they check your producer or consumer, with any Go client, for loss, duplicates, order and progress.
//
// [EveryDay] runs a service through the bad days of a cluster, and reports what it has lost, repeated or left waiting.
// With [CallDatabase], its database has bad days too.
//
// [CheckExactlyOnce] compares two topics at the end of a test of your own. With [Seeds] it works with any cluster.
//
// A [Recorder] finds more: records that were read too early or in the wrong order, and by which worker. See package
// history.
package harness

// The tests of this package run whole clients against the broker in virtual time. Package fakebroker/internal/sim runs
// the protocol alone, with far more seeds. Run these with go test ./fakebroker/harness -v -run. A number in
// OTTLA_EFFORT sets their seeds, or the size that is named here:
//
//	TestTrials                     exactly once under faults, checked by a history, a comparison and a log audit
//	TestClusterTrials              the same with outages of three to five brokers, and with the invariants of the quorum
//	                               and the replicas checked at each step; every second seed compacts, deletes and
//	                               reassigns while replicas are away
//	TimesToRecovery                how long clients wait in a failover; also with -real-time -parallel 8
//	TestOttlaInChaos               the producer and the consumer under Chaos
//	TestMutants                    which seed finds each planted bug
//	TestEveryCrashOfEachSetup      EveryCrash with each group protocol and transaction.version
//	TestEveryCrashPoint -points 0  crashes that EveryCrash does not try, such as power cuts
//	TestChurn                      groups that come and go
//	TestPause                      how long consumption stops in a rebalance
//	TestADay                       no tokens for hours; the size is the minutes of an hour
//	ManyLogins                     SASL sessions that expire every second; the size is in records
//
// go test -tags examples ./examples/pipeline -run TestEveryCrash -points 10000 -v runs EveryCrash as users do, with
// 10,000 crashes.
//
// With OTTLA_EFFORT=500, TestMutants tries 500 seeds from 0 for every mutant. By default it tries up to 500 from the
// seed that is known to find the mutant, skips mutants that need dozens, and runs one in twelve unless
// OTTLA_EFFORT=full.
//
// The flags of the tests:
//
//	-mutant TEXT   TestMutants tries the mutants with TEXT in their names. The two tests of crashes, and TestTrials
//	               with OTTLA_SEED, enable the one mutant that TEXT names or matches, and must then fail. If none
//	               matches, the error lists the names.
//	-log           with OTTLA_SEED, prints the logs of brokers and clients. TestEveryCrashPoint prints the requests
//	               and the broker's log.
//	-level N       transaction.version 1 or 2 in all runs (default: chosen by the seed)
//	-points N      TestEveryCrashPoint and TestEveryCrashOfEachSetup try about N points of each kind in each setup,
//	               or all with 0 (default 1, and two setups unless OTTLA_EFFORT=full)
//
// TestMutants and -mutant need the build overlay of fakebroker/internal/mutants; its doc.go has the commands.
//
// OTTLA_SEED selects one seed's faults, unless OTTLA_EFFORT is full. Under ottla test the seed also schedules the
// goroutines, so the run repeats exactly:
//
//	ottla test --seeds 500 ./fakebroker/harness -run 'TestTrials|TestChurn'   many seeds
//	ottla test --seeds 20000 ./fakebroker/harness -run TestClusterTrials      the long run: up to two CPU hours
//	ottla test --seed 17 ./fakebroker/harness -run TestTrials -v              one seed again, with its trace
//	ottla test --seeds 500 ./fakebroker/harness -run TestTrials -- -mutant "marker twice"   which seed finds it?
//	OTTLA_SEED=17 go test ./fakebroker/harness -run TestTrials -v             the same faults, in the runtime's order
