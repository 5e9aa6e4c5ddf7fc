package harness_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/harness"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// killEach kills one broker after the other. Each leads partitions and coordinates, and one is the active controller.
func (r *replicated) killEach() {
	for id := range int32(3) {
		require.NoError(r.t, r.k.Kill(r.t.Context(), id+1))
		time.Sleep(12 * time.Second) // broker.session.timeout.ms
		require.NoError(r.t, r.k.Restart(r.t.Context(), id+1))
		time.Sleep(5 * time.Second)
	}
}

// TestFailover: brokers end and come back while a producer and a group work. Nothing is lost or doubled, the group reads everything,
// and all replicas have the same bytes at the end.
func TestFailover(t *testing.T) {
	for _, trace := range []struct {
		name string
		note func(r *replicated)
	}{
		{"one after the other is killed", func(r *replicated) { r.killEach() }},
		{"one after the other is cut off, and takes itself for the leader", func(r *replicated) {
			for id := range int32(3) {
				cut := r.k.Net().Split(id + 1) // clients reach it
				time.Sleep(15 * time.Second)
				cut.Heal()
				time.Sleep(5 * time.Second)
			}
		}},
	} {
		t.Run(trace.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newReplicated(t)
				r.create("orders")
				r.every = wiretest.Effort(t, 3*r.every, r.every)
				w := r.work("orders")
				time.Sleep(time.Second)
				trace.note(r)
				time.Sleep(5 * time.Second)
				w.end()
				r.same("orders")
				r.close()
			})
		})
	}
}

// TestTransactionsSurviveFailover: a pipeline reads, processes and writes while one broker after the other is killed, among them the
// coordinators of its group and its transactions. Each record is processed exactly once.
func TestTransactionsSurviveFailover(t *testing.T) {
	wiretest.LongTest(t)
	synctest.Test(t, func(t *testing.T) {
		r := newReplicated(t)
		r.create("in", "out")
		r.every = wiretest.Effort(t, 3*r.every, r.every)
		w := r.work("in")
		check := r.pipe()
		time.Sleep(time.Second)
		r.killEach()
		w.end()
		check()
		r.close()
	})
}

// pipe carries the topic in to out, in transactions. check ends that, and checks that each record was processed exactly once.
func (r *replicated) pipe() (check func()) {
	t := r.t
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() { // until stop
		s, err := txn.New(ctx, r.cl, "upper")
		if err != nil {
			ended <- err
			return
		}
		c, err := consumer.New(r.cl, consumer.Group("g"), consumer.Topics("in"), consumer.From(consumer.Earliest), consumer.Isolation(consumer.ReadCommitted))
		if err == nil {
			err = s.Pipe(ctx, c, func(ctx context.Context, tx *txn.Tx, r consumer.Record) error {
				return tx.Submit(ctx, producer.Record{Topic: "out", Key: r.Key, Value: append([]byte("done "), r.Value...)}, nil)
			})
			err = errors.Join(err, c.Close())
		}
		ended <- errors.Join(err, s.Close())
	}()
	return func() {
		soon, cancel := context.WithTimeout(ctx, time.Minute)
		defer cancel()
		require.NoError(t, r.k.AwaitCommitted(soon, "g", "in"))
		stop()
		require.ErrorIs(t, <-ended, context.Canceled)
		harness.CheckExactlyOnce(t, r.k, "in", "out", harness.Group("g"), harness.AnyOrder(),
			harness.OutIdentity(func(r consumer.Record) string { return strings.TrimPrefix(string(r.Value), "done ") }))
		r.same("out")
	}
}

// TestReplicasMove: a partition moves to other brokers while clients use it, and nothing of it is left on the old ones.
func TestReplicasMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newReplicated(t)
		require.NoError(t, r.k.CreateTopic(t.Context(), fakebroker.TopicSpec{Name: "orders", Partitions: replicatedPartitions, Replicas: 1}))
		w := r.work("orders")
		time.Sleep(time.Second)
		for i := range int32(replicatedPartitions) {
			to := r.k.Leader("orders", i)%3 + 1
			require.NoError(t, r.k.Reassign(t.Context(), "orders", i, to))
			require.Equal(t, to, r.k.Leader("orders", i))
		}
		time.Sleep(time.Second)
		w.end()
		copies := 0
		r.disks.Range(func(disk, _ any) bool {
			infos, err := disk.(vfs.FS).List("/kafka-logs")
			require.NoError(t, err)
			for _, info := range infos {
				if strings.HasPrefix(info.Name, "orders-") && !strings.HasSuffix(info.Name, "-delete") {
					copies++
				}
			}
			return true
		})
		require.Equal(t, replicatedPartitions, copies)
		r.close()
	})
}

