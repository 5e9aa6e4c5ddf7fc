// Package examples holds runnable programs, one directory each, and the tests that keep them and the README true.
//
// Programs to start from. They expect a broker at localhost:9092, such as "ottla dev". Run them in a clone of the
// repository:
//
//	produce     send a record
//	consume     a worker of a consumer group that can be stopped at any time
//	worker      the same for production, in 40 lines: with probes, a time limit and recovery from panics
//	sink        records into a database, 500 at a time
//	retries     calls to an API that fails: outages, Retry-After, retry topics and dead letters
//	pipeline    read, process and write, exactly once
//	wordcount   the same with state, in package txn/stream: counts that survive crashes and rebalances
//	shop        stream processing with a join, hourly windows and a timer, and tests that crash it
//	enrich      orders from change data capture, joined with their customers by a foreign key
//	inorder     retries that keep the order of a key, and let the other keys go on
//	service     an HTTP service that produces and consumes, with probes for liveness and readiness
//	table       a compacted topic as a map in memory
//	since       what was written within the last hour
//	setup       create and change topics at the start of a service
//	secured     TLS and SASL authentication
//	msk         IAM authentication for Amazon MSK
//	avro        records in Avro, with a schema registry
//
// Tests to start from:
//
//	intests     a test with a broker inside, and a suite whose tests share their data
//	secure      a broker with TLS, SASL and ACLs, and which ACLs the application needs
//	synctest    tests in virtual time: a minute without a broker takes no time
//	replay      bugs that show once in many runs, one of them in a failover: seeds find them and repeat them
//
// Demonstrations. They start a broker themselves:
//
//	quickstart  files through Kafka and back, compared
//	eos         a pipeline that is exactly once while workers are killed and a broker crashes
//	failover    the leader of three brokers is killed: what happens when, and how long a producer waits
//	queue       ten workers on one partition, and a poison pill that kills its worker
//	javaconfig  the configuration files of a Java service, used as they are
//	otel        one trace from an HTTP request through Kafka to the handler
//	orders      an HTTP service whose orders are in a database and in Kafka, or in neither, while it is killed
//
// The tests of eos and the four tests to start from are part of "go test ./...". Most programs have tests too, which
// need a tag, because each costs a test binary: go test -tags examples ./examples/shop.
//
// otel and orders are modules of their own: go run -C examples/otel .
package examples
