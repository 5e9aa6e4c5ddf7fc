// Package sdk explores the public API of the SDK against the built-in broker, in virtual time. It looks for clients
// that lose records, stall, or hide either. All code is in test files.
//
//	go test -tags explore                                                  a sample; run these in this directory
//	OTTLA_EFFORT=20000 go test -tags explore -keep-going -timeout 1h       all findings, grouped
//	OTTLA_EFFORT=seed=17 go test -tags explore -run Explore -requests -v   one seed, with its trace
//	ottla test --seeds 501-800 --run 'Explore$' . -- -tags explore         a slice whose seeds repeat exactly
//	ottla test --seed 1 -v --run KnownFailures . -- -tags explore          the known failures
//
// A seed generates a program: options, and steps for two processes and for the cluster. Under "ottla test" it also
// fixes the order of goroutines. OTTLA_EFFORT=seed=100-199 chooses seeds, and -with selects programs by their words.
// With both, all programs run in one process, and a failure repeats only together with the programs before it.
//
// Seeds above 100,000 also use RunBatches, retry topics, an unavailable downstream system, and dead letters in
// pipelines. Seeds above 200,000 have load: long and large sends from several goroutines, thin and long links that
// change, invalid records, a low max.message.bytes, codecs, crowds of callers, and 20,000 records for instant handlers.
// Seeds above 300,000 are services: typed consumers, serdes, interceptors, pools on Deliveries, manual commits beside
// automatic ones, Redrive, and a table of a compacted topic. Their handlers panic, return early, change their batch, or
// fail for every record. Half of them leave the cluster alone, so that the checks know when work must be done.
//
// The sample and a whole range fail unless they have reached split batches, sequence errors and the fast path of Run.
// A slice of fewer than 5,000 seeds is not checked for that, because it may miss them by chance.
//
// A failing seed shrinks to a short program, which is printed as Go. To keep it as a regression test, pass it to run in
// fixed_test.go. Planted bugs prove that the checks can fail.
//
// # Known failures
//
// Package known lists the seeds that fail in the last release too. Such a finding is printed, and the run continues
// with the other checks. After a known stall it leaves out those that need a working consumer. The seed fails if the
// finding exceeds its bound or lacks its evidence, and for any other finding. Only a check that calls
// failUnlessKnownLocked has a measure, and so can be listed.
//
// These failures depend on the order of goroutines. TestKnownFailures tries several orders for each, and says if one no
// longer shows. That is no error: move its seed to fixed_test.go.
//
// # Invariants
//
// The program behaves like a service: it reads again after an error, and seeks in a partition that is halted. After the
// last step all faults end, and each consumer and producer gets new work.
//
//	Safety      Each record is handled, unless the program skipped it. Keys keep their order, and no key is in two
//	            handlers. A paused partition has no calls. The result of a send is true. A pipeline writes each
//	            output once. A table equals a new one. No retry is early. A Seek is obeyed. Offsets outlive a
//	            quiet week.
//	Letters     A dead letter has the bytes of its record, and an error of that very record. It survives retention,
//	            is no input, and reaches its group after Redrive. An outage makes none.
//	Progress    Within progressLimit all records are handled and committed, and sending works again. No retry is
//	            late, and finished records hold up no rebalance.
//	Reasons     Each failed record has a reason of its own. It is invalid, its transaction was aborted, the cluster
//	            refused it, or it has had 95 % of its timeout and neither cluster nor link could take it.
//	Visibility  A skip, a replaced topic, a stall of holdLimit, an overtaken commit, and a consumer that cannot work
//	            each cause a warning or an error.
//	Truth       Health, lag and metrics agree with the cluster, and no false truncation is reported. A hung handler
//	            fails the liveness probe. A chosen wait or an outage does not.
//	Bounds      Requests, handler calls, prefetching, open deliveries, memory, goroutines and the duration of Close
//	            are limited.
//
// It leaves out power failures and unclean elections, which package harness covers, and TLS and consumers of several
// topics. The journal's database is a stand-in, so its SQL is not tested here.
package sdk
