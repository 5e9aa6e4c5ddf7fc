package console

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/records"
)

type recordsJSON struct {
	Records []records.Record
	Next    string
}

func TestLargeRecordsOnASlowLinkComeEachOnce(t *testing.T) {
	bubble(t, func(s *site) {
		random, value := rand.NewChaCha8([32]byte{}), make([]byte, 50_000)
		for i := range 45 {
			_, _ = random.Read(value)
			s.write(order(string(value)).To(int32(i % 3)))
			time.Sleep(time.Millisecond)
		}
		s.k.Net().Bandwidth(250_000, fakebroker.Clients)
		for from, first := range map[string]string{"": "2/14", "start": "0/0"} {
			var seen []string
			for cursor := ""; cursor != "" || seen == nil; {
				began := time.Now()
				page := api[recordsJSON](s, "/topics/orders?from="+from+"&cursor="+cursor)
				require.Less(s, time.Since(began), 5*time.Second)
				require.NotEmpty(s, page.Records)
				for _, r := range page.Records {
					at := fmt.Sprint(r.Partition, "/", r.Offset)
					require.NotContains(s, seen, at)
					seen = append(seen, at)
				}
				cursor = page.Next
			}
			require.Len(s, seen, 45)
			require.Equal(s, first, seen[0])
		}
	})
}

func TestATimeoutIsNoEmptyTopic(t *testing.T) {
	bubble(t, func(s *site) {
		s.write(orders(30)...)
		slow := s.k.Inject(fault.Fetch().Delay(7 * time.Second))
		s.write(orders(3)...) // only these batches arrive in time
		require.Equal(s, "10.10.10", api[recordsJSON](s, "/topics/orders?filter=nothing").Next)
		s.shows("/topics/orders?filter=total", "has paused", "Further matches may belong between these")
		slow.Remove()

		s.k.Inject(fault.Fetch().Delay(time.Minute))
		page := words(s.get("/topics/orders"))
		require.Contains(s, page, "no record has arrived within 10s")
		require.NotRegexp(s, "No records|Search on", page)
	})
}

func TestASlowBrokerDoesNotShortenThePagesOfOthers(t *testing.T) {
	bubble(t, func(s *site) {
		s.write(orders(30)...)
		s.k.Inject(fault.Fetch().Broker(2).Delay(time.Minute))
		require.Len(s, api[recordsJSON](s, "/topics/orders").Records, 20)
		s.shows("/topics/orders", "the records of 1 partition, such as", "have not arrived in time")
	}, fakebroker.Brokers(3))
}

func TestAPageOfADistantClusterIsFull(t *testing.T) {
	bubble(t, func(s *site) {
		s.write(orders(600)...)
		s.k.Net().Delay(150*time.Millisecond, fakebroker.Clients)
		require.Len(s, api[recordsJSON](s, "/topics/orders").Records, 100)
	})
}
