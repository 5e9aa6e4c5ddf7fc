package console

import (
	"fmt"
	"hash/crc32"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/producer/partition"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire/errcode"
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

func TestAKeyFromTheFormDoesNotFollowAStrayRecord(t *testing.T) {
	bubble(t, func(s *site) {
		var rows []producer.Record
		for i := range 60 {
			rows = append(rows, producer.Record{Topic: "orders", Key: fmt.Append(nil, "key-", i), Value: []byte("v")})
		}
		own := partition.Default.Partition(&partition.Topic{Partitions: 3}, []byte("bob"), nil)
		stray := int32(crc32.ChecksumIEEE([]byte("bob")) % 3)
		require.NotEqual(s, own, stray)
		s.write(append(rows, producer.Record{Topic: "orders", Key: []byte("bob"), Value: []byte("v")}.To(stray))...)

		form := "token=" + s.c.secret + "&key-format=text&key=bob&value-format="
		next := s.do(request("POST", "/topics/orders/send", form+"text"), 303).Header().Get("Location")
		require.Contains(s, next, fmt.Sprintf("/records/%d/", own))
		s.do(request("POST", "/topics/orders/send", form+"null"), 409)
	})
}

func TestTheConsoleAsksIfItCannotReadTheKeys(t *testing.T) {
	bubble(t, func(s *site) {
		s.write(order("v"))
		s.k.Inject(fault.Fetch().Error(errcode.TopicAuthorizationFailed))
		form := "token=" + s.c.secret + "&key-format=text&key=bob&value-format=text"
		q := request("POST", "/topics/orders/send", form)
		q.Header.Set("X-Requested-With", "fetch")
		require.Contains(s, s.do(q, 409).Body.String(), "Cannot read where topic orders has its keys")
		s.do(request("POST", "/topics/orders/send", form+"&confirm=unchecked"), 303)
	})
}

func TestAnAbortedDeadLetterIsRefused(t *testing.T) {
	bubble(t, func(s *site) {
		session, err := txn.New(s.Context(), s.cl, "billing")
		require.NoError(s, err)
		defer session.Shutdown(s.Context())
		tx, err := session.Begin(s.Context())
		require.NoError(s, err)
		letter := order("pen").To(1)
		letter.Headers = producer.Headers{{Key: consumer.HeaderDeadTopic, Value: []byte("orders")}}
		_, err = tx.Send(s.Context(), letter)
		require.NoError(s, err)
		require.NoError(s, tx.Abort(s.Context()))
		time.Sleep(time.Second) // for the marker
		require.Contains(s, s.post(409, recordLink("orders", 1, 0)+"/revive", "confirm", "yes"), "its transaction was aborted")
	})
}
