package harness_test

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

// Topics of the keeper. Each has one partition.
const (
	table   = "table"   // is compacted
	trimmed = "trimmed" // loses records to DeleteRecords and retention, and in some seeds to compaction
)

var (
	keeperTopics      = []string{table, trimmed}
	coordinatorTopics = []string{"__consumer_offsets", "__transaction_state"}
)

// A keeper makes logs drop records while replicas are offline, in every second seed of a cluster:
//
//	clerk      writes, overwrites and deletes keys; deletes records; commits and deletes offsets
//	txnWriter  writes transactions, and aborts some
//	absences   stop or partition a broker for much longer than delete.retention.ms
//	moves      start, replace and cancel reassignments
//
// A key is used only for a short time, so that no later record hides what a replica has missed. The checks are in
// trial_replicas_test.go. All methods of a nil keeper do nothing.
type keeper struct {
	*several
	compaction   map[string]string // topic configs
	coordinators bool              // their topics are compacted, too

	book    sync.Mutex // guards what follows
	serial  int
	deleted int64 // DeleteRecords has confirmed this log start of trimmed
}

func (c *several) drawKeeper() {
	r := c.tr.random("keeper")
	if r.IntN(2) == 0 || c.tr.mutated {
		return
	}
	c.keeper = &keeper{several: c, coordinators: r.IntN(2) == 0, compaction: map[string]string{"segment.ms": "400",
		"min.cleanable.dirty.ratio": "0.01", "delete.retention.ms": []string{"0", "300", "1500"}[r.IntN(3)]}}
	c.lossy = append(c.lossy, keeperTopics...)
	if c.keeper.coordinators {
		c.lossy = append(c.lossy, coordinatorTopics...)
	}
}

func (k *keeper) settings(s *fakebroker.Settings) {
	if k == nil {
		return
	}
	r := k.tr.random("keeper's topics")
	for _, name := range keeperTopics {
		configs := maps.Clone(k.compaction)
		if configs["cleanup.policy"] = "compact"; name == trimmed {
			configs["cleanup.policy"] = []string{"delete", "compact,delete"}[r.IntN(2)]
			configs["retention.ms"] = []string{"-1", "-1", "6000"}[r.IntN(3)]
		}
		fakebroker.TopicWith(fakebroker.TopicSpec{Name: name, Partitions: 1, Configs: configs})(s)
	}
	maps.Copy(s.Properties, map[string]string{"log.cleaner.backoff.ms": "700", "log.cleaner.io.buffer.size": "4096",
		"log.retention.check.interval.ms": "2000", "replica.fetch.max.bytes": []string{"300", "1048576"}[r.IntN(2)]})
}

// start starts all roles. Outages end with ctx.
func (k *keeper) start(ctx context.Context) {
	if k == nil {
		return
	}
	k.tr.keep("clerk", k.clerk)
	k.tr.keep("teller", k.txnWriter)
	k.tr.keep("absences", func(l *life) error { return k.absences(ctx, l) })
	k.tr.keep("moves", k.moves)
}

// repeat calls step until nothing goes wrong any more. Any step may fail.
func (k *keeper) repeat(l *life, pause time.Duration, step func(ctx context.Context, r *rand.Rand)) {
	for r := k.tr.random(l.id); !k.tr.isCalm() && l.ctx.Err() == nil; l.sleep(time.Duration(1 + r.Int64N(int64(pause)))) {
		ctx, cancel := context.WithTimeout(l.ctx, 3*time.Second)
		step(ctx, r)
		cancel()
	}
}

// key returns one of the last few keys, or a new one.
func (k *keeper) key(r *rand.Rand) []byte {
	k.book.Lock()
	defer k.book.Unlock()
	k.serial += r.IntN(2)
	return fmt.Append(nil, "key-", k.serial-r.IntN(5))
}

func (k *keeper) clerk(l *life) error {
	cl, done, err := l.client()
	if err != nil {
		return err
	}
	defer done()
	p, err := producer.New(cl, append(slices.Clone(eager), producer.BatchSize(1000))...)
	if err != nil {
		return err
	}
	defer l.closes(p.Shutdown)
	adm, compacts := admin.New(cl), !k.coordinators
	k.repeat(l, 700*time.Millisecond, func(ctx context.Context, r *rand.Rand) {
		for _, topic := range keeperTopics {
			for range 1 + r.IntN(4) {
				out := producer.Record{Topic: topic, Key: k.key(r)}
				if r.IntN(3) > 0 {
					out.Value = fmt.Append(nil, r.Uint32())
				}
				_ = p.Submit(ctx, out, nil)
			}
		}
		switch r.IntN(6) {
		case 0, 1:
			k.deleteRecords(ctx, adm, r)
		case 2:
			if k.coordinators {
				_, _ = adm.DeleteGroups(ctx, string(k.key(r)))
			}
		}
		compacts = compacts || k.compactCoordinators(ctx, adm)
	})
	return nil
}

