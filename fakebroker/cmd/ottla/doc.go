// Command ottla is a Kafka broker and a set of tools for any Kafka cluster, in one binary.
//
//	ottla dev [--no-registry] [--no-console] [--listen HOST] [FLAGS OF SERVE]
//	ottla serve [server.properties] [--brokers 3] [--port 9092] [--data DIR] [--topic NAME:PARTITIONS]
//	ottla topics list | create | ensure | describe | alter | reassign | elect-leaders | delete-records | delete
//	ottla produce TOPIC [FILE...] [-k SEP] [--input jsonl] [--value-schema latest] [--txn-id ID]
//	ottla consume TOPIC... [-g GROUP] [-o start|end|-N|@TIME|P:N] [-n N] [-e] [-f FORMAT] [-o jsonl] [--decode]
//	ottla consume TOPIC... --share-group GROUP [--ack accept|release|reject] [-n N]
//	ottla copy TOPIC TARGET [-o WHERE] [--until WHERE] [--filter TEXT] [--to-brokers HOST:PORT] [--create] [--register] [--dry-run]
//	ottla groups list | describe | members | lag | offsets | reset-offsets | delete-offsets | config | delete
//	ottla redrive DEAD-LETTER-TOPIC [--to RETRY-TOPIC] [--error TEXT -g GROUP] [--execute]
//	ottla streams reset APPLICATION [--yes]
//	ottla txns list | describe | hanging | abort
//	ottla producers describe TOPIC[:P,P...]
//	ottla log-dirs describe | move
//	ottla brokers list | describe | config | unregister
//	ottla quorum describe | replication | add-voter | remove-voter
//	ottla features list | set
//	ottla acls list | set | delete | check PRINCIPAL OPERATION RESOURCE
//	ottla users list | set | delete
//	ottla client-metrics list | set | delete
//	ottla tokens list | create | renew | expire
//	ottla quotas list | set | delete
//	ottla registry serve | subjects | versions | schema | compatibility | check | register | delete
//	ottla console [--registry URL] [--read-only] [--listen HOST] [--port 8080]
//	ottla profiles list | set | use | describe | delete
//	ottla doctor [--config FILE] [--read TOPIC] [--write TOPIC] [-g ID]
//	ottla test [--seeds N | --seed N [-v]] [PACKAGE...] [-run REGEXP] [-- FLAGS OF GO TEST]
//	ottla dump-log FILE...
//	ottla completion bash | zsh | fish
//	ottla version
//
// Each command has --help. The manual is in fakebroker/docs:
//
//   - connecting.md: addresses, credentials, profiles and token commands
//   - cli.md: daily jobs
//   - copying.md: moves, compacted topics and schemas
//   - tools-reference.md: input, output, exit codes, and the habits of other tools
//   - running.md and configuration.md: brokers on one machine or several, compose files, TLS, SASL and ACLs
//   - control.md and any-language.md: reset, faults and waits for tests in other languages
//   - registry.md, console.md and limits.md
//
// # Everything for development
//
//	$ ottla dev --topic orders:6
//	Kafka      localhost:9092 (3 brokers)        export KAFKA_BOOTSTRAP_SERVERS=localhost:9092
//	Registry   http://localhost:8081             export SCHEMA_REGISTRY_URL=http://localhost:8081
//	Console    http://localhost:8080             metrics: /metrics
//	Data       in memory, gone at the end        keep it: --data DIR
//
// All parts respond when these lines appear. If a port is taken, nothing starts and the exit code is 1.
//
// With --listen 0.0.0.0 each client is given the address that it connected to, so advertised.listeners is not needed.
// Only behind a port mapping or a tunnel, set KAFKA_ADVERTISED_LISTENERS to the address that clients see.
// 'ottla dev --help' lists the variables.
//
// # Tools at a controller
//
// 'ottla quorum describe' shows the addresses for Apache Kafka's --bootstrap-controller. By default they are free ports of loopback, with the
// TLS and logins of the brokers. For another address or other security, name a controller listener in server.properties.
//
// # A cluster of processes
//
// With --brokers 3 all nodes are in one process. With --procs each is a process of its own:
//
//	ottla serve --brokers 3 --procs --data cluster
//
// The brokers listen on the ports 9092 to 9094, and their controllers on 9095 to 9097. The command prints the process id and the command
// line of each node. Kill a node, watch your clients, and start it again with that line. Ctrl-C stops the nodes that the command has started.
// As at Apache Kafka, a node that was killed waits up to 9 s for its old session to end (broker.session.timeout.ms).
//
// To lose a disk, stop a node and empty its directory. With --brokers, a start is refused unless most controllers still
// have their data.
//
// # Several machines
//
// Start each node as running.md shows. No directory needs formatting. A new cluster waits for all its voters, so that
// two missing mounts cannot found a second one. --roles controller makes a node that is only a controller.
//
// With --new-cluster on one voter, a majority is enough. A node that is not in --voters is only a broker, and needs
// --host. Pass --cluster-id only at the first start, or nodes with empty disks could found a second cluster with that id.
//
// --tls, --sasl and --acl also secure what nodes say to each other. They trust DIR/ca.pem, and a new certificate has
// all hosts that the flags name, so copy the first node's DIR to the others. Nodes log in as the first user of --sasl,
// who must be a super user. For anything else, give each node a server.properties as for Apache Kafka.
//
// Nodes of Ottla and of Apache Kafka 4.4 can be in one cluster. To replace one, stop it, and run 'ottla serve' with its server.properties. Wait
// until all replicas are in sync before you take the next one. The way back is the same.
//
// # Lost disks, and brokers that leave
//
// To replace a disk, start its node with the same flags on an empty directory. Wait until all replicas are in sync before
// you take the next one. In a dynamic quorum, also run 'ottla quorum remove-voter' and 'add-voter' for it.
//
// If most voters have lost their disks, a static quorum waits for all voters and copies the longest metadata log, which may
// lack the newest changes. A dynamic one has no active controller until the directories are restored. If all have, they
// found a cluster with a new id, which old directories refuse. So give each controller of a dynamic quorum --join.
// A voter that has partitions but no metadata founds no cluster without --new-cluster.
// A dynamic quorum stores host names, so change those of one controller at a time.
//
// To remove a broker, move its replicas with 'ottla topics reassign', stop it, and run 'ottla brokers unregister'. Until
// then, new topics may get replicas on it.
//
// # Stops and power cuts
//
// When the broker stops, it flushes its logs to disk. On Linux with 16 or more written logs it calls syncfs, which also
// flushes the data of other programs. A stop that makes no progress for 30 s is given up, and the next start recovers the
// logs as after a crash.
//
// If all brokers lose power at once, they can lose the end of a transaction. That transaction then hangs: it does not time
// out, and read_committed consumers stop at its first record. Find it with 'ottla txns hanging', and abort it.
//
// In a compacted topic, compaction may have removed the transaction's records from some replicas. Such a replica does not
// know the transaction, so the abort fails while it is the leader. Move the lead to one that knows it, and abort again.
//
// # From a static to a dynamic quorum
//
// The controllers of --voters (controller.quorum.voters) cannot change. Those of a dynamic quorum can. This cluster is static:
//
//	ottla serve --node-id 1 --port 9091 --data node-1 --voters 1@localhost:9191,2@localhost:9192,3@localhost:9193
//	ottla serve --node-id 2 --port 9092 --data node-2 --voters 1@localhost:9191,2@localhost:9192,3@localhost:9193
//	ottla serve --node-id 3 --port 9093 --data node-3 --voters 1@localhost:9191,2@localhost:9192,3@localhost:9193
//
// First raise kraft.version, while all controllers run. There is no way back:
//
//	ottla features set kraft.version=1 --execute
//
// Then stop one node after the other, and start it with --join (controller.quorum.bootstrap.servers) instead of --voters:
//
//	ottla serve --node-id 1 --port 9091 --data node-1 --controller localhost:9191 --join localhost:9192,localhost:9193
//	ottla serve --node-id 2 --port 9092 --data node-2 --controller localhost:9192 --join localhost:9191,localhost:9193
//	ottla serve --node-id 3 --port 9093 --data node-3 --controller localhost:9193 --join localhost:9191,localhost:9192
//
// Now a new controller can take the place of another one:
//
//	ottla serve --node-id 4 --port 9094 --data node-4 --controller localhost:9194 --join localhost:9192,localhost:9193
//	ottla quorum add-voter 4 localhost:9194
//	ottla quorum remove-voter 1 --execute
//
// With --config controller.quorum.auto.join.enable=true a controller adds itself. Stop such a controller before you remove it.
//
// # Coming from ZooKeeper
//
// Ottla has no ZooKeeper, like Apache Kafka 4. It refuses the data directories of such brokers, and zookeeper.connect
// without process.roles.
//
//  1. Upgrade the cluster to Apache Kafka 3.9, the last release with both ZooKeeper and KRaft.
//  2. Migrate it to KRaft with that release, as its documentation says, and finish the migration.
//  3. Upgrade it to Apache Kafka 4.4. Then nodes of Ottla can join it, or replace its nodes.
//
// Clients and the other commands need none of this. They work with brokers from 2.1 on.
package main
