package consumer_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

// buried sends a record to "orders", lets it fail, and returns its dead letter as it is ten minutes later.
func (fl *fleet) buried(r producer.Record) consumer.Record {
	t := fl.t
	p, err := producer.New(fl.cl, producer.MaxRequestSize(10<<20), producer.Compression(producer.Zstd))
	require.NoError(t, err)
	_, err = p.Send(t.Context(), r)
	require.NoError(t, err)
	err = fl.member(consumer.UntilEnd()).Run(within(t, time.Minute), func(context.Context, consumer.Record) error {
		return consumer.Permanent(errors.New("no"))
	}, consumer.DeadLetter("dead"))
	require.NoError(t, err)
	time.Sleep(10 * time.Minute)
	c, err := consumer.New(fl.cl, consumer.Topics("dead"), consumer.From(consumer.Earliest))
	require.NoError(t, err)
	return take(t, c, 1)[0]
}

func TestADeadLetterLivesFromItsFailure(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		now := time.Now()
		then := now.Add(-8 * 24 * time.Hour)
		dead := fl.buried(producer.Record{Topic: "orders", Timestamp: then})
		require.WithinDuration(t, now, dead.Timestamp, time.Minute)
		require.Equal(t, strconv.FormatInt(then.UnixMilli(), 10), string(dead.Headers.Get("__dlq.errors.timestamp")))
	}, fakebroker.Config("log.retention.hours", "720"),
		fakebroker.TopicWith(fakebroker.TopicSpec{Name: "dead", Partitions: 1, Configs: map[string]string{"retention.ms": "604800000"}}))
}

func TestWhatCouldBeReadCanBeADeadLetter(t *testing.T) {
	noise := make([]byte, 2<<20)
	rand.NewChaCha8([32]byte{}).Read(noise)
	for name, of := range map[string]struct {
		value []byte
		limit int
	}{"a large record": {noise, 10 << 20}, "one that fits only compressed": {make([]byte, 2<<20), 1 << 20}} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				require.Equal(t, of.value, fl.buried(producer.Record{Topic: "orders", Value: of.value}).Value)
			}, fakebroker.Topic("dead", 1), fakebroker.Config("message.max.bytes", strconv.Itoa(of.limit)))
		})
	}
}
