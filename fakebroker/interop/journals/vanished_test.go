//go:build unix

package journals

import (
	"net"
	"syscall"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/producer"
)

// halfWriter is a connection that sends only half of a large message, and stays open until meanwhile returns.
type halfWriter struct {
	net.Conn
	meanwhile func()
}

const largeMessage = 50_000

func (c halfWriter) Write(b []byte) (int, error) {
	if len(b) < largeMessage {
		return c.Conn.Write(b)
	}
	defer c.Close()
	n, _ := c.Conn.Write(b[:len(b)/2])
	c.meanwhile()
	return n, syscall.ECONNRESET
}

// PostgreSQL has parsed a writer's insert, and waits for its parameters. No timeout of the server applies to that.
func (s *shop) requireVanishedWriterBlocksNoRecord() {
	j, orders := s.open(way{}), 0
	for _, w := range pools {
		writer := s.with("default_query_exec_mode=exec").through(func(c net.Conn) net.Conn {
			return halfWriter{c, func() {
				s.await(`SELECT count(*) FROM pg_stat_activity WHERE state = 'active' AND wait_event = 'ClientRead'
					AND state_change < clock_timestamp() - INTERVAL '100 ms'`, 1)
				s.orders(j, 10)
				orders += 10
				s.requireAccounts(orders)
			}}
		}).open(w)
		err := commit(s.t.Context(), writer, w, `SELECT 1`, producer.Record{Topic: "orders", Value: make([]byte, largeMessage)})
		require.ErrorIs(s.t, err, syscall.ECONNRESET)
	}
	s.requireAccounts(10 * len(pools))
}
