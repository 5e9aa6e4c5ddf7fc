//go:build unix

package journals

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/txn/journal"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

func TestOrderOfAKey(t *testing.T) {
	t.Parallel()
	inEach(t, postgresKinds, map[string]func(*shop){
		"Submit before the lock": (*shop).requireTheLockDecides,
		"reset of the sequence":  (*shop).requireAResetLosesNothing,
	})
	inEach(t, allKinds, map[string]func(*shop){"busy key": (*shop).requireABusyKeyIsNotLate})
}

// A transaction submits, and another one locks the account and commits before it. The sender starts when all are done.
func (s *shop) requireTheLockDecides() {
	const immediate, nothing = `SET CONSTRAINTS ALL IMMEDIATE`, `SELECT 1`
	resume := s.pause()
	j, orders := s.open(s.way, shortLease), 0
	for _, how := range s.doAndAdd() {
		for _, around := range [][2]string{{nothing, nothing}, {immediate, nothing}, {nothing, immediate}, {immediate, immediate},
			{nothing, `SAVEPOINT s;` + immediate + `; ROLLBACK TO s`}, {nothing, immediate + ";" + immediate},
			{nothing, `DO 'BEGIN FOR i IN 1..4 LOOP ` + immediate + `; END LOOP; END'`}} {
			require.NoError(s.t, s.transact(j, how, func(w work) {
				w.exec(around[0])
				w.submit(fmt.Sprint(orders+2), fmt.Sprint(orders+3))
				w.exec(around[1])
				s.orders(j, 1)
				w.exec(`UPDATE accounts SET version = version + 2`)
				if how.added && orders%2 == 0 { // other ways to spell COMMIT
					w.exec([]string{`END`, immediate + `; COMMIT;`}[orders/6%2])
				}
			}))
			orders += 3
		}
	}
	require.Zero(s.t, s.count(heldRows))
	resume()
	s.requireAccounts(orders)
}

func (s *shop) requireAResetLosesNothing() {
	const reset = `ALTER SEQUENCE ottla_journal_number RESTART`
	j := s.open(s.way)
	for round := 1; round <= 3; round++ {
		for range 5 { // long enough for the sender to skip the numbers that it has passed
			s.orders(j, 2)
			time.Sleep(50 * time.Millisecond)
		}
		s.requireAccounts(10 * round)
		s.exec(reset)
	}
	require.NoError(s.t, j.Close())

	resume := s.pause()
	j = s.open(s.way, shortLease)
	s.orders(j, 10)
	s.exec(reset)
	s.orders(j, 10)
	resume()
	values := valuesOf(s.read("orders", 50))
	require.Len(s.t, slices.Compact(slices.Sorted(slices.Values(values))), 50, "rows that waited may be overtaken, but each arrives once")
}

// Three processes change one account 150 times a second: 1200 times with OTTLA_EFFORT=full.
func (s *shop) requireABusyKeyIsNotLate() {
	each := wiretest.Effort(s.t, 75, 400)
	var calls sync.WaitGroup
	for range 3 {
		j := s.open(s.way)
		calls.Go(func() {
			next := time.Tick(time.Second / 50)
			for range each {
				<-next
				assert.NoError(s.t, s.order(j, s.way, "orders", "a", journal.NoWait()))
			}
		})
	}
	calls.Wait()
	began, waiting := time.Now(), s.count(allRows)
	s.await(allRows, 0)
	s.t.Logf("%d of %d rows waited at the last order, for %s", waiting, 3*each, time.Since(began).Round(time.Millisecond))
	require.Less(s.t, time.Since(began), 3*time.Second)
	s.requireAccounts(3 * each)
}
