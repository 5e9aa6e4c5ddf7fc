package groupmember_test

import (
	"context"
	"fmt"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/groupmember"
)

// lines is a broker inside the program, with a topic "lines" of two partitions. Its groups assign at once.
func lines() (cl *client.Client, end func()) {
	k, err := fakebroker.New(fakebroker.Topic("lines", 2), fakebroker.Config("group.share.assignment.interval.ms", "0"),
		fakebroker.Config("group.streams.assignment.interval.ms", "0"), fakebroker.Config("group.streams.initial.rebalance.delay.ms", "0"))
	if err != nil {
		panic(err)
	}
	if cl, err = client.New(client.Cluster(k)); err != nil {
		panic(err)
	}
	return cl, func() { cl.Close(); k.Close() }
}

func ExampleJoinStreams() {
	ctx := context.Background()
	cl, end := lines()
	defer end()
	m, err := groupmember.JoinStreams(ctx, cl, groupmember.Streams{Topology: []groupmember.Subtopology{
		{ID: "0", Sources: []string{"lines"}, Sinks: []string{"words"}},
		{ID: "1", Repartitioned: []groupmember.InternalTopic{{Name: "words", Partitions: 1}}, Changelogs: []groupmember.InternalTopic{{Name: "counts"}}},
	}}, groupmember.Group("wordcount"))
	if err != nil {
		fmt.Println(err)
		return
	}
	defer m.Close()
	for task, err := range m.Tasks(ctx) {
		if err != nil {
			fmt.Println(err)
			return
		}
		fmt.Println(task.Role, task.ID, "reads", task.Topics)
		task.Go(func(ctx context.Context) {
			<-ctx.Done() // process records until then
			if err := task.Commit(context.WithoutCancel(ctx), map[string]groupmember.Offset{task.Topics[0]: {At: 0}}); err != nil {
				fmt.Println(err)
			}
		})
		if task.ID.Subtopology == "1" {
			break // a service stays in the loop
		}
	}
	// Output:
	// active 0_0 reads [lines]
	// active 0_1 reads [lines]
	// active 1_0 reads [words]
}

func ExampleJoinShare() {
	ctx := context.Background()
	cl, end := lines()
	defer end()
	m, err := groupmember.JoinShare(ctx, cl, groupmember.Group("printers"), groupmember.Topics("lines"))
	if err != nil {
		fmt.Println(err)
		return
	}
	defer m.Close()
	for parts, err := range m.Assignments(ctx) {
		fmt.Println(parts, err)
		break
	}
	// Output: [lines-0 lines-1] <nil>
}

func ExampleStartShare() {
	cl, end := lines()
	defer end()
	m, err := groupmember.StartShare(cl, groupmember.Group("printers"), groupmember.Topics("lines"))
	if err != nil {
		fmt.Println(err)
		return
	}
	fmt.Println(m.Close(), context.Cause(m.Context()))
	// Output: <nil> group member is closed
}
