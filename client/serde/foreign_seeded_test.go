package serde_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

var strategies = map[string]serde.Option{"topic": byTopic, "both": byBoth, "record": byRecord}

// story is a topic with its writers, and a program that was made for the type Placed.
type story struct {
	Format           serde.Type
	Topic, Namespace string
	Types            []string // of the topic's records, in their order
	Writers, Reader  string   // their strategies
	Forwarded        bool     // the records of Placed were copied as bytes from another topic
	Neighbour        string   // another topic that has Placed, if any
	NeighbourWriters string
	Mistake          string // of the program, if any
}

func drawStory(seed int) story {
	r := rand.New(rand.NewPCG(uint64(seed), 0))
	pick := func(choices ...string) string { return choices[r.IntN(len(choices))] }
	y := story{
		Format: []serde.Type{serde.Avro, serde.Protobuf, serde.JSON}[r.IntN(3)],
		Topic:  fmt.Sprint("t", seed), Namespace: fmt.Sprint("shop", seed),
		Types:   []string{"Placed", "Paid", "Cancelled"}[:1+r.IntN(3)],
		Writers: pick("topic", "both", "record"), Reader: pick("topic", "both", "record"),
		Mistake: pick("", "", "", "field", "namespace", "name", "topic", "topic"),
	}
	y.Forwarded = r.IntN(2) == 0
	y.Neighbour, y.NeighbourWriters = pick("", "sales"+y.Topic, y.Topic+"-v2"), pick("topic", "both", "both", "record")

	if y.Mistake == "topic" {
		y.Types[0] = "Audit"
	}
	r.Shuffle(len(y.Types), func(i, j int) { y.Types[i], y.Types[j] = y.Types[j], y.Types[i] })
	return y
}

// write registers the types, and returns a record of each.
func (y story) write(t *testing.T, r *serde.Registry) (records [][]byte) {
	if y.Neighbour != "" {
		event{y.Format, y.Namespace, "Placed"}.write(t, r, y.Neighbour, strategies[y.NeighbourWriters])
	}
	for _, name := range y.Types {
		topic, strategy := y.Topic, strategies[y.Writers]
		if name == "Placed" && y.Forwarded {
			topic, strategy = "origin"+y.Topic, byTopic
		}
		records = append(records, event{y.Format, y.Namespace, name}.write(t, r, topic, strategy))
	}
	return records
}

// isInRegistry reports whether the subjects show a correct program that the topic has its type.
func (y story) isInRegistry() bool {
	shows := map[string]bool{"both": true, "topic": y.Format == serde.Avro, "record": y.Reader == "record"}
	return shows[y.Writers] && !y.Forwarded
}

// looksRight reports whether a program with the wrong topic finds its own subject. These subjects name no topic.
func (y story) looksRight() bool {
	allByRecord := y.Writers == "record" && y.Reader == "record" && y.NeighbourWriters == "record"
	return allByRecord && y.Neighbour != "" && y.Mistake == "topic"
}

func inDoubt(err error) bool {
	var e interface{ InDoubt() bool }
	return errors.As(err, &e) && e.InDoubt()
}

func (y story) check(t *testing.T, s *site) {
	records := y.write(t, s.another())
	own := event{y.Format, y.Namespace, "Placed"}
	switch y.Mistake {
	case "namespace":
		own.namespace = "stage"
	case "name":
		own.name = "Ordered"
	}
	decode := own.reader(s.another(), strategies[y.Reader], y.Mistake == "field")

	for i, name := range y.Types {
		_, err := decode(y.Topic, nil, records[i])
		sampled := inDoubt(err)
		if sampled { // as a consumer does
			for _, other := range slices.Backward(records) {
				_, _ = decode(y.Topic, nil, other)
			}
			_, err = decode(y.Topic, nil, records[i])
		}

		about := fmt.Sprintf("%+v, record %s: %v", y, name, err)
		isGood := name == "Placed" || y.Mistake == "topic"
		if isGood && !y.looksRight() {
			assert.True(t, err == nil || unavailable(err), "a good record is blamed; %s", about)
		}
		if y.Mistake == "" {
			assert.False(t, unavailable(err), "it waits; %s", about)
			assert.False(t, sampled && y.isInRegistry(), "it needs a sample; %s", about)
			assert.Equal(t, name == "Placed", err == nil, about)
		}
	}
}

func TestOnlyForeignRecordsAreBlamedWhicheverComesFirst(t *testing.T) {
	captureLog(t)
	withSite(t, func(t *testing.T, s *site) {
		require.NoError(t, s.Request(t.Context(), "PUT", "/config", map[string]string{"compatibility": "NONE"}, nil))
		for seed := range wiretest.Effort(t, 80, 2000) {
			drawStory(seed).check(t, s)
		}
	})
}
