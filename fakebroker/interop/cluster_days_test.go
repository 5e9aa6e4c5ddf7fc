package interop

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/acl"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// The table of bad days runs in virtual time. Three of its days meet Apache Kafka here, in real time.
func TestClusterHasBadDays(t *testing.T) {
	c := startTrio(t, byKafka, "offsets.topic.replication.factor=1")

	t.Run("too few replicas", func(t *testing.T) {
		s := startShift(t, c.addrs(), "replicas", map[string]string{"min.insync.replicas": "3"}, 1, 2, 3)
		victim := 2
		if s.coordinator() == 2 {
			victim = 3
		}
		_ = c.nodes[victim].stop() // Java exits with the code of the signal
		s.requireWait("producer", errcode.NotEnoughReplicas)
		require.ErrorIs(t, *s.sendErr.Load(), errcode.NotEnoughReplicas)
		require.True(t, s.cl.Health(t.Context()).OK)
		c.start(byKafka, victim)
		s.requireHealed(errcode.NotEnoughReplicas)
	})

	t.Run("no coordinator", func(t *testing.T) {
		c.inSync()
		s := startShift(t, c.addrs(), "coordinator", nil, 1, 2, 3)
		victim := s.coordinator()
		_ = c.nodes[victim].stop() // Java exits with the code of the signal
		s.requireWait("member", errcode.CoordinatorNotAvailable)
		eventually(t, "the member is not ready", func() bool { return !s.cl.Health(t.Context()).OK })
		require.Less(t, s.c.Health().Stuck, time.Minute)
		c.start(byKafka, victim)
		s.requireHealed(errcode.CoordinatorNotAvailable)
	})

	t.Run("lost right", func(t *testing.T) { // on one node: the voters of three would have to be super users
		alone := startSmallKafka(t, nil, []string{"allow.everyone.if.no.acl.found=true",
			"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"})
		s := startShift(t, []string{alone.addr}, "right", nil, 1)
		all := acl.Allow(acl.Everybody, acl.Topic("right"), acl.Describe, acl.Read, acl.Write)
		_, err := admin.New(s.cl).CreateACLs(t.Context(), all[0]) // the others are denied from now on
		require.NoError(t, err)
		s.requireWait("producer", errcode.TopicAuthorizationFailed)
		s.requireWait("consumer", errcode.TopicAuthorizationFailed)
		_, err = admin.New(s.cl).CreateACLs(t.Context(), all[1:]...)
		require.NoError(t, err)
		s.requireHealed(errcode.TopicAuthorizationFailed)
	})
}

// shift is a service that sends a record each second, with a deadline, and consumes its own topic.
type shift struct {
	t       *testing.T
	name    string // of its topic and its group
	cl      *client.Client
	c       *consumer.Consumer
	log     wiretest.Log
	handled atomic.Int64
	sendErr atomic.Pointer[error] // the last one
}

func startShift(t *testing.T, seeds []string, name string, configs map[string]string, replicas ...int32) *shift {
	s := &shift{t: t, name: name}
	var err error
	s.cl, err = client.New(client.Seeds(seeds...), client.Logger(s.log.Logger(slog.LevelWarn)))
	require.NoError(t, err)
	topic := admin.NewTopic{Name: name, Assignment: map[int32][]int32{0: replicas}, Configs: configs}
	_, err = admin.New(s.cl).CreateTopics(t.Context(), topic)
	require.NoError(t, err)

	p, err := producer.New(s.cl)
	require.NoError(t, err)
	s.c, err = consumer.New(s.cl, consumer.Group(name), consumer.Topics(name), consumer.From(consumer.Earliest))
	require.NoError(t, err)
	t.Cleanup(func() {
		s.cl.Close()
		t.Logf("its log:\n%s", &s.log)
	})

	go s.c.Run(t.Context(), func(context.Context, consumer.Record) error {
		s.handled.Add(1)
		return nil
	})
	go func() { // ends with the test
		for tick := time.Tick(time.Second); t.Context().Err() == nil; <-tick {
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			if _, err := p.Send(ctx, producer.Record{Topic: name}); err != nil {
				s.sendErr.Store(&err)
			}
			cancel()
		}
	}()
	s.awaitRecords()
	return s
}

func (s *shift) awaitRecords() {
	before := s.handled.Load()
	eventually(s.t, "records flow", func() bool { return s.handled.Load() > before+2 })
}

func (s *shift) coordinator() int {
	nodes, _, err := s.cl.Coordinators(s.t.Context(), client.GroupCoordinator, s.name)
	require.NoError(s.t, err)
	return int(nodes[s.name].ID)
}

// requireWait checks that the log and the metrics name a cause within 40 s.
func (s *shift) requireWait(role string, code errcode.Code) {
	named := func() bool {
		for _, w := range s.cl.Metrics().Waits {
			if w.Role == role && w.Cause == code.Name() {
				return len(s.log.Lines("work waits", "cause="+code.Name())) > 0
			}
		}
		return false
	}
	began := time.Now()
	require.Eventually(s.t, named, 40*time.Second, 100*time.Millisecond, "%s, %v", role, code)
	s.t.Logf("the %s reports %v after %v", role, code.Name(), time.Since(began).Round(time.Second))
}

// requireHealed waits for records and for the line at the end, and checks that the log was quiet.
func (s *shift) requireHealed(code errcode.Code) {
	cause := "cause=" + code.Name()
	s.awaitRecords()
	eventually(s.t, "the wait is over", func() bool { return len(s.log.Lines("is over", cause)) > 0 })
	eventually(s.t, "the service is ready", func() bool { return s.cl.Health(s.t.Context()).OK })
	require.LessOrEqual(s.t, len(s.log.Lines(code.Name())), 6, fmt.Sprint(&s.log))
}
