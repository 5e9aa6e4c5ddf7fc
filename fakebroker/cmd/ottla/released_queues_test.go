package main

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

// fillQueues lets a share group and a consumer group read five jobs. Each group writes a dead letter for offset 2.
func fillQueues(t *testing.T, k *fakebroker.Cluster, cl *client.Client, replicas int) {
	ctx, a := t.Context(), admin.New(cl)
	ok := func(_ any, err error) { t.Helper(); require.NoError(t, err) }
	ok(a.CreateTopics(ctx, admin.NewTopic{Name: "jobs", Partitions: 2, Replicas: replicas},
		admin.NewTopic{Name: "dlq.jobs", Partitions: 1, Replicas: replicas,
			Configs: map[string]string{"errors.deadletterqueue.group.enable": "true"}}))
	for name, value := range map[string]string{"share.auto.offset.reset": "earliest",
		"errors.deadletterqueue.topic.name": "dlq.jobs", "errors.deadletterqueue.copy.record.enable": "true"} {
		ok(a.AlterConfigs(ctx, admin.ConfigChange{Resource: admin.GroupConfigs("workers"), Name: name, Value: value}))
	}
	p, err := producer.New(cl)
	require.NoError(t, err)
	for i := range byte(5) {
		ok(p.Send(ctx, producer.Record{Topic: "jobs", Key: []byte{'a' + i}, Value: []byte("job"),
			Headers: []producer.Header{{Key: "trace", Value: []byte("7")}}}.To(1)))
	}

	worker, err := consumer.New(cl, consumer.ShareGroup("workers"), consumer.Topics("jobs"))
	require.NoError(t, err)
	var got []consumer.Delivery
	for d, err := range worker.Deliveries(ctx) {
		require.NoError(t, err)
		if got = append(got, d); len(got) == 5 {
			break
		}
	}
	got[0].Accept()
	got[1].Release() // the start offset stays here, so the states behind it are stored
	got[2].Reject()
	got[3].Accept()
	got[4].Release()
	require.NoError(t, worker.Close())
	ok(k.TopicRecords(ctx, "dlq.jobs", 1))

	c, err := consumer.New(cl, consumer.Group("mailers"), consumer.Topics("jobs"), consumer.From(consumer.Earliest),
		consumer.UntilEnd())
	require.NoError(t, err)
	require.NoError(t, c.Run(ctx, func(_ context.Context, r consumer.Record) error {
		if r.Offset == 2 {
			return errors.New("no such customer")
		}
		return nil
	}, consumer.Attempts(3), consumer.DeadLetter("dlq.jobs")))
	require.NoError(t, c.Close())
	time.Sleep(time.Second) // until the share coordinator has the last state
}

func (c *sampleContents) addQueues(t *testing.T, k *fakebroker.Cluster, cl *client.Client) {
	ctx, a := t.Context(), admin.New(cl)
	c.addConfigs(t, a, "group-config", admin.GroupConfigs("workers"))
	offsets, err := a.ListShareGroupOffsets(ctx, "workers")
	require.NoError(t, err)
	for _, o := range offsets {
		c.add("share-offset %s-%d start=%d lag=%d", o.Topic, o.Partition, o.Start, o.Lag)
	}
	letters, err := k.DeadLetters(ctx, "workers")
	require.NoError(t, err)
	for _, l := range letters {
		c.add("dead-letter %s-%d@%d count=%d %q %q %q",
			l.Topic, l.Partition, l.Offset, l.Count, l.Reason, l.Key, l.Value)
	}
}

// requireQueueGoesOn checks that a new member gets the two released jobs and no other, each for the second time.
func requireQueueGoesOn(t *testing.T, cl *client.Client) {
	worker, err := consumer.New(cl, consumer.ShareGroup("workers"), consumer.Topics("jobs"))
	require.NoError(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	counts := map[int64]int{}
	for d, err := range worker.Deliveries(ctx) {
		require.NoError(t, err)
		counts[d.Offset] = int(d.Count)
		if d.Accept(); d.Offset == 4 {
			break
		}
	}
	require.Equal(t, map[int64]int{1: 2, 4: 2}, counts, "delivery counts by offset")
	require.NoError(t, worker.Close())
}

// sampleLetter is an entry of dead-letters.json. The console's tests read that file too.
type sampleLetter struct {
	Key, Value string
	Headers    [][2]string
}

// sampleLetters returns the dead letters of fillQueues: first the broker's, then the consumer's.
func sampleLetters(t *testing.T, k *fakebroker.Cluster) (all []sampleLetter) {
	records, err := k.TopicRecords(t.Context(), "dlq.jobs", 2)
	require.NoError(t, err)
	for _, r := range records {
		l := sampleLetter{Key: string(r.Key), Value: string(r.Value)}
		for key, value := range r.Headers.All() {
			l.Headers = append(l.Headers, [2]string{key, string(value)})
		}
		all = append(all, l)
	}
	return all
}

// Programs of users read these headers, so new dead letters must have them too.
func TestReleasedDeadLetterHeadersStay(t *testing.T) {
	var now []sampleLetter
	synctest.Test(t, func(t *testing.T) {
		k, cl := startSample(t)
		fillQueues(t, k, cl, 1)
		now = sampleLetters(t, k)
	})
	eachSample(t, "dead-letters.json", func(t *testing.T, file string) {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		var stored []sampleLetter
		require.NoError(t, json.Unmarshal(text, &stored))
		require.Len(t, now, len(stored))
		for i, l := range stored {
			require.Equal(t, [2]string{l.Key, l.Value}, [2]string{now[i].Key, now[i].Value})
			require.Subset(t, inSeconds(t, now[i].Headers), inSeconds(t, l.Headers), restoreIt)
		}
	})
}

// inSeconds rounds the timestamp header down to the second. Its milliseconds depend on how many retries the start of
// the sample's clients took.
func inSeconds(t *testing.T, headers [][2]string) [][2]string {
	headers = slices.Clone(headers)
	for i, h := range headers {
		if h[0] == "__dlq.errors.timestamp" {
			ms, err := strconv.ParseInt(h[1], 10, 64)
			require.NoError(t, err, restoreIt)
			headers[i][1] = strconv.FormatInt(ms-ms%1000, 10)
		}
	}
	return headers
}
