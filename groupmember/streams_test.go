package groupmember_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

var counting = []groupmember.Subtopology{{ID: "0", Sources: []string{"lines"}, Changelogs: []groupmember.InternalTopic{{Name: "counts"}}}}

// An application is members of a streams group. No two of them may process one task.
type application struct {
	t  *testing.T
	k  *fakebroker.Cluster
	cl *client.Client

	mu     sync.Mutex
	tasks  map[*groupmember.Task]bool
	causes []error
}

func withApplication(t *testing.T, f func(t *testing.T, a *application)) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("lines", 4), fakebroker.Topic("few", 2), fakebroker.Config("group.streams.num.standby.replicas", "1"))
		cl, err := client.New(client.Cluster(k))
		require.NoError(t, err)
		defer cl.Close()
		f(t, &application{t: t, k: k, cl: cl, tasks: map[*groupmember.Task]bool{}})
	})
}

func (a *application) join(port uint16, opts ...groupmember.Option) *groupmember.StreamsMember {
	m, err := groupmember.JoinStreams(a.t.Context(), a.cl, groupmember.Streams{Topology: counting, Endpoint: groupmember.Endpoint{Host: "h", Port: port}},
		append(opts, groupmember.Group("app"))...)
	require.NoError(a.t, err)
	go func() { // ends with the member
		for task, err := range m.Tasks(context.Background()) {
			if err == nil {
				task.Go(func(ctx context.Context) { a.work(ctx, task) })
			}
		}
	}()
	return m
}

func (a *application) work(ctx context.Context, task *groupmember.Task) {
	a.mu.Lock()
	for other := range a.tasks {
		assert.False(a.t, other.ID == task.ID && other.Role == groupmember.TaskActive && task.Role == other.Role, "task %s runs twice", task.ID)
	}
	a.tasks[task] = true
	a.mu.Unlock()
	task.Report(3, 9)
	<-ctx.Done()
	lost := errors.Is(context.Cause(ctx), groupmember.ErrLost)
	if !lost {
		time.Sleep(7 * time.Second) // longer than a heartbeat
	}
	err := task.Commit(context.Background(), map[string]groupmember.Offset{"lines": {At: 5}})
	if lost || task.Role != groupmember.TaskActive {
		assert.ErrorIs(a.t, err, groupmember.ErrNotOwned)
	} else {
		assert.NoError(a.t, err)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.tasks, task)
	a.causes = append(a.causes, context.Cause(ctx))
}

// settles waits, wants so many tasks to run, and returns why tasks have ended meanwhile.
func (a *application) settles(active, standby int) error {
	a.t.Helper()
	time.Sleep(70 * time.Second)
	a.mu.Lock()
	defer a.mu.Unlock()
	n := map[groupmember.TaskRole]int{}
	for task := range a.tasks {
		n[task.Role]++
	}
	require.Equal(a.t, []int{active, standby}, []int{n[groupmember.TaskActive], n[groupmember.TaskStandby]})
	defer func() { a.causes = nil }()
	return errors.Join(a.causes...)
}

func TestTasksAreHandedOver(t *testing.T) {
	for _, lossy := range []bool{false, true} {
		withApplication(t, func(t *testing.T, a *application) {
			for n := 2; lossy && n < 200; n += 2 { // the group sends an assignment once, and those responses are lost
				a.k.Inject(fault.On(wire.KeyStreamsGroupHeartbeat).Nth(n).LoseResponse())
			}
			first := a.join(1)
			require.NoError(t, a.settles(4, 0))
			second := a.join(2)
			require.ErrorIs(t, a.settles(4, 4), groupmember.ErrRevoked)
			require.Len(t, first.Peers(), 2)
			moved := second.Peers()[1]
			require.Equal(t, uint16(2), moved.Endpoint.Port)
			require.Len(t, moved.Standby, 2)
			committed, err := second.Committed(t.Context(), moved.Active...)
			require.NoError(t, err)
			require.Len(t, committed, 2)

			resp, err := a.cl.Request(t.Context(), client.Coordinator(client.GroupCoordinator, "app"), &message.StreamsGroupDescribeRequest{GroupIds: []string{"app"}})
			require.NoError(t, err)
			require.EqualValues(t, 9, resp.(*message.StreamsGroupDescribeResponse).Groups[0].Members[0].TaskEndOffsets[0].Offset)

			first.StopApplication()
			require.NoError(t, first.Close())
			require.ErrorIs(t, a.settles(4, 0), groupmember.ErrClosed)
			require.Equal(t, groupmember.StatusShutdown, second.Status()[0].Kind)
		})
	}
}