// TestAnUncleanLeaderLosesRecords: the last replica in sync is gone, and the topic prefers to go on without it. When it is back, it has
// what the new leader has.
func TestAnUncleanLeaderLosesRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newReplicated(t)
		require.NoError(t, r.k.CreateTopic(t.Context(), fakebroker.TopicSpec{Name: "orders", Partitions: 1, Replicas: 2,
			Configs: map[string]string{"unclean.leader.election.enable": "true", "min.insync.replicas": "1"}}))
		p, err := producer.New(r.cl)
		require.NoError(t, err)
		send := func(value string) {
			_, err := p.Send(t.Context(), producer.Record{Topic: "orders", Value: []byte(value)})
			require.NoError(t, err)
		}
		send("both have it")
		leader := r.k.Leader("orders", 0)
		follower := r.k.InSync("orders", 0)[0] + r.k.InSync("orders", 0)[1] - leader
		time.Sleep(time.Second)
		require.NoError(t, r.k.Kill(t.Context(), follower))
		send("only the leader has it")
		synctest.Wait() // the leader acts on the controller's response, before the metadata has the new ISR
		require.Equal(t, []int32{leader}, r.k.InSync("orders", 0))
		require.NoError(t, r.k.Kill(t.Context(), leader))
		require.NoError(t, r.k.Restart(t.Context(), follower))
		send("after the loss")
		require.NoError(t, r.k.Restart(t.Context(), leader))
		require.NoError(t, r.k.AwaitISR(t.Context(), "orders", 0))
		require.NoError(t, r.k.MoveLeader(t.Context(), "orders", 0, leader))
		records, err := r.k.Records("orders", 0, 0)
		require.NoError(t, err)
		require.Len(t, records, 2)
		require.Equal(t, "both have it, after the loss", string(records[0].Value)+", "+string(records[1].Value))
		require.NoError(t, p.Close())
		r.close()
	})
}

// TestFailoverInRealTime is a small TestFailover outside of virtual time.
func TestFailoverInRealTime(t *testing.T) {
	t.Parallel()
	r := newReplicated(t, fakebroker.Config("broker.session.timeout.ms", "1000"), fakebroker.Config("broker.heartbeat.interval.ms", "200"))
	r.create("orders")
	w := r.work("orders")
	require.NoError(t, r.k.AwaitRecords(t.Context(), "orders", replicatedPartitions-1, 2))
	leader := r.k.Leader("orders", 0)
	require.NoError(t, r.k.Kill(t.Context(), leader))
	_, err := r.k.AwaitLeader(t.Context(), "orders", 0)
	require.NoError(t, err)
	require.NoError(t, r.k.Restart(t.Context(), leader))
	w.end()
	r.same("orders")
	r.close()
}

// TestAFollowerLosesALogDir: the replicas in that log dir leave the ISR, the others stay, and no write waits for them.
func TestAFollowerLosesALogDir(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newReplicated(t, fakebroker.AddLogDir("second"))
		r.create("orders")
		w := r.work("orders")
		time.Sleep(time.Second)
		broken := r.k.InjectDisk(fakebroker.DiskFault{Broker: 2, Dir: "second", Op: fakebroker.DiskWrite, Err: syscall.EIO})
		time.Sleep(10 * time.Second)
		without := 0
		for i := range int32(replicatedPartitions) {
			if !slices.Contains(r.k.InSync("orders", i), 2) {
				without++
			}
		}
		require.NotZero(t, without)
		require.Less(t, without, replicatedPartitions)
		broken.Heal()
		require.NoError(t, r.k.Restart(t.Context(), 2))
		w.end()
		for i := range int32(replicatedPartitions) {
			require.NoError(t, r.k.AwaitISR(t.Context(), "orders", i))
		}
		r.close()
	})
}
