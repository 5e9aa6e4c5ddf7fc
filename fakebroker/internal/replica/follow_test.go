package replica

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/replica/machine"
	"github.com/ottla-kafka/ottla/wire/record"
)

// following returns a follower, and its warnings.
func following(t *testing.T) (*broker, *bytes.Buffer) {
	b, out := newBroker(t, 2), new(bytes.Buffer)
	b.p.o.Logger = slog.New(slog.NewTextHandler(out, &slog.HandlerOptions{Level: slog.LevelWarn}))
	require.NoError(t, b.p.Become(time.Now(), machine.Registration{Leader: 1, Replicas: []int32{1, 2}, ISR: []int32{1}}))
	return b, out
}

func (b *broker) take(now time.Time, records []byte) error {
	w := machine.Write{Key: key, Records: records, LogStart: -1, Watermark: -1}
	b.p.follow(now, &w)
	return w.Err
}

func TestAFollowerThatCannotAppendWarnsEachMinute(t *testing.T) {
	b, out := following(t)
	damaged, now := b.batch(), time.Now()
	damaged[len(damaged)-1]++
	for second := range 61 {
		require.Error(t, b.take(now.Add(time.Duration(second)*time.Second), damaged))
	}
	require.Equal(t, 2, strings.Count(out.String(), "cannot append"))
	require.Contains(t, out.String(), "topic=orders partition=0 leader=1 offset=0 err=\"CORRUPT_MESSAGE")
}

// Apache Kafka, as a leader, lets a follower go on behind a marker that it has compacted away.
func TestAFollowerThatMissedAMarkerStartsOverOnce(t *testing.T) {
	r := record.NewBuilder(nil)
	r.Append(0, []byte("key"), []byte("value"), nil)
	open := r.Seal(record.Stamp{ProducerID: 7, Transactional: true})
	record.PatchBase(open, 0, 0)
	h, err := record.ParseHeader(record.AppendEndTxn(nil, record.EndTxn{}, 1, 0, 0, 7, 1))
	require.NoError(t, err)
	emptied := make([]byte, record.HeaderSize)
	h.Length, h.Count = record.HeaderSize-record.LogOverhead, 0
	h.Put(emptied)
	h.CRC = record.Checksum(emptied)
	h.Put(emptied)

	b, out := following(t)
	require.NoError(t, b.take(time.Now(), open))
	require.ErrorIs(t, b.take(time.Now(), emptied), errMissedMarker)
	require.Zero(t, b.p.Log.LogEndOffset())
	require.Empty(t, b.p.Log.ActiveProducers())
	require.Contains(t, out.String(), "starts over")

	require.NoError(t, b.take(time.Now(), append(open, emptied...)), "the leader's own log is like that")
	require.EqualValues(t, 2, b.p.Log.LogEndOffset())
}
