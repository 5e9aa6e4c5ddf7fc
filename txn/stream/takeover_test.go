package stream_test

import (
	"encoding/base64"
	"encoding/binary"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/txn/stream"
)

// These tests imitate what Kafka Streams leaves behind. fakebroker/interop takes over from the real one.

// commitAsJava commits offset 0 of "in", with the close time up to which the windows of a store were sent.
func commitAsJava(c *cluster, store string, closeTime int64) {
	b := append([]byte{2}, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, byte(len(store)))
	b = binary.BigEndian.AppendUint64(append(b, store...), uint64(closeTime))
	offsets := map[admin.TopicPartition]admin.NewOffset{{Topic: "in"}: {Metadata: base64.StdEncoding.EncodeToString(b)}}
	_, err := admin.New(c.cl).AlterGroupOffsets(c.t.Context(), "app", offsets)
	require.NoError(c.t, err)
}

func countBySecond(store string) *stream.App {
	app := stream.New("app")
	seconds := stream.Windows{Size: time.Second, Grace: time.Second}
	windows := stream.Window(stream.From[string, string](app, "in"), store, seconds,
		func(n int64, _ string) int64 { return n + 1 })
	stream.Map(windows, func(r stream.Record[string, stream.Windowed[int64]], emit func(string)) error {
		emit(r.Value.Start.Format("05"))
		return nil
	}).To("out")
	return app
}

func TestTakeoverSendsTheClosedWindowsThatJavaHasNotSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, "in", "out", "app-w-changelog")
		for second := range int64(6) {
			key := append(binary.BigEndian.AppendUint64([]byte("k"), uint64(1000*second)), 0, 0, 0, 0)
			c.sendAt("app-w-changelog", string(key), "\x00\x00\x00\x00\x00\x00\x00\x01", time.Unix(second, 0))
		}
		commitAsJava(c, "w", 2000)
		err := c.run(countBySecond("other")).failure(t)
		require.ErrorContains(t, err,
			`no store continues the topics ["app-w-changelog"], and ["app-other-changelog"] do not exist`)

		c.run(countBySecond("w"))
		time.Sleep(5 * time.Second)
		require.Equal(t, []string{"k=02", "k=03"}, c.lines("out"))
	})
}

func TestRunRefusesAGroupWithOtherConsumers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, "in", "out")
		c.send("in", "k", "v")
		other, err := consumer.New(c.cl, consumer.Group("app"), consumer.Topics("in"), consumer.From(consumer.Earliest))
		require.NoError(t, err)
		defer other.Close()
		_, err = other.Poll(t.Context(), 1)
		require.NoError(t, err)
		require.ErrorContains(t, c.run(countBySecond("w")).failure(t), `another program is in the group "app"`)
	})
}
