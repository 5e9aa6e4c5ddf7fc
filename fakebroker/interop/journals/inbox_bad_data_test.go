//go:build unix

package journals

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/txn/journal"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// The amount is the seconds of traffic.
func TestTheInboxKeepsUpBesideBadRows(t *testing.T) {
	const rate = 1000
	for _, oneIn := range []int{10_000, 1000} {
		onInboxDay(t, func(t *testing.T, d *inboxDay) {
			d.isBad = func(n int) bool { return n%oneIn == 7 }
			d.start(10_000, consumer.DeadLetter("dead"))
			for range wiretest.Amount(t, 25) {
				d.send(rate)
				time.Sleep(time.Second)
			}
			require.Greater(t, len(d.changes()), d.sent-2*rate)
			time.Sleep(10 * time.Second)
			require.Len(t, d.numbersIn("dead"), d.sent-len(d.changes()))
		})
	}
}

func TestAMigrationThatFailsEachRowMakesTenDeadLettersAMinute(t *testing.T) {
	for _, batch := range []int{0, 500} {
		onInboxDay(t, func(t *testing.T, d *inboxDay) {
			d.start(batch, consumer.DeadLetter("dead"))
			d.send(500)
			time.Sleep(10 * time.Second)
			d.exec(`DROP TABLE changes; CREATE TABLE changes (n INT NOT NULL CHECK (n < 0))`)
			d.send(1000)
			began := time.Now()
			for minutes := 1; minutes <= 15; minutes++ {
				time.Sleep(time.Until(began.Add(time.Duration(minutes)*time.Minute - 5*time.Second)))
				dead := len(d.numbersIn("dead"))
				require.LessOrEqual(t, dead, 10+10*minutes, "after %d minutes", minutes)
				require.GreaterOrEqual(t, dead, 10+8*minutes, "a record may be in its backoff when the limit allows it")
			}
		})
	}
}

func TestTheAttemptsOfBadData(t *testing.T) {
	t.Parallel()
	inEach(t, append([]string{"sql", "sqlite"}, mysqlKinds...), map[string]func(*shop){"attempts": (*shop).requireTwoAttemptsUnlessTheRowMayHeal})
}

func (s *shop) requireTwoAttemptsUnlessTheRowMayHeal() {
	s.exec(`CREATE TABLE parents (n INT PRIMARY KEY)`)
	s.exec(`CREATE TABLE children (n INT NOT NULL CHECK (n > 0), FOREIGN KEY (n) REFERENCES parents (n))`)
	j := s.open(way{})
	s.orders(j, 3)
	s.requireAccounts(3)
	c := s.consumer()
	defer c.Close()
	attempts := map[string]int{}
	require.NoError(s.t, j.Pipe(s.t.Context(), c, func(ctx context.Context, tx *journal.Tx, r consumer.Record) error {
		kind := map[string]string{"1": "check", "2": "foreign key", "3": "RetryAfter"}[string(r.Value)]
		attempts[kind] = consumer.Attempt(ctx)
		_, err := tx.ExecContext(ctx, fmt.Sprintf(`INSERT INTO children VALUES (%d)`, map[string]int{"foreign key": 1}[kind]))
		if kind == "RetryAfter" {
			return consumer.RetryAfter(err, time.Millisecond)
		}
		return err
	}, consumer.DeadLetter("invoices"), consumer.RetryBackoff(time.Millisecond), consumer.RetryBackoffMax(time.Millisecond),
		consumer.Concurrency(1)))
	require.Equal(s.t, map[string]int{"check": 2, "foreign key": 10, "RetryAfter": 10}, attempts)
	require.Len(s.t, s.read("invoices", 3), 3)
}
