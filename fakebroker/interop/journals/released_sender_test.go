//go:build unix

package journals

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/journal"
)

// senderSuffix follows the name of a dialect in the files of its sample of OneSender.
const senderSuffix = "-sender"

func TestWriteReleasedSenders(t *testing.T) {
	to := os.Getenv("OTTLA_WRITE_RELEASED")
	if to == "" {
		t.Skip("'.ci/compat baseline' runs it")
	}
	to = filepath.Join(to, "samples")
	require.NoError(t, os.MkdirAll(to, 0o755))
	for _, d := range []dialect{sqlite, postgres} {
		t.Run(d.name, func(t *testing.T) { d.writeSender(t, filepath.Join(to, d.name+senderSuffix)) })
	}
}

// writeSender stores what a crash of a host and its guest leaves: a confirmed offer, and rows of both in its member.
// One row is sent but not deleted.
func (d dialect) writeSender(t *testing.T, sample string) {
	ctx := t.Context()
	s := &shop{t: t, db: d.open(t)}
	s.exec(d.schema)
	s.exec(d.keepRows)
	k, cl := startCluster(t, fakebroker.Topic("orders", 1), fakebroker.Topic("invoices", 1))
	ended, cancel := context.WithCancel(ctx)
	cancel()
	open := func() *journal.Journal {
		j, err := journal.Open(ctx, cl, d.with(s.db), "shop", journal.OneSender(), patientLease)
		require.NoError(t, err)
		t.Cleanup(func() { _ = j.Shutdown(ended) }) // it cannot send its rows
		s.await(confirmedOffers, 1)
		return j
	}
	host := open()
	guest := open()

	var submitted string
	do := func(j *journal.Journal, value string) {
		r := updateOfOneKey(value)
		submitted += lineOf(r)
		require.NoError(t, j.Do(ctx, submit(r), journal.NoWait())) // a call would wait until its row is deleted
	}
	do(host, "sent")
	requireOrders(t, cl, submitted)
	snapshot, err := k.Snapshot(ctx)
	require.NoError(t, err)
	require.NoError(t, snapshot.Save(sample+".snapshot.tar.gz"))
	require.NoError(t, k.Stop(ctx))
	do(guest, "unsent, of the guest")
	do(host, "unsent, of the host")
	require.Equal(t, 3, s.count(rowsOfOffers))

	// The offer repeats its member's holder, which dump replaces.
	var holder string
	require.NoError(t, s.db.QueryRow(`SELECT holder FROM ottla_journal_member WHERE number IN (`+offeredMembers+`)`).Scan(&holder))
	tables := strings.ReplaceAll(d.dump(t, s.db), holder, "writer")
	require.NoError(t, os.WriteFile(sample+".sql", []byte(tables), 0o644))
	require.NoError(t, os.WriteFile(sample+".txt", []byte(submitted), 0o644))
}

const (
	offeredMembers = `SELECT part FROM ottla_journal_position WHERE topic = '/sender'`
	rowsOfOffers   = `SELECT count(*) FROM ottla_journal WHERE member IN (` + offeredMembers + `)`
)

func updateOfOneKey(value string) producer.Record {
	return producer.Record{Topic: "orders", Key: []byte("book"), Value: []byte(value), Timestamp: moment}
}

func TestReleasedSQLiteSendersOpen(t *testing.T) { sqlite.requireSendersOpen(t) }

func TestReleasedPostgresSendersOpen(t *testing.T) { postgres.requireSendersOpen(t) }

// requireSendersOpen shows that the next process sends the rows of a dead host, whether it has OneSender or not.
func (d dialect) requireSendersOpen(t *testing.T) {
	lease := journal.Lease(2 * time.Second)
	for name, opts := range map[string][]journal.Option{"OneSender": {lease, journal.OneSender()}, "default": {lease}} {
		t.Run(name, func(t *testing.T) {
			d.eachSender(t, func(s *shop, submitted string) {
				j := d.openSender(s, opts...)
				newer := updateOfOneKey("newer")
				require.NoError(s.t, j.Do(s.t.Context(), submit(newer), journal.NoWait()), restoreIt)
				requireSent(s, submitted+lineOf(newer))
			})
		})
	}
}

// In a rolling upgrade, the host still runs the release. Only PostgreSQL keeps an offer when another process starts.
func TestReleasedPostgresOffersTakeGuests(t *testing.T) {
	// A loaded dump has a stamp that does not fit. This is the stamp that the release would write on this server.
	const restamp = `UPDATE ottla_journal_position SET incarnation = substring(incarnation FROM '^\d+ writer ')
		|| (SELECT (EXTRACT(EPOCH FROM pg_postmaster_start_time()) * 1000000)::BIGINT || ' ' || oid
			FROM pg_database WHERE datname = current_database())
		|| ' ' || (txid_current() % 4294967296) WHERE topic = '/sender'`
	postgres.eachSender(t, func(s *shop, submitted string) {
		s.exec(restamp)
		s.exec(`UPDATE ottla_journal_member SET expires = 1e14 WHERE holder = 'writer'`)
		stored := s.count(rowsOfOffers)
		j := postgres.openSender(s, journal.Lease(2*time.Second), journal.OneSender())
		newer := updateOfOneKey("newer")
		require.NoError(s.t, j.Do(s.t.Context(), submit(newer), journal.NoWait()), restoreIt)
		require.Equal(s.t, 1, s.count(confirmedOffers), "the stored offer is the only one: "+restoreIt)
		require.Equal(s.t, stored+1, s.count(rowsOfOffers), "the new row is in the stored member: "+restoreIt)

		s.exec(`UPDATE ottla_journal_member SET expires = 1 WHERE holder = 'writer'`)
		requireSent(s, submitted+lineOf(newer))
	})
}

// eachSender loads each sample of OneSender into a new database and a new cluster, and calls f with its records.
func (d dialect) eachSender(t *testing.T, f func(s *shop, submitted string)) {
	files, err := filepath.Glob(filepath.Join(releasedDir, "*", d.name+senderSuffix+".sql"))
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, file := range files {
		t.Run(filepath.Base(filepath.Dir(file)), func(t *testing.T) {
			sample := strings.TrimSuffix(file, ".sql")
			s := &shop{t: t, db: d.open(t)}
			s.exec(readFile(t, file))
			require.Equal(t, 1, s.count(confirmedOffers))
			snapshot, err := fakebroker.LoadSnapshot(sample + ".snapshot.tar.gz")
			require.NoError(t, err)
			s.k, s.cl = startCluster(t, fakebroker.From(snapshot))
			f(s, readFile(t, sample+".txt"))
		})
	}
}

func (d dialect) openSender(s *shop, opts ...journal.Option) *journal.Journal {
	j, err := journal.Open(s.t.Context(), s.cl, d.with(s.db), "shop", opts...)
	require.NoError(s.t, err, restoreIt)
	s.t.Cleanup(func() { assert.NoError(s.t, j.Close()) })
	return j
}

// requireSent waits until the journal is empty, and the topic orders has exactly these lines.
func requireSent(s *shop, lines string) {
	s.await(`SELECT count(*) FROM ottla_journal`, 0)
	requireOrders(s.t, s.cl, lines)
}

// requireOrders waits, because the broker writes the commit markers after it has acknowledged the commit.
func requireOrders(t *testing.T, cl *client.Client, lines string) {
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		got := committedLines(t.Context(), c, cl)
		require.Equal(c, map[string]string{"orders-0": lines}, got, "each record once and in order: "+restoreIt)
	}, time.Minute, 20*time.Millisecond)
}
