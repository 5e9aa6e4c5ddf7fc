//go:build unix

package journals

import (
	"cmp"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	gormpostgres "gorm.io/driver/postgres"
	"gorm.io/gorm"

	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/journal"
	"github.com/ottla-kafka/ottla/txn/journal/pgxjournal"
)

func TestAdd(t *testing.T) {
	t.Parallel()
	inEach(t, postgresKinds, map[string]func(*shop){
		"GORM":              func(s *shop) { s.requireGORMIsJoined(false) },
		"GORM, PrepareStmt": func(s *shop) { s.requireGORMIsJoined(true) },
		"Commit of GORM":    (*shop).requireCommitTakesGORMsTransaction,
		"BeginFunc":         (*shop).requireBeginFuncIsJoined,
		"prepared":          (*shop).requirePreparedTransactionsArrive,
	})
	inEach(t, allKinds, map[string]func(*shop){
		"pool":          (*shop).requireAPoolIsRefused,
		"bad record":    (*shop).requireABadRecordAddsNothing,
		"held together": (*shop).requireRowsOfATransactionWaitTogether,
	})
}

func (s *shop) gorm(prepare bool) *gorm.DB {
	orm, err := gorm.Open(gormpostgres.New(gormpostgres.Config{Conn: s.db}), &gorm.Config{PrepareStmt: prepare})
	require.NoError(s.t, err)
	return orm
}

func (s *shop) requireGORMIsJoined(prepare bool) {
	s.requireGORMNests(s.open(s.way), s.gorm(prepare))
	s.requireOrders("1 2")
}

// requireGORMNests commits the orders 1 and 2.
func (s *shop) requireGORMNests(j *journal.Journal, orm *gorm.DB) {
	soldOut := errors.New("sold out")
	place := func(tx *gorm.DB, id string) {
		require.NoError(s.t, tx.Create(&Order{ID: id, Item: "ink"}).Error)
		require.NoError(s.t, j.Add(s.t.Context(), tx.Statement.ConnPool, update("a", id)))
	}
	require.NoError(s.t, orm.Transaction(func(tx *gorm.DB) error {
		place(tx, "1")
		require.Equal(s.t, soldOut, tx.Transaction(func(tx *gorm.DB) error { place(tx, "lost"); return soldOut }))
		return tx.Transaction(func(tx *gorm.DB) error { place(tx, "2"); return nil })
	}))
	require.Equal(s.t, soldOut, orm.Transaction(func(tx *gorm.DB) error { place(tx, "lost"); return soldOut }))
	require.ErrorContains(s.t, j.Add(s.t.Context(), orm.Statement.ConnPool, oneRecord...), "has got the pool")
	require.Equal(s.t, 2, s.count(`SELECT count(*) FROM orders`))
}

func (s *shop) requireCommitTakesGORMsTransaction() {
	j := s.open(s.way)
	for i, prepare := range []bool{false, true} {
		tx := s.gorm(prepare).Begin()
		require.NoError(s.t, tx.Create(&Order{ID: fmt.Sprint(i), Item: "ink"}).Error)
		begun := tx.Statement.ConnPool
		if prepared, ok := begun.(*gorm.PreparedStmtTX); ok {
			begun = prepared.Tx
		}
		require.NoError(s.t, j.Commit(s.t.Context(), begun.(*sql.Tx), []producer.Record{update("a", fmt.Sprint(i))}))
	}
	s.requireOrders("0 1")
	require.Equal(s.t, 2, s.count(`SELECT count(*) FROM orders`))
}

func (s *shop) requireBeginFuncIsJoined() {
	j, ctx, soldOut := s.open(s.way), s.t.Context(), errors.New("sold out")
	place := func(value string, result error) func(pgx.Tx) error {
		return func(tx pgx.Tx) error { return cmp.Or(pgxjournal.Add(ctx, j, tx, update("a", value)), result) }
	}
	require.NoError(s.t, pgx.BeginFunc(ctx, s.pool, func(tx pgx.Tx) error {
		require.NoError(s.t, place("1", nil)(tx))
		require.Equal(s.t, soldOut, pgx.BeginFunc(ctx, tx, place("lost", soldOut)))
		return pgx.BeginFunc(ctx, tx, place("2", nil))
	}))
	require.Equal(s.t, soldOut, pgx.BeginFunc(ctx, s.pool, place("lost", soldOut)))
	s.requireOrders("1 2")
}

// The rows get their numbers at PREPARE, and appear after the sender has passed higher ones.
func (s *shop) requirePreparedTransactionsArrive() {
	j := s.open(s.way)
	id := func(value string) string { return fmt.Sprintf(`'%s %s'`, s.t.Name(), value) }
	for _, value := range []string{"kept", "lost"} {
		require.NoError(s.t, s.transact(j, s.doAndAdd()[1], func(w work) {
			w.submit(value, value)
			w.exec(`PREPARE TRANSACTION ` + id(value))
		}))
	}
	for range 5 {
		require.NoError(s.t, s.order(j, s.way, "invoices", "b"))
		time.Sleep(100 * time.Millisecond)
	}
	s.exec(`ROLLBACK PREPARED ` + id("lost"))
	s.exec(`COMMIT PREPARED ` + id("kept"))
	require.NoError(s.t, commit(s.t.Context(), j, s.way, `SELECT 1`, update("a", "later")))
	s.requireOrders("kept kept later")
}

func (s *shop) requireAPoolIsRefused() {
	j := s.open(s.way)
	for _, pool := range []journal.Execer{s.db, struct{ *sql.DB }{s.db}} {
		require.ErrorContains(s.t, j.Add(s.t.Context(), pool, oneRecord...), "has got the pool")
	}
	s.orders(j, 1)
	s.requireAccounts(1)
}

func (s *shop) requireABadRecordAddsNothing() {
	j := s.open(s.way)
	require.NoError(s.t, s.transact(j, s.doAndAdd()[1], func(w work) {
		require.ErrorContains(s.t, w.put(update("a", "lost"), producer.Record{Topic: "no topic"}), "is not a topic name")
		require.ErrorIs(s.t, w.put(update("a", "lost"), update("a", strings.Repeat("x", 2<<20))), producer.ErrRecordTooLarge)
		require.NoError(s.t, w.put())
		w.submit("1")
	}))
	s.requireOrders("1")
}

// The rows of each transaction share no key. Only the one in the middle names the missing topic.
func (s *shop) requireRowsOfATransactionWaitTogether() {
	j, ctx := s.open(s.way), s.t.Context()
	missing := producer.Record{Topic: heldTopic}
	transactions := 0
	three := func(first, second func(...producer.Record) error) {
		transactions++
		require.NoError(s.t, errors.Join(first(update(fmt.Sprint("before", transactions), "")), second(missing),
			first(update(fmt.Sprint("after", transactions), ""))))
	}
	for _, how := range s.doAndAdd() {
		require.NoError(s.t, s.transact(j, how, func(w work) { three(w.put, w.put) }))
	}
	if !s.way.pgx { // a library works on the transaction of Do
		require.NoError(s.t, s.transact(j, s.way, func(w work) {
			three(w.put, func(records ...producer.Record) error { return j.Add(ctx, w.std.Tx, records...) })
		}))
	}
	require.NoError(s.t, commit(ctx, j, s.way, `SELECT 1`, update("free", "")))
	require.Equal(s.t, "free", string(s.committed("orders", 1)[0].Key))
	s.await(heldRows, 3*transactions)

	s.createTopic(heldTopic, nil)
	s.read("orders", 1+2*transactions)
	s.read(heldTopic, transactions)
}
