package share

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/wire"
)

// FuzzRecords replays a snapshot and an update of any content. The state can then be read, written and deleted.
func FuzzRecords(f *testing.F) {
	key := Key{Group: "g", Topic: wire.UUID{1}}
	env := environment(f, key.Topic)
	write := Write{Key: key, StateEpoch: 1, LeaderEpoch: 1, Start: 2, Batches: []Batch{{2, 4, Available, 1}, {7, 9, Archiving, 5}}}
	seed := newBench(f, env, Options{})
	seed.request(Initialize{Key: key, StateEpoch: 1})
	for range 7 {
		seed.request(write)
	}
	records := seed.log[6:] // a snapshot with batches, and an update
	encode := func(i int) []byte {
		b, err := logrecord.AppendValue(nil, records[i].Value, 0)
		require.NoError(f, err)
		return b
	}
	f.Add(encode(0), encode(1))
	f.Fuzz(func(t *testing.T, snapshot, update []byte) {
		b := newBench(t, env, Options{})
		for i, raw := range [][]byte{snapshot, update} {
			if value, _, err := logrecord.ReadValue(logrecord.ShareLog, records[i].Key.APIKey(), raw); err == nil {
				require.NoError(t, b.m.Replay(int64(i), records[i].Key, value))
			}
		}
		require.IsType(t, State{}, b.request(Read{Key: key, LeaderEpoch: 1}))
		for range 6 {
			require.IsType(t, Outcome{}, b.request(write))
		}
		b.request(Delete{Key: key})
		require.Empty(t, b.m.states)
	})
}
