package consumer_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire"
)

// anyConsumer returns a consumer for its decoders alone.
func anyConsumer(t *testing.T, option consumer.Option) *consumer.Typed[any, any] {
	cl, err := client.New(client.Cluster(fakebroker.Start(t, fakebroker.Topic("orders", 1))))
	require.NoError(t, err)
	t.Cleanup(func() { cl.Close() })
	c, err := consumer.New(cl, option, consumer.Topics("orders"))
	require.NoError(t, err)
	return consumer.Any(c)
}

// decoderOf returns a function that decodes in a format, which must have the same effect on keys and on values.
func decoderOf(t *testing.T, format string) func([]byte) (any, error) {
	decoding := func(key string) *consumer.Typed[any, any] {
		if format == "" {
			return anyConsumer(t, consumer.Properties(nil))
		}
		return anyConsumer(t, consumer.Properties(map[string]string{key: format}))
	}
	keys, values := decoding("key.deserializer"), decoding("value.deserializer")
	return func(data []byte) (any, error) {
		key, keyErr := keys.Decode(consumer.Record{Key: data})
		value, err := values.Decode(consumer.Record{Value: data})
		require.Equal(t, err == nil, keyErr == nil)
		require.Equal(t, value.Value, key.Key)
		return value.Value, err
	}
}

func TestFormatsDecodeWhatJavaWrote(t *testing.T) {
	id := "0f8fad5b-d9cb-469f-a165-70867728950e"
	for _, c := range []struct {
		format string
		data   []byte
		want   any
	}{
		{"bytes", []byte("x"), []byte("x")}, {"", []byte("x"), []byte("x")},
		{"string", []byte("é"), "é"}, {"string", []byte{'a', 0xff}, "a\xff"},
		{"int16", []byte{0xff, 0xfe}, int16(-2)}, {"int32", []byte{0, 0, 1, 0}, int32(256)},
		{"int64", []byte{0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff}, int64(-1)},
		{"float32", []byte{0x3f, 0x80, 0, 0}, float32(1)}, {"float64", []byte{0x3f, 0xf0, 0, 0, 0, 0, 0, 0}, 1.0},
		{"bool", []byte{1}, true},
	} {
		decode := decoderOf(t, c.format)
		got, err := decode(c.data)
		require.NoError(t, err, c.format)
		require.Equal(t, c.want, got, c.format)
		null, err := decode(nil)
		require.NoError(t, err)
		require.Nil(t, null)
		if c.format != "" && c.format != "bytes" && c.format != "string" {
			_, err = decode([]byte("wrong size"))
			require.Error(t, err, c.format)
		}
	}
	decode := decoderOf(t, "uuid")
	got, err := decode([]byte(id))
	require.NoError(t, err)
	u := got.(wire.UUID)
	require.Equal(t, byte(0x0f), u[0])
	require.Equal(t, byte(0x0e), u[15])
	for _, bad := range []string{"", id[:35], "0f8fad5b-d9cb-469f-a165-7086772895zz", "0f8fad5bd-9cb-469f-a165-70867728950e"} {
		_, err = decode([]byte(bad))
		require.Error(t, err, bad)
	}
	_, err = consumer.Void("t", nil, []byte{1})
	require.Error(t, err)
}
