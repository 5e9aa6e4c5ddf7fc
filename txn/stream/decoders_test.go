package stream

import (
	"bytes"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/txn/stream/internal/machine"
)

func FuzzDelayedRow(f *testing.F) {
	for _, b := range []string{"", "\x01\x01", "\x02k\x00\x02h\x01", "\x02k\x02v\x02h", "\x03\x01", "\x08ab", "\xff\xff"} {
		f.Add([]byte(b))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		var r, again consumer.Record
		if parseDelayed(&r, b) != nil {
			require.Zero(t, r)
			return
		}
		row := appendField(appendField(nil, r.Key), r.Value)
		for _, h := range r.Headers {
			row = appendField(appendField(row, append([]byte{}, h.Key...)), h.Value)
		}
		require.NoError(t, parseDelayed(&again, row))
		require.Equal(t, r, again)
	})
}

func FuzzMoveOfRegroup(f *testing.F) {
	for _, b := range []string{"", "\x00", "old\x00", "new\x01", "\x06newold\x02", "\x08new\x02", "\x01\x02", "\x02", "v\x03"} {
		f.Add([]byte(b))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if old, next, err := splitMove(b); err == nil {
			kind := b[len(b)-1]
			require.Equal(t, []bool{kind != onlyNew, kind != onlyOld}, []bool{old != nil, next != nil})
			require.True(t, bytes.HasSuffix(b[:len(b)-1], append(bytes.Clone(next), old...)))
		}
	})
}

// A record of another program in a changelog is refused, or its operator handles it. Nothing panics or runs for ever.
func FuzzChangelogRecord(f *testing.F) {
	at := int64Bytes(sampleStart)
	for store := range uint8(10) {
		for _, key := range [][]byte{{}, []byte("k"), append([]byte("k"), append(at, 0, 0, 0, 0)...), bytes.Repeat(at, 2),
			append([]byte("k\x01"), bytes.Repeat(at, 2)...), bytes.Repeat([]byte{0xff}, 18)} {
			for _, value := range [][]byte{{}, {1}, at} {
				f.Add(store, key, value, int64(sampleStart))
			}
		}
	}
	app := sampleApp()
	f.Fuzz(func(t *testing.T, store uint8, key, value []byte, at int64) {
		r := newRig(t, app, nil, faults{}, 0)
		k := r.tasks[0]
		k.takeOver()
		table := k.state.Tables[int(store)%len(k.state.Tables)]
		if err := table.Restore(0, key, value, at); err != nil {
			require.ErrorContains(t, err, "is no row of kind")
			return
		}
		require.NoError(t, k.state.Commit())
		k.committed = k.core.Offsets(true)
		k.start()
		for _, topic := range []string{"a", "b", "t"} {
			r.append(consumer.Record{Topic: topic, Key: []byte("k"), Value: []byte("v"), Timestamp: time.UnixMilli(sampleStart)})
			r.append(consumer.Record{Topic: topic, Key: []byte("k"), Value: []byte("v"), Timestamp: time.UnixMilli(machine.MaxTime / 2)})
		}
		k.speed = 1000
		for range 3 {
			r.now += 1000
			k.poll()
			for _, part := range k.core.StageTasks {
				more, failure := part.Step(r.now)
				if failure != nil {
					require.Regexp(t, "decoding a row|is no delayed record", failure.Error())
					return
				}
				require.False(t, more)
			}
		}
	})
}
