package zoo

import (
	"context"
	"testing"

	"github.com/IBM/sarama"

	"github.com/ottla-kafka/ottla/consumer"
)

// mainFunc is one process of a service.
type mainFunc func(context.Context, *process) error

// service is one row of the zoo.
type service struct {
	name  string // begins with the client
	main  mainFunc
	setUp func(*testing.T) mainFunc // in place of main
	test  string                    // in place of both: a test that calls EveryDay itself

	// For a correct service, days are its sample. Any other must fail on each of them. The sample has the first.
	days string
	// report must match the output for each of days.
	report string
}

var correct = []service{
	{name: "ottla_billing", test: "TestBillingOnBadDays", days: "service_killed database_hangs_and_deploy"},
	{name: "ottla_sink", main: inGroup(ottla.sink, consumer.Isolation(consumer.ReadUncommitted)), days: "open_transaction",
		report: `an aborted transaction was done`},
	{name: "ottla_grace_period", main: inGroup(ottla.gracePeriod), days: "database_hangs_and_deploy"},
	{name: "ottla_graceful", main: inGroup(ottla.graceful), days: "good_day_and_deploy database_hangs_and_deploy"},
	{name: "ottla_batches", main: inGroup(ottla.batches), days: "database_down_and_deploy"},
	{name: "ottla_retry_topics", main: inGroup(ottla.retryTopics), days: "database_down", report: `but kept in orders-dead: \d+`},
	{name: "ottla_forwarder", main: inGroup(ottla.forwarder), days: "lost_right_to_write full_disk"},
	{name: "ottla_pipe", main: inGroup(ottla.pipe, consumer.Isolation(consumer.ReadCommitted)), days: "service_killed"},
	{name: "ottla_offsets_in_database", main: withClient(ottla.offsetsInDatabase), days: "service_killed"},
	{name: "ottla_abandons_its_worker", main: inGroup(ottla.abandonsItsWorker), days: "good_day_and_deploy"},
	{name: "ottla_ensures_its_topic", main: inGroup(ottla.ensuresItsTopic), days: "missing_topic new_partitions"},
	{name: "ottla_queue", main: inShareGroup(ottla.queue), days: "service_killed"},
	{name: "ottla_slow", main: inGroup(ottla.slow), days: "blackout", report: isSlow},
	{name: "ottla_delays", main: inGroup(ottla.delays), days: "good_day service_killed", report: isSlow},
	{name: "ottla_long_batches", main: inGroup(ottla.longBatches), days: "good_day"},
	{name: "ottla_has_a_cache", main: inGroup(ottla.hasACache), days: "good_day", report: leftGoroutines + `hasACache`},
	{name: "ottla_router", main: withClient(ottla.router), days: "blackout_and_deploy", report: leftGoroutines + `router`},
	{name: "ottla_collects", main: ottlaCollects(writeBatch), days: "good_day_and_deploy"},

	{name: "franz_batches", main: polling(franz.batches, manualCommits...), days: "database_down"},
	{name: "franz_forwarder", main: polling(franz.forwarder), days: "service_killed"},
	{name: "franz_offsets_in_database", main: franzOffsetsInDatabase, days: "service_killed"},
	{name: "franz_transactions", main: franzTransactions, days: "service_killed good_day_and_deploy"},
	{name: "franz_collects", main: franzCollects(writeBatch), days: "good_day_and_deploy"},
	{name: "franz_never_closes", main: franzNeverCloses, days: "good_day_and_deploy", report: leftGoroutines + `kgo`},

	{name: "sarama_sink", main: claiming(sarama.OffsetOldest, claims.sink), days: "service_killed"},
	{name: "sarama_dead_letters", main: claiming(sarama.OffsetOldest, claims.deadLetters), days: "database_down"},

	{name: "kafkago_sink", main: reading(true, kafkaGo.sink), days: "missing_topic"},
	{name: "kafkago_forwarder", main: reading(true, kafkaGo.forwarder), days: "full_disk"},
}

// What the reports say.
const (
	lost           = `lost [1-9].*first lost: id \d+ .*`
	stalled        = `stalled [1-9].*first stalled: id \d+ .*`
	atDeploy       = lost + `in progress when the deploy ended`
	atRebalance    = lost + `when the deploy's new process joined`
	atKill         = lost + `committed, but not done, when the process was killed`
	atExit         = lost + `done only after its process had returned`
	atWrite        = lost + `writes to invoices failed`
	atDatabase     = lost + `calls of the database failed`
	isSlow         = `the service is slow, or waits`
	leftGoroutines = `(?s)the service has left goroutines.*`
	writeTroubles  = "lost_right_to_write full_disk too_few_replicas"
)

