// Package admin manages a Kafka cluster: topics, configurations, consumer groups and their offsets, records, transactions, ACLs, users
// and quotas.
//
//	cl, err := client.New(client.Seeds("localhost:9092"))
//	...
//	adm := admin.New(cl)
//	rows, err := adm.EnsureTopics(ctx, []admin.NewTopic{
//		{Name: "orders", Partitions: 6, Replicas: 3, Configs: map[string]string{"retention.ms": "86400000"}},
//	})
//
// This creates the topic, or changes it if it is different. Call it when a service starts.
//
// # Common tasks
//
//	adm.ListTopics(ctx)                                                 // all topics
//	adm.Lag(ctx, "billing")                                             // how many records a group still has to read
//	adm.ResetGroupOffsets(ctx, "billing", admin.ByDuration(time.Hour))  // read the last hour again
//	adm.DeleteTopics(ctx, "orders")                                     // with all records
//
// PlanReset, ValidateTopics and DryRun show a change before you make it. The command "ottla" does the same from a shell.
//
// # Rows and errors
//
// Most methods return a row for each topic, partition or group. If one fails, its row has the error in Err, and the others still
// succeed. The error of the call is not nil if any row has one, so it is enough to check err. Use errors.Is to find the cause:
//
//	if errors.Is(err, errcode.UnknownTopicOrPartition) { ... }
//
// # Retries and timeouts
//
// An Admin retries temporary failures, such as a lost connection or a broker that starts. It stops when ctx ends or after
// default.api.timeout.ms (60 s). If the answer to a request is lost, it sends the request again. So CreateTopics can report that a
// topic exists that it has just created itself; EnsureTopics handles that.
//
// # Groups
//
// To change the offsets of a group, stop its consumers first: members would commit their own offsets over yours.
//
// DescribeGroups, Lag, ResetGroupOffsets and DeleteGroups work with every kind of group. A share group (a queue) has start offsets in place
// of committed ones: see ListShareGroupOffsets. Its settings are GroupConfigs.
//
// # Transactions
//
// An open transaction stops consumers with read_committed. ListTransactions finds open transactions, and FenceProducers ends them
// and stops their producers. If no coordinator knows a transaction, it never ends. End it like this:
//
//	rows, err := adm.HangingTransactions(ctx, admin.HangingSearch{})
//	for _, h := range rows {
//		err = adm.AbortTransaction(ctx, h.AbortSpec())
//	}
//
// # Replicas and controllers
//
// Reassign moves partitions to other brokers, and ElectLeaders changes their leaders. DescribeQuorum shows the controllers; AddVoter and
// RemoveVoter change them. UnregisterBroker removes a broker that is gone. DescribeFeatures and UpdateFeatures are for the end of an upgrade.
//
// # Old brokers
//
// The methods work with brokers from 2.1 on, unless their comment names a later version. With an older broker the error matches
// client.ErrUnsupportedVersion, and nothing has changed.
//
// # For maintainers
//
//	admin.go errors.go          Admin, one request, errors of rows
//	permissions.go              which ACL a refused call needs
//	rounds.go leaders.go brokers.go
//	                            retry the remaining rows; ask the leaders of partitions; ask all brokers
//	topics.go ensure_topics.go describe_topics.go partitions.go records.go offsets.go where.go configs.go alter_configs.go
//	resources.go cluster.go api_versions.go
//	groups.go describe_groups.go remove_members.go group_offsets.go reset_offsets.go lag.go
//	share_groups.go share_offsets.go streams_groups.go
//	                            groups, at their coordinators
//	log_dirs.go                 disks of brokers
//	elections.go reassignments.go quorum.go features.go
//	                            leaders and replicas, controllers, levels of features
//	transactions.go fence_producers.go
//	                            transactional ids, at their coordinators
//	client_metrics.go           which metrics clients push
//	acls.go users.go tokens.go quotas.go
//	                            who may do what, SCRAM users, delegation tokens, client quotas
//	producers.go hanging_transactions.go abort_transaction.go
//	                            producers and transactions of partitions, at their leaders
//	versions.go                 fields that older brokers do not know
package admin
