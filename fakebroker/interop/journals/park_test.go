//go:build unix

package journals

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/journal"
)

// parkRecipes returns the SQL of the manual: how to park rows and how to return them, for PostgreSQL and then for SQLite.
func parkRecipes(t *testing.T) (all []string) {
	page := readFile(t, "../../../client/docs/outbox.md")
	for _, block := range regexp.MustCompile("(?s)```sql\n(.*?)```").FindAllStringSubmatch(page, -1) {
		if strings.Contains(block[1], "ottla_parked") {
			all = append(all, block[1])
		}
	}
	require.Len(t, all, 4)
	return all
}

var noAutoCreation = fakebroker.Config("auto.create.topics.enable", "false")

func TestParkedRowsArriveOnce(t *testing.T) {
	recipes := parkRecipes(t)
	for mode, opts := range map[string][]journal.Option{"default": {shortLease}, "OneSender": {shortLease, journal.OneSender()}} {
		t.Run("PostgreSQL/"+mode, func(t *testing.T) {
			t.Parallel()
			s := newShop(t, emptyServer(t), nil, noAutoCreation)
			s.requireParkingWorks([]*journal.Journal{s.open(way{}, opts...), s.open(way{}, opts...)}, recipes[0], recipes[1])
		})
		t.Run("SQLite/"+mode, func(t *testing.T) {
			t.Parallel()
			s := &shop{t: t, db: sqlite.open(t)}
			s.exec(journal.SQLiteSchema + shopTables)
			s.k, s.cl = startCluster(t, noAutoCreation, fakebroker.Topic("orders", 3), fakebroker.Topic("invoices", 1))
			s.requireParkingWorks([]*journal.Journal{sqlite.openSender(s, opts...), sqlite.openSender(s, opts...)},
				recipes[2], strings.ReplaceAll(recipes[3], "'orders'", "'shop'"))
		})
	}
}

var namedRow = regexp.MustCompile(`row n = (\d+): .*"refunds".* park the row`)

// requireParkingWorks follows the manual. Some calls write an invoice, and a refund to a topic that is missing.
func (s *shop) requireParkingWorks(pods []*journal.Journal, park, giveBack string) {
	const refunds, ordersEach = 10, 3
	ctx := s.t.Context()
	for i := range refunds {
		value := fmt.Append(nil, i)
		require.NoError(s.t, pods[i%2].Do(ctx, submit(producer.Record{Topic: "invoices", Key: []byte("a"), Value: value},
			producer.Record{Topic: "refunds", Key: []byte("a"), Value: value}), journal.NoWait()))
		for k := range ordersEach {
			require.NoError(s.t, s.order(pods[k%2], way{}, "orders", "a", journal.NoWait()))
		}
	}

	parkAll := func() {
		for began, done := time.Now(), false; !done; time.Sleep(50 * time.Millisecond) {
			require.Less(s.t, time.Since(began), 2*time.Minute, "rows are left")
			done = s.count(`SELECT count(*) FROM ottla_journal`) == 0
			for _, j := range pods {
				h, err := j.Health(ctx)
				require.NoError(s.t, err)
				if named := namedRow.FindStringSubmatch(fmt.Sprint(h.Trouble)); named != nil {
					s.exec(strings.ReplaceAll(park, "= 17", "= "+named[1]))
					done = false
				}
			}
		}
		require.Equal(s.t, refunds, s.count(`SELECT count(*) FROM ottla_parked`))
	}
	parkAll()
	s.requireAccounts(refunds * ordersEach)
	s.read("invoices", 0)

	s.exec(giveBack) // too early
	require.NoError(s.t, pods[0].Do(ctx, submit(producer.Record{Topic: "invoices", Key: []byte("a"), Value: []byte("later")})))
	parkAll()

	require.NoError(s.t, s.k.CreateTopic(ctx, fakebroker.TopicSpec{Name: "refunds", Partitions: 1}))
	s.exec(giveBack)
	s.exec(giveBack) // a second person does the same
	invoices := s.read("invoices", 1+refunds)[1:]
	for i, r := range s.read("refunds", refunds) {
		require.Equal(s.t, fmt.Sprint(i), string(r.Value))
		require.Equal(s.t, fmt.Sprint(i), string(invoices[i].Value))
	}
	require.NoError(s.t, s.order(pods[1], way{}, "orders", "a"))
	s.requireAccounts(refunds*ordersEach + 1)
}

func TestErrPendingOfAGuestNamesTheSender(t *testing.T) {
	s := newShop(t, emptyServer(t), nil, noAutoCreation)
	s.openHost(patientLease)
	guest := s.open(way{}, journal.OneSender(), patientLease)
	ctx, cancel := context.WithCancelCause(t.Context())
	result := make(chan error)
	go func() { result <- guest.Do(ctx, submit(producer.Record{Topic: "refunds"})) }()
	s.await(`SELECT count(*) FROM ottla_journal`, 1)
	s.await(`SELECT count(*) FROM ottla_journal_position WHERE next IN (SELECT n FROM ottla_journal)`, 1) // the sender has the row
	impatient := errors.New("the customer has left")
	cancel(impatient)

	err := <-result
	require.ErrorIs(t, err, journal.ErrPending)
	require.ErrorIs(t, err, impatient)
	machine, _ := os.Hostname()
	require.ErrorContains(t, err, fmt.Sprintf("it went to member %d of the sender %s pid %d,",
		s.count(offeredMembers), machine, os.Getpid()))
	require.NoError(t, s.k.CreateTopic(t.Context(), fakebroker.TopicSpec{Name: "refunds", Partitions: 1}))
	s.read("refunds", 1)
}
