// Package groupmember joins consumer groups without reading records. A [Member] gets partitions, gives them up when the
// group wants them back, and commits offsets. Most programs need package consumer instead, which does all this and
// reads the records.
//
// Use groupmember to divide work that is not read through a consumer. Here each partition stands for a shard of a table:
//
//	m, err := groupmember.Join(ctx, cl, groupmember.Group("billing"), groupmember.Topics("shards"))
//	defer m.Close()
//	for g, err := range m.Generations(ctx) {
//		if err != nil {
//			return err
//		}
//		g.Go(func(ctx context.Context, tp groupmember.TopicPartition) {
//			work(ctx, tp.Partition) // until ctx ends
//		})
//	}
//
// [Join] takes a [Group] and its [Topics]. [Member.Generations] yields each new assignment, and its method Go starts
// your function for the partitions. [Member.Commit] stores your progress, and [Member.Close] leaves the group.
//
// # What to know
//
//   - When the group wants a partition back, its ctx ends. The next member gets the partition when your function has returned. So
//     finish what you have begun, commit, and return.
//   - Heartbeats do not depend on your code. If giving up a partition takes longer than RebalanceTimeout (5 minutes), the group
//     drops the member.
//   - A member that cannot reach the group's coordinator gives up its partitions after SessionTimeout (45 s), before another member
//     gets them.
//   - A commit for a partition that the member has lost fails with [ErrNotOwned]. A commit during a rebalance is sent
//     again for the partitions that the member keeps.
//   - The cause of a ctx says why it ended: ErrRevoked, ErrLost, ErrFenced or ErrClosed.
//
// A [RebalanceListener] (option [Listener]) has callbacks in place of contexts. You may use both. Then a partition is
// given up when both are done with it.
//
// # Protocols
//
// [ProtocolAuto] uses the newer protocol (KIP-848) with Apache Kafka 4.0 and later, and the classic one with older
// brokers or when Assignors are set. A group changes its protocol while it runs when members with the other one join.
//
// # Streams groups and share groups
//
// [JoinStreams] joins a streams group (KIP-1071), as Kafka Streams does. You describe which topics the parts of your
// application read and write. The broker creates the topics between them, and gives out tasks: active ones, and
// standbys that keep a copy of the state.
//
//	m, err := groupmember.JoinStreams(ctx, cl, groupmember.Streams{Topology: parts}, groupmember.Group("words"))
//	defer m.Close()
//	for task, err := range m.Tasks(ctx) {
//		if err != nil {
//			return err
//		}
//		task.Go(func(ctx context.Context) { process(ctx, task) }) // until ctx ends
//	}
//
// [JoinShare] joins a share group (KIP-932) without fetching. Most programs need consumer.ShareGroup instead.
package groupmember
