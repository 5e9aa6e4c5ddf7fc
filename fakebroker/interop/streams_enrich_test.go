package interop

import (
	"bytes"
	"context"
	"database/sql"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// SQLite makes the JSON of the rows and of their join, so no code of the test knows what a result must be.
const (
	enrichSchema = `CREATE TABLE customers (id INTEGER PRIMARY KEY, name TEXT);
		CREATE TABLE orders (id INTEGER PRIMARY KEY, customer_id INTEGER, item TEXT)`
	writeCustomer = `REPLACE INTO customers VALUES (?, ?) RETURNING json_object('name', name)`
	writeOrder    = `REPLACE INTO orders VALUES (?, nullif(?, 0), ?) RETURNING json_object('customer_id', customer_id, 'item', item)`
	enrichJoin    = `SELECT json_object('id', orders.id), json_object('customer_id', ifnull(customer_id, 0), 'item', item,
			'customer', json(iif(customers.id IS NULL, NULL, json_object('name', name))))
		FROM orders LEFT JOIN customers ON customers.id = orders.customer_id`
)

// Two processes of examples/enrich follow the changes of a database on Apache Kafka, and are killed in turn.
// OTTLA_EFFORT sets the least number of changes in each round.
func TestExampleEnrichEqualsTheJoinOfSQLite(t *testing.T) {
	long(t)
	t.Parallel()
	kafka := startSmallKafka(t, nil, nil) // the example has fixed names
	cl := newClient(t, kafka.addr)
	for topic, partitions := range map[string]int{"orders": 3, "customers": 2, "enriched": 1, "enrich-dead": 1} {
		createTopic(t, cl, admin.NewTopic{Name: topic, Partitions: partitions, Replicas: 1})
	}
	lively(t, cl, "enrich", shopSession)
	db := dialects["SQLite"].open(t)
	_, err := db.Exec(enrichSchema)
	require.NoError(t, err)
	p, err := producer.New(cl)
	require.NoError(t, err)
	results, err := consumer.New(cl, consumer.Topics("enriched", "enrich-dead"), consumer.From(consumer.Earliest),
		consumer.Isolation(consumer.ReadCommitted))
	require.NoError(t, err)
	got := followTable(t, results, "enriched")

	program := buildExample(t, "enrich", kafka.addr)
	workers := []*process{startChild(t, exec.Command(program)), startChild(t, exec.Command(program))}
	random, changes := rand.New(rand.NewPCG(1, 2)), wiretest.Amount(t, 2000)
	change := func(n int) {
		for range n {
			require.NoError(t, p.Submit(t.Context(), changeRow(t, db, random), nil))
		}
	}
	for round := range 5 {
		change(changes / 2)
		if round > 0 {
			eventually(t, "a kill with results in an open transaction", func() bool {
				change(5)
				return killInTransaction(t, cl, workers[round%2], "enriched")
			})
			workers[round%2] = startChild(t, exec.Command(program))
		}
		change(changes / 2)
		require.NoError(t, p.Flush(t.Context()))
		want := queryTable(t, db, enrichJoin)
		require.Greater(t, len(want), 100)
		awaitWhileAlive(t, fmt.Sprint("the join of round ", round), func() bool { return maps.Equal(want, got()) }, workers...)
		time.Sleep(3 * time.Second) // longer than a repartition delays a record
		require.Equal(t, want, got(), "a stale result has followed")
		t.Logf("round %d: %d rows equal", round, len(want))
	}
}

// killInTransaction kills a process if it has uncommitted records in a topic: those stay open while it stands still.
func killInTransaction(t *testing.T, cl *client.Client, p *process, topic string) bool {
	partition := admin.TopicPartition{Topic: topic}
	offset := func(which admin.Where) int64 {
		found, err := admin.New(cl).ListOffsets(t.Context(), which, partition)
		require.NoError(t, err)
		return found[0].Offset
	}
	end := offset(admin.Latest)
	if offset(admin.LastStable) >= end {
		return false
	}
	require.NoError(t, p.cmd.Process.Signal(syscall.SIGSTOP))
	time.Sleep(time.Second)
	if offset(admin.LastStable) >= end {
		require.NoError(t, p.cmd.Process.Signal(syscall.SIGCONT))
		return false
	}
	p.kill()
	return true
}

// changeRow writes or deletes a row, and returns the record that change data capture makes of that.
func changeRow(t *testing.T, db *sql.DB, random *rand.Rand) producer.Record {
	const orders, customers = 400, 40
	text := strconv.Itoa(random.Int())
	table, write, row := "orders", writeOrder, []any{random.IntN(orders), random.IntN(customers + 1), text}
	if random.IntN(4) == 0 {
		table, write, row = "customers", writeCustomer, []any{1 + random.IntN(customers), text}
	}
	r := producer.Record{Topic: table, Key: fmt.Appendf(nil, `{"id":%d}`, row[0])}
	if random.IntN(6) == 0 {
		_, err := db.Exec("DELETE FROM "+table+" WHERE id = ?", row[0])
		require.NoError(t, err)
		return r
	}
	require.NoError(t, db.QueryRow(write, row...).Scan(&r.Value))
	return r
}

// queryTable returns the rows of a query of two columns.
func queryTable(t *testing.T, db *sql.DB, query string) map[string]string {
	rows, err := db.Query(query)
	require.NoError(t, err)
	defer rows.Close()
	table := map[string]string{}
	for rows.Next() {
		var key, value string
		require.NoError(t, rows.Scan(&key, &value))
		table[key] = value
	}
	require.NoError(t, rows.Err())
	return table
}

// followTable returns a function that reads on, and returns the last value of each key. A record of another topic fails the test.
func followTable(t *testing.T, c *consumer.Consumer, topic string) func() map[string]string {
	t.Cleanup(func() { c.Close() })
	table := map[string]string{}
	return func() map[string]string {
		ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
		defer cancel()
		for r, err := range c.Records(ctx) {
			if err != nil {
				require.Error(t, ctx.Err(), "%v", err)
				break
			}
			require.Equal(t, topic, r.Topic, lineOf(r))
			table[string(r.Key)] = string(r.Value)
			if r.Value == nil {
				delete(table, string(r.Key))
			}
		}
		return table
	}
}

// buildExample builds an example as it stands, except for the address of its broker.
func buildExample(t *testing.T, name, addr string) string {
	source, err := filepath.Abs(filepath.Join(root, "examples", name, "main.go"))
	require.NoError(t, err)
	text, err := os.ReadFile(source)
	require.NoError(t, err)
	require.Contains(t, string(text), "localhost:9092")
	dir := t.TempDir()
	changed, overlay, program := filepath.Join(dir, "main.go"), filepath.Join(dir, "overlay.json"), filepath.Join(dir, name)
	require.NoError(t, os.WriteFile(changed, bytes.ReplaceAll(text, []byte("localhost:9092"), []byte(addr)), 0o600))
	replace := jsonOf(map[string]any{"Replace": map[string]string{source: changed}})
	require.NoError(t, os.WriteFile(overlay, []byte(replace), 0o600))
	require.NoError(t, build(program, "./examples/"+name, "-overlay", overlay))
	return program
}