// Each of buggy passes the good day.
var buggy = []service{
	{name: "ottla_commits_canceled_write", main: inGroup(ottla.commitsCanceledWrite), days: "good_day_and_deploy",
		report: atDeploy + `.*the ctx of process 1 ends.*cannot write: context canceled`},
	{name: "ottla_commits_canceled_batch", main: inGroup(ottla.commitsCanceledBatch), days: "good_day_and_deploy", report: atDeploy},
	{name: "ottla_ignores_send", main: inGroup(ottla.ignoresSend), days: writeTroubles, report: atWrite},
	{name: "ottla_ignores_database", main: inGroup(ottla.ignoresDatabase), days: "database_down",
		report: atDatabase + `.*cannot insert: the database is down`},
	{name: "ottla_ignores_timeout", main: inGroup(ottla.ignoresTimeout), days: "database_hangs", report: atDatabase},
	{name: "ottla_marks_first", main: inGroup(ottla.marksFirst), days: "database_down", report: atDatabase},
	{name: "ottla_hands_records_on", main: inGroup(ottla.handsRecordsOn), days: "service_killed", report: atKill},
	{name: "ottla_leaves_its_worker", main: inGroup(ottla.leavesItsWorker), days: "good_day_and_deploy", report: atExit},
	{name: "ottla_loader_ignores_database", main: inGroup(ottla.loaderIgnoresDatabase), days: "database_down", report: atDatabase},
	{name: "ottla_ignores_second_send", main: inGroup(ottla.ignoresSecondSend), days: "lost_right_to_write",
		report: lost + `writes to audit, invoices failed`},
	{name: "ottla_commits_the_poll", main: inGroup(ottla.commitsThePoll, consumer.ManualCommit()), days: "service_killed_and_deploy",
		report: atKill},
	{name: "ottla_accepts_first", main: inShareGroup(ottla.acceptsFirst), days: "service_killed", report: atKill},
	{name: "ottla_loop_ends_in_silence", main: inGroup(ottla.loopEndsInSilence), days: "lost_right",
		report: stalled + `has its loop ended.*cannot read`},
	{name: "ottla_drops_revoked_batch", main: ottlaCollects(dropBatch), days: "good_day_and_deploy", report: atRebalance},

	{name: "franz_commits_first", main: polling(franz.commitsFirst, manualCommits...), days: "service_killed", report: atKill},
	{name: "franz_ignores_produce", main: polling(franz.ignoresProduce), days: "lost_right_to_write",
		report: atWrite + `.*cannot produce: TOPIC_AUTHORIZATION_FAILED`},
	{name: "franz_flushes_canceled", main: franzFlushesCanceled, days: "good_day_and_deploy", report: atDeploy},
	{name: "franz_commits_the_rest", main: polling(franz.commitsTheRest, manualCommits...), days: "good_day_and_deploy", report: atDeploy},
	{name: "franz_drops_revoked_batch", main: franzCollects(dropBatch), days: "good_day_and_deploy", report: atRebalance},

	{name: "sarama_marks_after_an_error", main: claiming(sarama.OffsetOldest, claims.marksAfterAnError), days: "database_down",
		report: atDatabase},
	{name: "sarama_ignores_send", main: claiming(sarama.OffsetOldest, claims.ignoresSend), days: writeTroubles, report: atWrite},
	{name: "sarama_starts_at_the_end", main: claiming(sarama.OffsetNewest, claims.sink), days: "new_partitions",
		report: lost + `start at the earliest offset`},

	{name: "kafkago_reads_message", main: reading(true, kafkaGo.readsMessage), days: "service_killed", report: atKill},
	{name: "kafkago_skips_to_the_next", main: reading(true, kafkaGo.skipsToTheNext), days: writeTroubles, report: atWrite},
	{name: "kafkago_watches_no_partitions", main: reading(false, kafkaGo.sink), days: "new_partitions",
		report: stalled + `watch for new partitions`},
}

var unfit = []service{
	{name: "ottla_listens", main: inGroup(ottla.listens), days: "good_day", report: `listens on a socket.*httptest.NewRecorder`},
	{name: "ottla_calls_server", setUp: callsServer, days: "good_day", report: `keeps a socket open.*serde.Transport`},
	{name: "ottla_shares_pool", setUp: sharesPool, days: "good_day", report: `Open and close pools and clients inside the run`},
	{name: "ottla_shares_a_producer", setUp: sharesAProducer, days: "good_day_and_deploy", report: `if processes share a client`},
	{name: "ottla_registers_globally", main: inGroup(ottla.registersGlobally), days: "good_day_and_deploy", report: `share their globals`},
	{name: "ottla_exits", main: inGroup(ottla.exits), days: "database_down", report: `database is down.*log.Fatal, let it return`},
	{name: "ottla_waits_for_signal", main: inGroup(ottla.waitsForSignal), days: "good_day", report: `the days send no signal`},
}
