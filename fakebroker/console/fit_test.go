package console

import (
	"fmt"
	"hash/crc32"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

func TestATombstoneFromTheFormReachesItsRow(t *testing.T) {
	bubble(t, func(s *site) {
		var rows []producer.Record
		for i := range 20 {
			key := fmt.Append(nil, "key-", i)
			r := producer.Record{Topic: "orders", Key: key, Value: key}
			rows = append(rows, r.To(int32(crc32.ChecksumIEEE(key)%3)))
		}
		s.write(rows...)
		for _, row := range rows[:6] {
			form := "token=" + s.c.secret + "&key-format=text&value-format=null&key=" + string(row.Key)
			p, _ := row.Partition()
			next := s.do(request("POST", "/topics/orders/send", form), 303).Header().Get("Location")
			require.Contains(s, next, fmt.Sprintf("/records/%d/", p))
		}
	})
}

func TestTheConsoleAsksBeforeARecordWithoutItsTopicsSchema(t *testing.T) {
	s, register := withRegistry(t)
	register("orders-value", "AVRO", `"string"`)
	form := []string{"value-format", "text", "value", "plain", "partition", "0"}
	require.Contains(t, s.post(409, "/topics/orders/send", form...), "the value has no schema of the subject orders-value")
	require.Empty(t, s.values(""))
	s.post(303, "/topics/orders/send", append(form, "confirm", "unchecked")...)
	require.Equal(t, "plain", string(s.stored(0, 0).Value))

	letter := order("plain").To(1)
	letter.Headers = producer.Headers{{Key: consumer.HeaderDeadTopic, Value: []byte("orders")}}
	s.write(letter)
	require.Contains(t, s.post(409, recordLink("orders", 1, 0)+"/revive"), "no schema of the subject orders-value")
	s.post(303, recordLink("orders", 1, 0)+"/revive", "confirm", "unchecked")
}

func TestADownloadWithSchemaIDsNamesItsCluster(t *testing.T) {
	bubble(t, func(s *site) {
		s.write(order("\x00\x00\x00\x00\x01\x02"), order("plain"))
		require.Equal(s, 1, strings.Count(s.get("/topics/orders/download"), `"cluster":"prod"`))
	}, fakebroker.ClusterID("prod"))
}

func TestTheConsoleAsksBeforeItGuessesAPartition(t *testing.T) {
	bubble(t, func(s *site) {
		var rows []producer.Record
		for i := range 600 {
			key := fmt.Append(nil, "key-", i)
			rows = append(rows, producer.Record{Topic: "orders", Key: key, Value: key}.To(int32(i%3)))
		}
		s.write(rows...)
		form := []string{"key-format", "text", "key", "key-300", "value-format", "null"}
		require.Contains(s, s.post(409, "/topics/orders/send", form...), "no single partitioner")
		s.post(303, "/topics/orders/send", append(form, "partition", "0")...)
	})
}
