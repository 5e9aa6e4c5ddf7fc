package journal

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/journal/internal/sending"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// censor refuses the records with the value "bad" while it is on.
type censor struct{ on atomic.Bool }

func (c *censor) OnSend(ctx context.Context, r *producer.Record) (context.Context, error) {
	if c.on.Load() && string(r.Value) == "bad" {
		time.Sleep(10 * time.Millisecond) // the earlier records reach the broker
		return ctx, errors.New("bad value")
	}
	return ctx, nil
}

func (*censor) OnEnd(context.Context, *producer.Record, producer.Ack, error) {}

func (s *shop) setConfig(topic, name, value string) {
	_, err := admin.New(s.cl).AlterConfigs(s.t.Context(), admin.ConfigChange{Resource: admin.TopicConfigs(topic), Name: name, Value: value})
	require.NoError(s.t, err)
}

// offsets returns how many the topic orders has used.
func (s *shop) offsets() int {
	found, err := admin.New(s.cl).ListOffsets(s.t.Context(), admin.Latest, admin.TopicPartition{Topic: "orders"})
	require.NoError(s.t, err)
	return int(found[0].Offset)
}

// A transaction has 1,000 good records, and a rejected one among them. With OTTLA_EFFORT=full, it is held for ten minutes.
func TestAHeldTransactionTakesFewOffsets(t *testing.T) {
	const good = 1000
	held := time.Duration(wiretest.Effort(t, 20, 600)) * time.Second
	for name, c := range map[string]struct {
		topic, config, rejects, accepts string
		keyless                         bool
		ahead                           time.Duration
	}{
		"another topic": {topic: "input", config: "cleanup.policy", rejects: "compact", accepts: "delete", keyless: true},
		"no key":        {topic: "orders", config: "cleanup.policy", rejects: "compact", accepts: "delete", keyless: true},
		"timestamp":     {topic: "orders", config: "message.timestamp.after.max.ms", rejects: "1000", accepts: "90000000", ahead: 24 * time.Hour},
		"interceptor":   {topic: "orders"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, filter := newShop(t), &censor{}
				reject := func(on bool, value string) {
					if c.config == "" {
						filter.on.Store(on)
					} else {
						s.setConfig(c.topic, c.config, value)
					}
				}
				reject(true, c.rejects)
				bad := producer.Record{Topic: c.topic, Key: []byte("k"), Value: []byte("bad"), Timestamp: time.Now().Add(c.ahead)}
				if c.keyless {
					bad.Key = nil
				}
				var records []producer.Record
				for i := range good {
					records = append(records, producer.Record{Topic: "orders", Key: []byte("k"), Value: fmt.Appendf(nil, "%1000d", i)})
				}
				records = slices.Insert(records, good-10, bad)

				opts := Producer(producer.Intercept(filter))
				j := s.open(opts)
				require.NoError(t, j.Do(t.Context(), func(_ context.Context, tx *Tx) error { return tx.Submit(records...) }, NoWait()))
				time.Sleep(held / 2)
				j.abandon()
				j = s.open(opts)
				defer j.Close()
				time.Sleep(held / 2)
				t.Logf("%d offsets in %s", s.offsets(), held)
				// Each sender may write the topic's records once, and each attempt an abort marker.
				require.Less(t, s.offsets(), 2*good+int(held.Seconds())+20)

				reject(false, c.accepts)
				time.Sleep(3 * time.Second)
				var want []string
				for _, r := range records {
					if r.Topic == "orders" {
						want = append(want, string(r.Value))
					}
				}
				require.True(t, slices.Equal(want, s.values()), "each record once, in order")
			})
		})
	}
}

func TestSuspectsGoFirstInTheSameTransactionIfTheyKeepTheOrder(t *testing.T) {
	units := []sending.Unit{{IDs: []sending.ID{{1}}, Records: []producer.Record{{Topic: "a"}, {Topic: "b"}, {Topic: "a"}, {Topic: "b"}}}}
	var s suspects
	requireFirst := func(overtakes bool, want ...int) {
		t.Helper()
		first, found := s.find(units)
		require.Equal(t, want, first)
		require.Equal(t, overtakes, found)
	}
	requireFirst(false)
	units[0].Held = reasonOf("b", errIntercepted)
	requireFirst(false, 1, 3)
	s.note(units, []int{1})
	requireFirst(false, 1)
	s.note(units, []int{3})
	requireFirst(true, 3)
	units[0].Records = units[0].Records[:2]
	requireFirst(false, 1)

	for i := range 100 {
		units[0].IDs[0] = sending.ID{byte(i)}
		s.note(units, make([]int, maxSuspects/10))
	}
	require.LessOrEqual(t, len(s.of), 10)
}
