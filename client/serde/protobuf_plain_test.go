package serde_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/dynamicpb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/serde/protoserde"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/stream"
)

type plainText = *wrapperspb.StringValue

func TestPlainProtobufTellsATombstoneFromAnEmptyMessage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("names", 1))
		cl := must(client.New(client.Cluster(k)))
		defer cl.Close()
		out := producer.NewTyped(must(producer.New(cl)), "names", producer.String, protoserde.Encode[plainText])
		must(out.Send(t.Context(), "deleted", wrapperspb.String("old")))
		must(out.Send(t.Context(), "deleted", nil))
		must(out.Send(t.Context(), "empty", wrapperspb.String("")))
		must(out.Send(t.Context(), "full", wrapperspb.String("book")))

		stored := must(k.Records("names", 0, 0))
		require.Nil(t, stored[1].Value)
		require.Equal(t, []byte{}, stored[2].Value)
		require.Equal(t, "\x0a\x04book", string(stored[3].Value))

		table := must(consumer.NewTable(t.Context(), cl, "names", consumer.String, protoserde.Decode[plainText]))
		defer table.Close()
		_, there := table.Get("deleted")
		require.False(t, there)
		empty, _ := table.Get("empty")
		require.NotNil(t, empty)
		full, _ := table.Get("full")
		require.Equal(t, "book", full.GetValue())
		require.Nil(t, must(protoserde.Decode[plainText]("names", nil, nil)))
	})
}

func TestPlainProtobufInAStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("names", 1), fakebroker.Topic("copies", 1))
		cl := must(client.New(client.Cluster(k)))
		defer cl.Close()
		out := producer.NewTyped(must(producer.New(cl)), "names", producer.String, protoserde.Encode[plainText])
		app := stream.New("copy", stream.Codec(protoserde.Encode[plainText], protoserde.Decode[plainText]))
		stream.From[string, plainText](app, "names").To("copies")
		for _, m := range []plainText{wrapperspb.String("book"), {}, nil} {
			must(out.Send(t.Context(), "k", m))
		}
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		require.ErrorIs(t, app.Run(ctx, cl), context.DeadlineExceeded)

		var values [][]byte
		c := must(consumer.New(cl, consumer.Topics("copies"), consumer.From(consumer.Earliest), consumer.UntilEnd()))
		for r, err := range c.Records(t.Context()) {
			values = append(values, must(r, err).Value)
		}
		require.Equal(t, [][]byte{[]byte("\x0a\x04book"), {}, nil}, values)
	})
}

func TestPlainProtobufSaysWhyDataDoesNotDecode(t *testing.T) {
	guid := "0123456789abcdef"
	for data, want := range map[string]string{
		"\x00\x00\x00\x00\x07\x00\x0a\x04book": "prefix of a schema registry (schema id 7)",
		"\x00\x00\x00\x00\x07\x00":             "prefix of a schema registry (schema id 7)",
		"\x01" + guid + "\x00":                 "prefix of a schema registry (a schema GUID)",
		"\x03\x00" + guid:                      "AWS Glue",
		`{"value": "book"}`:                    "the data is no google.protobuf.StringValue",
	} {
		m, err := protoserde.Decode[plainText]("names", nil, []byte(data))
		require.ErrorContains(t, err, want)
		require.Nil(t, m)
	}

	_, err := protoserde.Decode[proto.Message]("names", nil, []byte{})
	require.ErrorContains(t, err, "no generated message")
	_, err = protoserde.Decode[*dynamicpb.Message]("names", nil, []byte{})
	require.ErrorContains(t, err, "no generated message")
}
