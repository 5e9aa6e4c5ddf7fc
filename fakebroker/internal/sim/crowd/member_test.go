//go:build explore

package crowd

import (
	"context"
	"time"

	"github.com/ottla-kafka/ottla/groupmember"
)

// startMember starts two members of one group, so that there are rebalances.
func startMember(l *life) []subject {
	cl, own := l.client()
	subjects := []subject{own}
	group := groupmember.Group(newID())
	protocol := oneOf(groupmember.ProtocolClassic, groupmember.ProtocolConsumer)
	var lifetime latest[*groupmember.Lifetime]
	for range oneOf(1, 2) {
		opts := append(someOf(groupmember.InstanceID(newID())), group, groupmember.Topics("a", "b"))
		opts = append(opts, groupmember.Protocol(protocol))
		if protocol == groupmember.ProtocolClassic {
			opts = append(opts, groupmember.HeartbeatInterval(5*time.Millisecond))
		}
		m, err := groupmember.Start(cl, opts...)
		l.must(err)
		l.atEnd(m.Close)
		l.ripe = func() bool { return len(m.Assignment()) > 0 }
		subjects = append(subjects, memberCalls(&lifetime).on(m))
	}
	return append(subjects, lifetimeCalls.onLatest(&lifetime))
}

func memberCalls(lifetime *latest[*groupmember.Lifetime]) table[*groupmember.Member] {
	return table[*groupmember.Member]{
		plain: `Assignment Await Claim Commit Committed Config Context Coordinator Generation Rejoin Resume Stall State
			Subscribe SubscribePattern`,
		closers: "Abandon Close Leave Shutdown",
		calls: map[string]func(*life, *groupmember.Member) error{
			"CommitAsync": func(l *life, m *groupmember.Member) error {
				ran, _ := l.once("CommitAsync")
				m.CommitAsync(madeUp[map[groupmember.TopicPartition]groupmember.Offset](l), func(error) { ran() })
				return nil
			},
			"Generations": func(l *life, m *groupmember.Member) error {
				return loop(m.Generations(l.ctx()), lifetime.set)
			},
		},
	}
}

var lifetimeCalls = table[*groupmember.Lifetime]{
	calls: map[string]func(*life, *groupmember.Lifetime) error{
		"Go": func(_ *life, g *groupmember.Lifetime) error {
			g.Go(func(ctx context.Context, _ groupmember.TopicPartition) { <-ctx.Done() })
			return nil
		},
		"Hold": func(l *life, g *groupmember.Lifetime) error {
			_, release := g.Hold(madeUp[groupmember.TopicPartition](l))
			release()
			return nil
		},
	},
}

func startShareMember(l *life) []subject {
	cl, own := l.client()
	m, err := groupmember.StartShare(cl, groupmember.Group(newID()), groupmember.Topics("a", "b"))
	l.must(err)
	l.atEnd(m.Close)
	return []subject{own, shareMemberCalls.on(m)}
}

var shareMemberCalls = table[*groupmember.ShareMember]{
	plain:   "Assignment Context ID Subscribe",
	closers: "Close Shutdown",
	calls: map[string]func(*life, *groupmember.ShareMember) error{
		"Assignments": func(l *life, m *groupmember.ShareMember) error {
			return loop(m.Assignments(l.ctx()), func([]groupmember.TopicPartition) {})
		},
	},
}

func startStreamsMember(l *life) []subject {
	cl, own := l.client()
	app := groupmember.Streams{Topology: []groupmember.Subtopology{{ID: "0", Sources: []string{"a"}}}}
	opts := append(someOf(groupmember.InstanceID("static")), groupmember.Group(newID()))
	m, err := groupmember.JoinStreams(context.Background(), cl, app, opts...)
	l.must(err)
	l.atEnd(m.Close)
	var task latest[*groupmember.Task]
	return []subject{own, streamsMemberCalls(&task).on(m), taskCalls.onLatest(&task)}
}

func streamsMemberCalls(task *latest[*groupmember.Task]) table[*groupmember.StreamsMember] {
	return table[*groupmember.StreamsMember]{
		plain:   "Committed Context ID Peers Status",
		closers: "Abandon Close Leave Shutdown StopApplication",
		calls: map[string]func(*life, *groupmember.StreamsMember) error{
			"Tasks": func(l *life, m *groupmember.StreamsMember) error { return loop(m.Tasks(l.ctx()), task.set) },
		},
	}
}

var taskCalls = table[*groupmember.Task]{
	plain: "Commit Report",
	calls: map[string]func(*life, *groupmember.Task) error{
		"Go": func(_ *life, t *groupmember.Task) error {
			t.Go(func(ctx context.Context) { <-ctx.Done() })
			return nil
		},
	},
}
