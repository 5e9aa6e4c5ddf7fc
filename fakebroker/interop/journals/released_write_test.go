//go:build unix

package journals

import (
	"database/sql"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/journal"
)

func TestWriteReleasedJournals(t *testing.T) {
	to := os.Getenv("OTTLA_WRITE_RELEASED")
	if to == "" {
		t.Skip("'.ci/compat baseline' runs it")
	}
	to = filepath.Join(to, "samples")
	require.NoError(t, os.MkdirAll(to, 0o755))
	for _, d := range append([]dialect{sqlite, postgres}, mysqlDialects()[:min(len(mysqlKinds), 1)]...) {
		t.Run(d.name, func(t *testing.T) { d.write(t, filepath.Join(to, d.name)) })
	}
}

// write stores what a crash leaves: positions, held rows, a row that a receipt names, and rows that are not sent.
func (d dialect) write(t *testing.T, sample string) {
	ctx, db := t.Context(), d.open(t)
	s := &shop{t: t, db: db, isSQLite: d.name == sqlite.name}
	if d.name == mysqlSample {
		s.mysql = new(mysqlServer) // backUp needs only its SQL
	}
	s.exec(d.schema)
	k, cl := startCluster(t, fakebroker.Topic("orders", 2), fakebroker.Topic("invoices", 1), fakebroker.Topic("input", 2),
		noNewTopics, fakebroker.Config("group.initial.rebalance.delay.ms", "0"))
	var j *journal.Journal
	restart := func(lease string) {
		if j != nil {
			_ = abandon(j) // it cannot send all rows
		}
		s.exec(`UPDATE ottla_outbox_sender SET expires = ` + lease)
		var err error
		j, err = journal.Open(ctx, cl, d.with(db), "shop")
		require.NoError(t, err)
	}
	const free, taken = "0", "1e14"
	restart(free)
	defer func() { _ = abandon(j) }()
	sendInput(t, cl, 0, "a", "b", "c")
	sendInput(t, cl, 1, "d")
	require.Len(t, pipeInput(ctx, t, cl, j, sampleGroup), 4)

	var submitted string
	do := func(records []producer.Record) {
		for i := range records {
			records[i].Timestamp = moment
			submitted += lineOf(records[i])
		}
		require.NoError(t, j.Do(ctx, submit(records...), journal.NoWait()))
	}
	do([]producer.Record{{Topic: heldTopic, Key: []byte("held"), Value: []byte("no topic")}})
	do([]producer.Record{{Topic: heldTopic, Key: []byte("held"), Value: []byte("behind")}})
	s.await(heldRows, 2)

	restart(taken)
	do([]producer.Record{producer.Record{Topic: "orders", Key: []byte("sent"), Value: []byte("book")}.To(1)})
	undoDeletion := s.backUp(outboxTables...)
	restart(free)
	s.await(allRows, 2)
	restart(taken)
	snapshot, err := k.Snapshot(ctx)
	require.NoError(t, err)
	require.NoError(t, snapshot.Save(sample+".snapshot.tar.gz"))
	undoDeletion()
	do([]producer.Record{
		producer.Record{Topic: "orders", Key: []byte("unsent"), Value: []byte("pen"),
			Headers: []producer.Header{{Key: "trace", Value: []byte{0, 255}}, {Key: "null"}}}.To(1),
		producer.Record{Topic: "orders", Key: []byte("unsent"), Value: []byte{}}.To(0),
		{Topic: "invoices", Key: []byte("tombstone")},
	})
	do([]producer.Record{{Topic: "invoices", Value: []byte("no key")}})

	require.NoError(t, os.WriteFile(sample+".sql", []byte(d.dump(t, db)), 0o644))
	require.NoError(t, os.WriteFile(sample+".txt", []byte(submitted), 0o644))
}

// dump returns statements that make the tables again.
func (d dialect) dump(t *testing.T, db *sql.DB) string {
	tables := outboxTables
	if d.name == mysqlSample {
		tables = mysqlOutboxTables
	}
	text := strings.TrimLeft(d.schema, "\n")
	for _, table := range append([]string{"ottla_journal_position", "ottla_outbox_sender"}, tables...) {
		rows, err := db.Query(`SELECT * FROM ` + table)
		require.NoError(t, err)
		columns, err := rows.Columns()
		require.NoError(t, err)
		for rows.Next() {
			values, literals := make([]any, len(columns)), make([]string, len(columns))
			for i := range values {
				values[i] = new(any)
			}
			require.NoError(t, rows.Scan(values...))
			for i, column := range columns {
				literals[i] = d.literal(column, *values[i].(*any))
			}
			text += fmt.Sprintf("INSERT INTO %s (%s) VALUES (%s);\n",
				table, strings.Join(columns, ", "), strings.Join(literals, ", "))
		}
		require.NoError(t, rows.Err())
	}
	if d.counter == "" {
		return text
	}
	var counter string
	require.NoError(t, db.QueryRow(d.counter).Scan(&counter))
	return text + counter + ";\n"
}

func (d dialect) literal(column string, value any) string {
	switch column {
	case "holder": // it has a host name and a pid
		return "'writer'"
	case "expires": // the lease has ended, whatever the reader's clock says
		return "1"
	}
	switch v := value.(type) {
	case nil:
		return "NULL"
	case []byte:
		return fmt.Sprintf(d.bytes, v)
	case string:
		return "'" + strings.ReplaceAll(v, "'", "''") + "'"
	}
	return fmt.Sprint(value)
}