func TestTasksAreLostWithTheSession(t *testing.T) {
	withApplication(t, func(t *testing.T, a *application) {
		m := a.join(1)
		require.NoError(t, a.settles(4, 0))
		require.NoError(t, a.k.FenceMember(t.Context(), "app", m.ID()))
		require.ErrorIs(t, a.settles(4, 0), groupmember.ErrLost)
		require.NoError(t, a.k.Kill(t.Context()))
		require.ErrorIs(t, a.settles(0, 0), groupmember.ErrLost)
		require.NoError(t, a.k.Restart(t.Context()))
		require.NoError(t, a.settles(4, 0))
	})
}

func TestStaticStreamsMemberKeepsItsTasks(t *testing.T) {
	withApplication(t, func(t *testing.T, a *application) {
		a.join(1)
		m := a.join(2, groupmember.InstanceID("two"))
		_ = a.settles(4, 4)
		_, err := groupmember.JoinStreams(t.Context(), a.cl, groupmember.Streams{Topology: counting}, groupmember.Group("app"), groupmember.InstanceID("two"))
		require.ErrorIs(t, err, errcode.UnreleasedInstanceId)
		require.NoError(t, m.Close())
		time.Sleep(20 * time.Second)
		a.join(2, groupmember.InstanceID("two"))
		require.NotErrorIs(t, a.settles(4, 4), groupmember.ErrRevoked)
	})
}

func TestBadTopologiesAreExplained(t *testing.T) {
	withApplication(t, func(t *testing.T, a *application) {
		a.join(1)
		_, err := groupmember.JoinShare(t.Context(), a.cl, groupmember.Group("queue"), groupmember.Topics("lines"))
		require.NoError(t, err)
		both := []string{"lines", "few"}
		for _, c := range []struct {
			group string
			part  groupmember.Subtopology
			want  string
		}{
			{"a", groupmember.Subtopology{Sources: []string{"linse"}}, "status 1: .*linse"},
			{"b", groupmember.Subtopology{Sources: both, Copartitioned: [][]string{both}}, "status 2: .*few=2, lines=4"},
			{"app", groupmember.Subtopology{Sources: both}, "another topology: delete the group, or use another name"},
			{"c", groupmember.Subtopology{Patterns: []string{"l.*"}}, "Regular expressions.*name the topics in Sources"},
			{"d", groupmember.Subtopology{Sources: both[:1], Copartitioned: [][]string{both}}, "topic few in Copartitioned"},
			{"e", groupmember.Subtopology{}, "reads nothing"},
			{"queue", groupmember.Subtopology{Sources: both}, "it is a share group, and this member needs a streams group"},
		} {
			statuses := ""
			c.part.ID = "0"
			m, err := groupmember.JoinStreams(t.Context(), a.cl, groupmember.Streams{Topology: []groupmember.Subtopology{c.part},
				OnStatus: func(s groupmember.Status) { statuses += fmt.Sprintf("status %d: %s\n", s.Kind, s.Detail) }}, groupmember.Group(c.group))
			if err == nil {
				err = m.Close()
			}
			require.Regexp(t, c.want, fmt.Sprint(statuses, err))
		}
	})
}
