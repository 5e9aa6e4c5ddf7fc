//go:build explore

// Package days runs the whole table of bad days. Package baddays explains it.
package days

import (
	"database/sql"
	"database/sql/driver"
	"flag"
	"runtime"
	"runtime/debug"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"modernc.org/sqlite"

	"github.com/ottla-kafka/ottla/fakebroker/internal/sim/baddays"
)

// In virtual time, goroutines mostly take turns. A second processor then only adds the cost of waking threads.
func TestMain(m *testing.M) {
	flag.Parse()
	runtime.GOMAXPROCS(1)
	debug.SetGCPercent(400)
	sqlite.MustRegisterScalarFunction("julianday", 1, virtualNow)
	m.Run()
}

// virtualNow replaces julianday('now'). SQLite reads the real clock, by which no lease would expire.
func virtualNow(*sqlite.FunctionContext, []driver.Value) (driver.Value, error) {
	const unixEpoch, day = 2440587.5, 24 * 60 * 60 * 1000
	return unixEpoch + float64(time.Now().UnixMilli())/day, nil
}

// With -short, TestDays runs only a sample of the journal, which the sample of the root module lacks.
func TestDays(t *testing.T) {
	table := baddays.Table{SQLite: openSQLite}
	if testing.Short() {
		table.Only = func(program, day string) bool { return program == "journal" && day == "blackout_and_deploy" }
	}
	table.Run(t)
}

// openSQLite has one connection: a wait for a lock of SQLite would stop virtual time.
func openSQLite(t *testing.T) *sql.DB {
	db, err := sql.Open("sqlite", "file:"+t.TempDir()+"/orders.db?_pragma=synchronous(off)&_pragma=journal_mode(memory)")
	require.NoError(t, err)
	db.SetMaxOpenConns(1)
	t.Cleanup(func() { require.NoError(t, db.Close()) })
	return db
}
