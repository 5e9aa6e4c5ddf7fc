// Package sdk explores the public API of the SDK against the built-in broker, in virtual time. It looks for clients
// that lose records, stand still, or hide either. All of it is test files.
//
//	go test -tags explore ./fakebroker/internal/sim/sdk                                        a sample
//	go test -tags explore ./fakebroker/internal/sim/sdk -seeds 20000 -keep-going -timeout 1h   all findings, grouped
//	go test -tags explore ./fakebroker/internal/sim/sdk -run Explore -seed 17 -requests -v     one seed, with its trace
//	ottla test --seeds 500 ./fakebroker/internal/sim/sdk -run Explore -- -tags explore         seeds that repeat exactly
//
// A seed draws a program: options, and steps for two processes and for the cluster. It decides the order of
// goroutines only under "ottla test". The flag -from starts at another seed, and -with selects programs by their words.
//
// Seeds above 100,000 also have RunBatches, retry topics, a system that is down, and dead letters in pipelines.
//
// A failing seed shrinks to a short program, which is printed as Go. To keep it as a test, pass it to run.
//
// # What holds
//
// The program behaves like a service: it reads again after an error, and seeks in a partition that is halted.
// After the last step all disturbances end, and each consumer and producer gets new work.
//
//   - Safety: each record is handled, unless the program has asked to skip it. Keys keep their order.
//     The result of a send is true. A pipeline writes each output once. Dead letters survive retention.
//     No retry is early, and an outage makes no dead letter.
//   - Progress: within progressLimit all records are handled and committed, and sending works again.
//   - No silence: a skip, a replaced topic, and a standstill of holdLimit each have a warning or an error.
//   - Truth: Health, lag and metrics agree with the cluster, and no truncation is reported where there was none.
//   - Bounds: requests, fetching ahead, goroutines, and the time of Close.
//
// It leaves out power cuts and unclean elections, which package harness has, and TLS, compaction and typed consumers.
// The database of the journal is a stand-in, so the journal's SQL is not tested here.
//
// # Map
//
//	program_test.go draw_test.go profile_test.go    programs; the table of actions, and how a seed draws from it
//	explore_test.go report_test.go shrink_test.go   flags, the loop over seeds, and what a failure prints
//	fixed_test.go mistakes_test.go                  seeds of fixed faults; planted mistakes that the checks must find
//	world_test.go                                   one run, and its time limits
//	cluster_test.go topic_test.go input_test.go     the cluster, the life of its topics, and the records to read
//	disturbance_test.go network_test.go             outages, permissions, quotas and addresses
//	process_test.go close_test.go                   a client, its log, and the ways to close it
//	reader_test.go ways_test.go handler_test.go     a consumer, the ways to read, and the handlers
//	retry_test.go                                   batches, retry topics, outages, and dead letters of pipelines
//	steer_test.go subscription_test.go              seeks and pauses; which records a consumer owes
//	table_test.go                                   a table of the input, and CaughtUp
//	send_test.go session_test.go                    producers, transactions and the journal
//	database_test.go statements_test.go             the journal's database
//	check_*_test.go                                 the checks: each second, progress, idle clients, the logs
package sdk