func (k *keeper) deleteRecords(ctx context.Context, adm *admin.Admin, r *rand.Rand) {
	o, _ := k.tr.k.Offsets(trimmed, 0)
	rows, err := adm.DeleteRecords(ctx, map[admin.TopicPartition]int64{{Topic: trimmed}: max(0, o.HighWatermark-r.Int64N(8))})
	if err != nil {
		return
	}
	k.tr.note("%s", rows[0])
	k.reach("a deletion is confirmed")
	k.book.Lock()
	defer k.book.Unlock()
	k.deleted = max(k.deleted, rows[0].LowWatermark)
}

func (k *keeper) compactCoordinators(ctx context.Context, adm *admin.Admin) bool {
	var changes []admin.ConfigChange
	for _, topic := range coordinatorTopics {
		for _, name := range slices.Sorted(maps.Keys(k.compaction)) {
			changes = append(changes, admin.ConfigChange{Resource: admin.TopicConfigs(topic), Name: name, Value: k.compaction[name]})
		}
	}
	_, err := adm.AlterConfigs(ctx, changes...)
	if err == nil {
		k.reach("coordinators are compacted")
	}
	return err == nil
}

// abortedValue is the value of all records that txnWriter aborts.
const abortedValue = "aborted"

func (k *keeper) txnWriter(l *life) error {
	cl, done, err := l.client()
	if err != nil {
		return err
	}
	defer done()
	s, done, err := l.session(cl, "teller")
	if err != nil {
		return err
	}
	defer done()
	for r := k.tr.random(l.id); !k.tr.isCalm(); l.sleep(time.Duration(r.IntN(1500)) * time.Millisecond) {
		tx, err := s.Begin(l.ctx)
		if err != nil {
			return err
		}
		value, end := []byte(abortedValue), tx.Abort
		if r.IntN(2) == 0 {
			value, end = fmt.Append(nil, r.Uint32()), tx.Commit
		}
		for _, topic := range keeperTopics {
			_ = tx.Submit(l.ctx, producer.Record{Topic: topic, Key: k.key(r), Value: value}, nil)
		}
		if k.coordinators {
			_ = tx.SendOffsets(l.ctx, string(k.key(r)), groupmember.Generation{ID: -1}, map[groupmember.TopicPartition]groupmember.Offset{{Topic: table}: {At: r.Int64N(100)}})
		}
		l.sleep(time.Duration(r.IntN(1200)) * time.Millisecond) // a replica may leave in the middle
		if err := end(l.ctx); err != nil && txn.Class(err) != txn.Abortable {
			return err
		} else if err != nil {
			_ = tx.Abort(l.ctx)
		}
	}
	return nil
}

func (k *keeper) absences(ctx context.Context, l *life) error {
	kinds := []fakebroker.Trouble{fakebroker.Stopped, fakebroker.Stopped, fakebroker.SplitOff, fakebroker.Killed}
	if k.budget == onePowerCut {
		kinds = kinds[:3]
	}
	r := k.tr.random(l.id)
	for range 2 {
		lasts := time.Duration(3000+r.IntN(7000)) * time.Millisecond
		l.sleep(time.Duration(1000+r.IntN(4000)) * time.Millisecond)
		k.play(ctx, fakebroker.Outage{For: lasts, Broker: 1 + r.Int32N(int32(k.brokers)), Is: kinds[r.IntN(len(kinds))]})
		l.sleep(lasts)
	}
	return nil
}

func (k *keeper) moves(l *life) error {
	cl, done, err := l.client()
	if err != nil {
		return err
	}
	defer done()
	adm := admin.New(cl)
	k.repeat(l, 12*time.Second, func(ctx context.Context, r *rand.Rand) {
		tp := admin.TopicPartition{Topic: keeperTopics[r.IntN(len(keeperTopics))]}
		for range r.IntN(5) {
			var to []int32
			for _, i := range r.Perm(k.brokers)[:2+r.IntN(2)] {
				to = append(to, int32(i+1))
			}
			if r.IntN(6) == 0 {
				_, _ = adm.CancelReassignments(ctx, tp)
			} else if _, err := adm.Reassign(ctx, map[admin.TopicPartition][]int32{tp: to}); err == nil && r.IntN(2) == 0 {
				_ = k.tr.k.MoveLeader(ctx, tp.Topic, 0, to[0]) // only if it is in sync
			}
		}
	})
	return nil
}
