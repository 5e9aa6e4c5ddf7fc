package console

import (
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/records"
)

func TestTheTailMissesNothing(t *testing.T) {
	bubble(t, func(s *site) {
		s.write(order("on the page"))
		connect := s.listen("/topics/orders")
		s.write(order("between page and stream"))
		tail, filtered := connect(), s.listen("/topics/orders?filter=total<10")()
		require.Contains(s, tail.count(1), "between page and stream")
		s.write(orders(5000)...)
		require.LessOrEqual(s, strings.Count(tail.count(5000), "<tr"), records.TailRows)
		filtered.count(10)

		_, err := admin.New(s.cl).DeleteTopics(s.Context(), "orders")
		require.NoError(s, err)
		tail.next("reload", new(string))
	})
}

func TestABrowserThatStopsReadingLosesOnlyItsOwnStream(t *testing.T) {
	bubble(t, func(s *site) {
		connect := s.listen("/topics/orders")
		stalled, reading := connect(), connect()
		stalled.next("parts", new(string))
		for range 2 + writeTimeout/time.Second {
			start := time.Now()
			s.write(orders(3)...)
			reading.count(3)
			require.Less(s, time.Since(start), 4*rowsInterval)
			time.Sleep(time.Second)
		}
		require.Len(s, s.c.streams, 1)
		_, err := io.ReadAll(stalled.lines)
		require.NoError(s, err)
	})
}

func TestStreamsAreLimitedAndCloseEndsThem(t *testing.T) {
	bubble(t, func(s *site) {
		connect := s.listen("/topics")
		for range maxStreams {
			connect()
		}
		synctest.Wait()
		require.Contains(s, s.do(request("GET", "/live/topics", ""), 503).Body.String(), "64 pages")
		start := time.Now()
		require.NoError(s, s.c.Close())
		require.Less(s, time.Since(start), time.Second/2)
		require.Empty(s, s.c.streams)
		s.do(request("GET", "/", ""), 503)
	})
}
