// Package admin manages a Kafka cluster: topics, configurations, consumer groups and their offsets, records,
// transactions, ACLs, users and quotas.
//
//	cl, err := client.New(client.Seeds("localhost:9092"))
//	if err != nil {
//		return err
//	}
//	defer cl.Close()
//	adm := admin.New(cl)
//	rows, err := adm.EnsureTopics(ctx, []admin.NewTopic{
//		{Name: "orders", Partitions: 6, Replicas: 3, Configs: map[string]string{"retention.ms": "86400000"}},
//	})
//
// [New] makes an [Admin], which needs no Close. [Admin.EnsureTopics] creates the topic, or changes it if it is
// different. Call it when a service starts.
//
// # Common tasks
//
//   - [Admin.ListTopics] and [Admin.DescribeTopics] show topics, and [Admin.DeleteTopics] deletes them.
//   - [Admin.AlterConfigs] changes the configs of topics, brokers and groups.
//   - [Admin.Lag] returns how many records a group still has to read.
//   - [Admin.ResetGroupOffsets] makes a group read records again, or skip them.
//   - [Admin.SetPassword] and [Admin.CreateACLs] give a user access.
//
// [Admin.PlanReset], [Admin.ValidateTopics] and [DryRun] show a change before you make it. The command "ottla" does the
// same from a shell.
//
// # Rows and errors
//
// Most methods return a row for each topic, partition or group. If one fails, its row has the error in Err, and the
// others still succeed. The error of the call is not nil if any row has one, so it is enough to check err. Use
// errors.Is to find the cause:
//
//	if errors.Is(err, errcode.UnknownTopicOrPartition) {
//		log.Print("a topic does not exist")
//	}
//
// # Retries and timeouts
//
// An Admin retries temporary failures, such as a lost connection or a broker that is starting. It stops when ctx ends
// or after default.api.timeout.ms (60 s). If a response is lost, it sends the request again. So CreateTopics can report
// that a topic exists although it has just created it; EnsureTopics handles that.
//
// # Groups
//
// To change the offsets of a group, stop its consumers first: members would commit their own offsets over yours.
//
// DescribeGroups, Lag, ResetGroupOffsets and DeleteGroups work with every kind of group. A share group (a queue) has
// start offsets in place of committed ones: see ListShareGroupOffsets. Its settings are GroupConfigs.
//
// # Transactions
//
// An open transaction blocks consumers with read_committed. ListTransactions finds open transactions, and
// FenceProducers aborts them and stops their producers. A hanging transaction is one that no coordinator knows, so it
// never ends. Abort it like this:
//
//	rows, err := adm.HangingTransactions(ctx, admin.HangingSearch{})
//	for _, h := range rows {
//		err = adm.AbortTransaction(ctx, h.AbortSpec())
//	}
//
// # Replicas and controllers
//
// Reassign moves partitions to other brokers, and ElectLeaders changes their leaders. DescribeQuorum shows the
// controllers; AddVoter and RemoveVoter change them. UnregisterBroker removes a broker that is gone. DescribeFeatures
// and UpdateFeatures finalize an upgrade.
//
// # Old brokers
//
// The methods work with brokers from 2.1 on, unless their comment names a later version. With an older broker the error
// matches client.ErrUnsupportedVersion, and nothing has changed.
//
// # Manual
//
// The guide is https://github.com/ottla-kafka/ottla/blob/main/client/docs/admin.md
package admin

// For maintainers: an Admin has no state beside its client. Each call runs on its caller's goroutine, and waits for any
// goroutines that it starts.
//
// A call with rows is built on rounds, which retries the rows that have a retriable error. atLeaders, atCoordinators and
// atBrokers add the fan-out to several brokers. A row that a response omits gets an error, never a zero value.
//
// The round trips of a call must not grow with its rows: use the batched form of a request, or else sideBySide.
// round_trips_test.go holds the count of each method.
