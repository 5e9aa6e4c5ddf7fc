// Command ottla is a Kafka broker and a set of tools for any Kafka cluster, in one binary.
//
//	ottla serve [server.properties] [--brokers 3] [--port 9092] [--data DIR[,DIR...]] [--topic NAME:PARTITIONS] [--config k=v] [--tls DIR] [--sasl USER:PASSWORD] [--acl --superuser USER] [--metrics HOST:PORT]
//	ottla topics list | create | ensure | describe | alter | delete
//	ottla produce TOPIC [FILE...] [-k SEP] [-H NAME=VALUE] [-p N] [-z CODEC] [--input jsonl] [--txn-id ID]
//	ottla consume TOPIC... [-g GROUP] [-o start|end|-N|@TIME|P:N] [-n N] [-e] [-f FORMAT] [-o jsonl] [--isolation read_committed]
//	ottla groups list | describe | members | lag | reset-offsets | delete
//	ottla txns list | describe | hanging | abort
//	ottla producers describe TOPIC[:P,P...]
//	ottla log-dirs describe | move
//	ottla acls list | set | delete | check PRINCIPAL OPERATION RESOURCE
//	ottla users list | set | delete
//	ottla client-metrics list | set | delete
//	ottla tokens list | create | renew | expire
//	ottla quotas list | set | delete
//	ottla registry serve | subjects | schema SUBJECT [VERSION] | check FILE...
//	ottla console [--registry URL] [--read-only] [--listen HOST] [--port 8080]
//	ottla doctor [--config FILE] [--read TOPIC] [--write TOPIC] [-g ID]
//	ottla test [--seeds N | --seed N [-v]] [PACKAGE...] [-run REGEXP] [-- FLAGS OF GO TEST]
//	ottla dump-log FILE...
//	ottla version
//
// Each command has --help.
//
// # Connect
//
// Name a broker with -b HOST:PORT or in OTTLA_BOOTSTRAP. The default is localhost:9092. For TLS and logins, use the properties file of
// a Java client (--command-config FILE) or single properties (-X key=value).
//
// If that fails, ask the doctor. It takes the same flags, connects step by step, and stops at the first thing that is wrong:
//
//	$ ottla doctor -b localhost:9092
//	ok     name         localhost is 127.0.0.1
//	ok     port         localhost:9092 takes connections (310µs)
//	ok     protocol     PLAINTEXT; the broker is like Apache Kafka 4.4
//	WRONG  login        first request to localhost:9092: the other side closed the connection
//	ottla: the broker hung up at the first request after ApiVersions, as it does without a login; this port speaks plaintext and wants
//	a SASL login (SCRAM-SHA-512): set security.protocol=SASL_PLAINTEXT (in Go: client.SASL without client.TLS)
//
// # A secured broker
//
// This one has TLS, logins and ACLs. It makes the certificates, and prints the properties that clients need:
//
//	ottla serve --tls certificates --sasl @users.txt --acl --superuser admin
//
// The file users.txt has a line USER:PASSWORD for each user. So no password is on the command line, where others can read it. The
// variable OTTLA_SASL can have the same lines.
//
// # Apache Kafka's names
//
// With Apache Kafka's flags and output, for scripts that have them:
//
//	ottla kafka-acls --bootstrap-server localhost:9092 --add --allow-principal User:alice --operation Read --topic orders
//	ottla kafka-configs --bootstrap-server localhost:9092 --describe --entity-type users        also clients and ips
//	ottla kafka-client-metrics --bootstrap-server localhost:9092 --describe
//	ottla kafka-delegation-tokens --bootstrap-server localhost:9092 --describe
//
// # Output
//
// Results go to stdout, everything else to stderr. Most commands print a table; -o json and -o jsonl print JSON with the same names.
// 'ottla produce --input jsonl' reads what 'ottla consume -o jsonl' prints, without any loss.
//
// Commands that delete or move something only show it first. Add --yes or --execute to do it.
//
// The exit code is 0 for success, 1 if the operation failed, also in part, 2 for a wrong command line or tests that cannot run, 3 if ottla cannot connect, log in
// or listen, and 130 after Ctrl-C.
//
// # For maintainers
//
// Commands parse flags, call the SDK and print. main.go has the command line, usage.go its errors, connect.go the connection, table.go
// the output, suggest.go the errors about unknown names, when.go times. Each command has a file. The doctor asks Client.Diagnose, whose errors
// say what to change. What 'ottla test' does is in fakebroker/internal/replay.
package main
