// Package interop holds the tests that need more than Go: Apache Kafka itself and other people's clients, all on
// loopback. It is a module of its own, so that none of them become requirements of the project.
//
// The tests read variables, which .ci/install prints:
//
//	OTTLA_KAFKA_LIBS   directory with Apache Kafka's jars (Java 17 on the PATH)
//	OTTLA_PYTHON       python with confluent-kafka and kafka-python
//	OTTLA_AVRO_LIBS    directory with Apache Avro's jars
//	OTTLA_PROTOBUF_LIBS directory with protobuf-java
//	OTTLA_JAVA_LINT    directory with google-java-format and Checkstyle
//	OTTLA_NODE_MODULES directory with packages for node
//
// and run as  eval "$(bash .ci/install | sed 's/^/export /')"; cd fakebroker/interop && go test ./...
//
// With -short, as in the stage interop, the tests that start Java many times are left out; the part interop-all runs them.
// Apache Kafka's broker applies a change some time after its controller has acknowledged it, so a plug-in holds requests
// until then: see caught_up_test.go.
//
// processes_test.go starts and stops children and chooses ports, harness_test.go starts brokers and Java's tools,
// certificates_test.go makes the certificates of a run. What is compared:
//
//	conformance_*_test.go  raw requests to both brokers, told as scenarios; conversation_test.go maps what brokers make up
//	tools_test.go          Apache Kafka's command line tools on both brokers: output, errors, exit codes
//	peers_test.go          kcat, confluent-kafka, kafka-python and franz-go produce and consume
//	roundtrip_test.go      every client reads our batches and we read theirs, with each codec
//	codecs_test.go         Java's lz4 and snappy read thousands of edge cases from our encoders; peers/Decompress.java asks them
//	shapes_test.go         records, topic names and partition counts at their limits
//	security_test.go       TLS and SASL/PLAIN
//	doctor_test.go         ottla doctor finds what is wrong with an Apache Kafka
//	acls_test.go           Apache Kafka's tools for ACLs, SCRAM users and quotas on both brokers
//	logins_test.go         SCRAM and tokens at Apache Kafka, and logins that fail
//	node_logins_test.go    our nodes log in at Apache Kafka; controller_test.go has its broker log in at our controller
//	acl_questions_test.go  both authorizers decide the same; peers/AclJudge.java asks Apache Kafka's
//	who_may_come_test.go   a data directory with users, tokens, ACLs and quotas goes from Apache Kafka to ottla and back
//	dynamic_security_test.go  keys and logins that are altered while both brokers run; tokens_tool_test.go has delegation tokens there
//	telemetry_test.go      metrics that clients push
//	log_dirs_test.go       three log dirs, a log that moves, a disk that breaks
//	identity_test.go       Kerberos, an identity provider and delegation tokens at both brokers; client_certificates_test.go has those
//	login_ways_test.go     every mechanism, with and without TLS, by our client, Java's and kcat, at both brokers
//	files_test.go          the example roundtrip, DumpLogSegments on every file, kill -9
//	compaction_test.go     both brokers compact copies of one directory: what is left
//	shared_dir_*_test.go   both brokers take turns on one data directory, and each goes on with what the other wrote
//	transactions_*_test.go TransactionsCommand and DumpLogSegments, brokers that finish each other's transactions, and pipelines of
//	                       seven makes whose processes are killed; transactions_workers_test.go has those in Go
//	                       transactions_transform_test.go kills and freezes processes that run Session.Transform
//	                       transactions_writer_test.go kills a service with a txn.Writer, and its broker
//	groups_*_test.go       fleets of members of many makes, restarts below them, Kafka's tools for groups, consumers that are no members
//	                       groups_last_release_test.go deploys this tree into a group of the last release, and rolls it back
//	                       groups_bad_records_test.go has workers that keep up beside bad records
//	journal_*_test.go      the outbox with PostgreSQL: its defaults, also with ACLs and PgBouncer; pods that are killed or frozen at
//	                       each step; promotions and restores; the upgrade from v0.7.0; isolation levels; examples/orders
//	sink*_test.go          examples/sink with PostgreSQL and with files, through crashes; its rate beside franz-go
//	journals/              stored journals, pgx, backlogs and the manual's recipes, without Apache Kafka
//	streams_shop_test.go   processes of package stream are killed and frozen; streams_takeover_test.go continues the work of
//	                       Kafka Streams, and streams_bench_test.go measures both: .ci/run streams
//	                       streams_enrich_test.go compares examples/enrich with a join of SQLite
//	shares_test.go         share consumers of franz-go, alone and beside ours, empty a queue on both brokers
//	replication_test.go    a broker of ours follows a partition that Apache Kafka leads, and joins its in-sync replicas
//	cluster_*_test.go      three nodes of either make, with the flag -cluster (.ci/run mixed): tools, conformance, the replacement of one make
//	                       by the other, clients under failovers, times and CPU. Some also need the build tag explore
//	old_brokers_test.go    the SDK with older versions of Apache Kafka, when OTTLA_OLD_KAFKA names them: .ci/run old
//	old_dirs_test.go       ottla on their data directories, likewise
//	console_test.go        the console in front of Apache Kafka; console/ has it in a browser
//	manual/                the pages of the manual, without Apache Kafka
//	registry/              clients of schema registries, and Apache Avro: tests of their own, without Apache Kafka
//	fixtures/              pytest, JUnit and Node with the control API; its OpenAPI file: .ci/run control
//	record/                a command that makes the test data that comes from Apache Kafka: .ci/run record
//	hosts/                 three nodes in network namespaces, without Apache Kafka: .ci/run hosts
//	bench/                 a command that measures our client and broker beside their peers: .ci/run bench
//	*bench*_test.go        benchmarks of what that command has no row for, such as queues, the journal and failovers
package interop
