//go:build unix

package journals

import (
	"bytes"
	"errors"
	"net"
	"runtime/debug"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/txn/journal"
)

// commitHook is a connection that lets a function send the COMMIT of the next order.
type commitHook struct {
	net.Conn
	next *atomic.Pointer[func(send func()) error]
}

func (c commitHook) Write(b []byte) (n int, err error) {
	if !bytes.HasSuffix(b, []byte("commit\x00")) || !bytes.Contains(debug.Stack(), []byte("(*shop).order(")) {
		return c.Conn.Write(b)
	}
	hook := c.next.Swap(nil)
	if hook == nil {
		return c.Conn.Write(b)
	}
	if failure := (*hook)(func() { n, err = c.Conn.Write(b) }); failure != nil {
		return 1, errors.Join(failure, c.Close())
	}
	return n, err
}

// hooked opens a journal, and returns a call that commits an order with a hook.
func (s *shop) hooked(w way, opts ...journal.Option) (order func(hook func(send func()) error, opts ...journal.DoOption) error) {
	var next atomic.Pointer[func(func()) error]
	s = s.through(func(c net.Conn) net.Conn { return commitHook{c, &next} })
	j := s.open(w, opts...)
	return func(hook func(func()) error, opts ...journal.DoOption) error {
		next.Store(&hook)
		return s.order(j, w, "orders", "hooked", opts...)
	}
}

func TestACommitWithoutAResponse(t *testing.T) {
	t.Parallel()
	inEach(t, postgresKinds, map[string]func(*shop){
		"committed or not": (*shop).requireCallFindsItsCommit,
		"suspended":        (*shop).requireSuspendedWriterDelaysNothing,
	})
}

// The sender has deleted the row before the call can look for it.
func (s *shop) requireCallFindsItsCommit() {
	s.open(s.way, patientLease)
	orders := 0
	for _, w := range []way{s.way, {pgx: s.way.pgx, given: true}} {
		order := s.hooked(w, patientLease)
		for _, opts := range [][]journal.DoOption{nil, {journal.NoWait()}} {
			orders++
			require.NoError(s.t, order(func(send func()) error {
				send()
				s.await(`SELECT COALESCE(sum(version), 0) FROM accounts`, orders)
				s.await(allRows, 0)
				return syscall.ECONNRESET
			}, opts...))
			err := order(func(func()) error { return syscall.ECONNRESET }, opts...)
			require.ErrorIs(s.t, err, syscall.ECONNRESET)
			require.NotErrorIs(s.t, err, journal.ErrOutcomeUnknown)
		}
	}
	s.requireAccounts(orders)
}

func (s *shop) requireSuspendedWriterDelaysNothing() {
	j := s.open(s.way, patientLease)
	require.NoError(s.t, s.hooked(s.way, patientLease)(func(send func()) error {
		s.orders(j, 2)
		s.requireAccounts(2)
		send()
		return nil
	}))
	s.requireAccounts(3)
}

// After a crash, PostgreSQL may give the id of the call's transaction to one that commits.
func (s *shop) requireNoFateAfterACrash() {
	s.open(way{}, shortLease)
	err := s.hooked(way{pgx: true}, shortLease)(func(func()) error {
		writer := s.count(`SELECT pid FROM pg_locks WHERE relation = 'accounts'::REGCLASS AND mode = 'RowExclusiveLock'`)
		require.NoError(s.t, syscall.Kill(writer, syscall.SIGKILL))
		require.Eventually(s.t, func() bool {
			var back bool
			err := s.db.QueryRow(`SELECT count(*) = 0 FROM pg_stat_activity WHERE pid = $1`, writer).Scan(&back)
			return err == nil && back
		}, time.Minute, 10*time.Millisecond)
		return syscall.ECONNRESET
	})
	require.ErrorIs(s.t, err, journal.ErrOutcomeUnknown)
}
