package telemetry

import (
	"encoding/hex"
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// pushed is the payload of a PushTelemetry request that OpenTelemetry's own classes have written.
const pushed = "0a3a123812360a1e6f72672e6170616368652e6b61666b612e70726f64756365722e746573742a140a1219010000000000000021000000000000f83f"

func TestReadsWhatOpenTelemetryWrites(t *testing.T) {
	b, err := hex.DecodeString(pushed)
	require.NoError(t, err)
	all, err := Decode(b)
	require.NoError(t, err)
	require.Equal(t, []Number{{Name: "org.apache.kafka.producer.test", Labels: map[string]string{}, Value: 1.5}}, all)
}

// m is a message's field that holds parts.
func m(number int, parts ...string) string {
	all := strings.Join(parts, "")
	return string(rune(number<<3|2)) + string(varintOf(len(all))) + all
}

func varintOf(n int) (b []byte) {
	for ; n > 127; n >>= 7 {
		b = append(b, byte(n)|0x80)
	}
	return append(b, byte(n))
}

func label(number int, key, text string) string { return m(number, m(1, key), m(2, m(1, text))) }

func fixed(number int, v uint64) string {
	b := []byte{byte(number<<3 | 1)}
	for range 8 {
		b, v = append(b, byte(v)), v>>8
	}
	return string(b)
}

func TestReadsLabelsSumsAndHistograms(t *testing.T) {
	delta := "\x10\x01"
	all, err := Decode([]byte(m(1, m(1, label(1, "group_id", "billing")), m(2,
		m(2, m(1, "sent"), m(7, delta, m(1, label(7, "topic", "orders"), fixed(6, 3)))),
		m(2, m(1, "latency"), m(9, m(1, fixed(4, 2), fixed(5, math.Float64bits(0.5))), "\x10\x02")),
	))))
	require.NoError(t, err)
	group := map[string]string{"group_id": "billing"}
	require.Equal(t, []Number{
		{Name: "sent", Labels: map[string]string{"group_id": "billing", "topic": "orders"}, Kind: Delta, Value: 3},
		{Name: "latency.count", Labels: group, Kind: Total, Value: 2},
		{Name: "latency.sum", Labels: group, Kind: Total, Value: 0.5},
	}, all)
}

func TestFewBytesDoNotBecomeMany(t *testing.T) {
	gauge := m(2, m(2, m(5, strings.Repeat(m(1), maxPushed+1))))
	_, err := Decode([]byte(m(1, gauge)))
	require.ErrorContains(t, err, "there are more than 10000 numbers")
	_, err = Decode([]byte(m(1, m(1, label(1, "k", strings.Repeat("x", maxResourceBytes))))))
	require.ErrorContains(t, err, "4096 are taken")
	var labels string
	for c := 'A'; c < 'A'+33; c++ {
		labels += label(1, string(c), "")
	}
	_, err = Decode([]byte(m(1, m(1, labels))))
	require.ErrorContains(t, err, "a resource has 33 labels, 32 are taken")
}

func FuzzDecode(f *testing.F) {
	b, _ := hex.DecodeString(pushed)
	f.Add(b)
	f.Add([]byte(m(1, m(1, label(1, "a", "b")), m(2, m(2, m(1, "n"), m(9, m(1, label(9, "topic", "t"), fixed(4, 1))))))))
	f.Fuzz(func(t *testing.T, b []byte) {
		all, err := Decode(b)
		if err != nil && all != nil {
			t.Fatal("an error and numbers")
		}
		if len(all) > maxPushed+1 {
			t.Fatalf("%d numbers", len(all))
		}
		c := newClients()
		id := c.Subscriptions(epoch, [16]byte{}, Who{}).ClientInstanceId
		c.Keep(epoch, id, all)
		c.All()
	})
}
