package main

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// listings has the round trips of commands with 100 topics, groups, share groups and transactional ids on three
// brokers. Three go to the first connection and its metadata, and two to each step that opens more connections.
// A word in capitals stands for 100 names.
var listings = []struct {
	line string
	most int
	code int
}{
	{"topics list", 4, 0},
	{"topics describe", 5, 0},
	{"topics describe TOPIC", 5, 0},
	{"topics describe MISSING", 5, cli.ExitFailed},
	{"topics delete TOPIC", 8, 0},
	{"topics delete-records TOPIC --all", 8, 0},
	{"groups list", 7, 0},
	{"groups describe", 15, 0},
	{"groups members", 10, 0},
	{"groups lag GROUP", 10, 0},
	{"groups lag MISSING", 10, cli.ExitFailed},
	{"groups delete GROUP", 10, 0},
	{"groups reset-offsets group-0 --to-earliest --topic=TOPIC", 15, 0},
	{"txns list", 7, 0},
	{"txns describe", 9, 0},
	{"txns describe MISSING", 9, cli.ExitFailed},
	{"txns hanging", 8, 0},
	{"producers describe TOPIC", 8, 0},
	{"brokers list", 4, 0},
	{"brokers describe", 7, 0},
	{"brokers config", 7, 0},
	{"log-dirs describe", 7, 0},
	{"kafka-share-groups --describe --all-groups", 12, 0},
	{"kafka-share-groups --reset-offsets --all-groups --all-topics --to-earliest --dry-run", 17, 0},
}

func hundred(prefix string) (names []string) {
	for i := range 100 {
		names = append(names, fmt.Sprint(prefix, "-", i))
	}
	return names
}

// expand replaces each word in capitals by 100 words.
func expand(line string) (args []string) {
	for word := range strings.FieldsSeq(line) {
		if word == strings.ToLower(word) {
			args = append(args, word)
		} else {
			args = append(args, hundred(strings.ToLower(word))...)
		}
	}
	return args
}

func fillWithHundreds(t *testing.T, k *fakebroker.Cluster) {
	cl, err := client.New(client.Cluster(k))
	require.NoError(t, err)
	defer cl.Close()
	adm, groups, queues := admin.New(cl), hundred("group"), hundred("queue")
	for i, topic := range hundred("topic") {
		_, err = adm.CreateTopics(t.Context(), admin.NewTopic{Name: topic, Partitions: 1, Replicas: 1})
		require.NoError(t, err)
		tp := admin.TopicPartition{Topic: topic}
		_, err = adm.AlterGroupOffsets(t.Context(), groups[i], map[admin.TopicPartition]admin.NewOffset{tp: {}})
		require.NoError(t, err)
		_, err = adm.AlterShareGroupOffsets(t.Context(), queues[i], map[admin.TopicPartition]int64{tp: 0})
		require.NoError(t, err)
	}
	_, err = adm.FenceProducers(t.Context(), hundred("txn")...)
	require.NoError(t, err)
}

func TestRoundTripsOfListings(t *testing.T) {
	const roundTrip = 100 * time.Millisecond
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Brokers(3))
		fillWithHundreds(t, k)
		k.Net().Delay(roundTrip/2, fakebroker.Clients)
		for _, l := range listings {
			var out, errs bytes.Buffer
			args := append(expand(l.line), "--bootstrap-server", k.Addrs()[0])
			began := time.Now()
			code := run(t.Context(), args, cli.Streams{In: strings.NewReader(""), Out: &out, Err: &errs, Dial: k.DialContext})
			took := time.Since(began)
			assert.Equal(t, l.code, code, "%s: %.300s", l.line, &errs)
			assert.LessOrEqual(t, int(took/roundTrip), l.most, "round trips of 'ottla %s', which took %v", l.line, took)
		}
	})
}
