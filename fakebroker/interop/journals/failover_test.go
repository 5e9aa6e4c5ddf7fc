//go:build unix

package journals

import (
	"database/sql"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/txn/journal"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

func onlyWithFullEffort(t *testing.T) {
	if wiretest.Effort(t, true, false) {
		t.Skip("it waits in real time: OTTLA_EFFORT=full runs it")
	}
}

// Three processes take orders while their database fails over. Each order that it has in the end is in Kafka once.
func TestFailover(t *testing.T) {
	onlyWithFullEffort(t)
	for name, event := range map[string]func(*failover){
		"promotion": (*failover).promote, "restore": (*failover).restore,
		"reset": (*failover).reset, "silence": (*failover).silence,
	} {
		for _, traits := range []string{"pgx", "sql", "pgx,noKafka,newPods", "sql,noKafka"} {
			t.Run(name+"/"+traits, func(t *testing.T) { (&failover{fleet: fleet{t: t}, traits: traits}).run(event) })
		}
	}
}

// Kafka is down at every third promotion, and every fourth replaces the pods.
func TestTenPromotions(t *testing.T) {
	onlyWithFullEffort(t)
	(&failover{fleet: fleet{t: t}, traits: "pgx"}).run(func(f *failover) {
		for i := 1; i < 10; i++ {
			f.traits = []string{"pgx", "sql"}[i%2]
			if i%3 == 0 {
				f.traits += ",noKafka"
			}
			if i%4 == 0 {
				f.traits += ",newPods"
			}
			f.promote()
			f.resume(15)
		}
		f.promote()
	})
}

type failover struct {
	fleet
	traits string
	db     *server
	k      *fakebroker.Cluster
}

// fleet is three pods, and the address of their database.
type fleet struct {
	t             *testing.T
	address       *endpoint
	cl            *client.Client
	kafka, name   string // its address; that of the journal and the topic
	isReset       bool   // new rows may then overtake those that wait
	kills         []func()
	log, accepted wiretest.Log
}

func (f *failover) has(trait string) bool { return strings.Contains(f.traits, trait) }

func (f *failover) run(event func(*failover)) {
	t := f.t
	f.db = emptyServer(t)
	f.db.exec(journal.PostgresSchema + shopTables + `CREATE ROLE shop LOGIN;` + rights +
		`CREATE TABLE placed (id TEXT PRIMARY KEY, key TEXT, version INT); GRANT ALL ON accounts, placed TO shop`)
	f.address = newEndpoint(t, f.db)
	f.k, f.cl = startCluster(t, fakebroker.Topic("orders", 3), fakebroker.Listen("127.0.0.1:0"))
	f.kafka, f.name = f.k.Addrs()[0], "orders"
	f.startPods()
	f.awaitOrders(time.Now(), 30)

	event(f)
	t.Log(f.compare(f.resume(100)))
}

// resume waits for n more orders of each pod.
func (f *failover) resume(n int) (back time.Time) {
	f.address.lead(f.db)
	back = time.Now()
	if f.has("newPods") {
		f.startPods()
	}
	f.awaitOrders(back, 1)
	assert.Less(f.t, time.Since(back), 20*time.Second)
	f.t.Logf("all pods take orders after %s", time.Since(back).Round(100*time.Millisecond))
	f.awaitOrders(back, n)
	if f.has("noKafka") {
		require.NoError(f.t, f.k.Restart(f.t.Context()))
	}
	return back
}

// strike is the moment before the database fails.
func (f *failover) strike() {
	if f.has("noKafka") {
		require.NoError(f.t, f.k.Stop(f.t.Context()))
		f.awaitOrders(time.Now(), 15)
	}
	if f.has("newPods") {
		for _, kill := range f.kills {
			kill()
		}
	}
}

func (f *failover) promote() {
	replica := newServer(f.t)
	replica.run("pg_basebackup", "-d", f.db.dsn(), "-D", "data", "-R", "-c", "fast", "--no-sync")
	replica.start()
	defer replica.exec(`ALTER SYSTEM RESET primary_conninfo`) // the next replica copies that file
	f.awaitOrders(time.Now(), 15)
	replica.exec(`ALTER SYSTEM SET primary_conninfo = ''`)
	replica.exec(`SELECT pg_reload_conf()`)
	f.awaitOrders(time.Now(), 66) // the lag
	f.strike()
	f.db.stop()
	replica.run("pg_ctl", "-D", "data", "promote")
	f.db = replica
}

func (f *failover) restore() {
	next := emptyServer(f.t)
	next.run("pg_dump", "-d", f.db.dsn(), "-Fc", "-f", "backup")
	f.awaitOrders(time.Now(), 100)
	f.strike()
	f.db.stop()
	next.exec(`CREATE ROLE shop LOGIN`)
	next.run("pg_restore", "-d", next.dsn(), "backup")
	f.db = next
}

func (f *failover) reset() {
	f.strike()
	f.isReset = true
	f.db.exec(`ALTER SEQUENCE ottla_journal_number RESTART`)
}

func (f *failover) silence() {
	f.db.exec(`BEGIN; LOCK accounts; SELECT pg_sleep(0.5); COMMIT`) // fills the pools
	f.strike()
	f.address.silence()
	time.Sleep(10 * time.Second)
}

func (f *failover) startPods() {
	for i := range 3 {
		f.startPod(pod{Number: i, DSN: f.address.dsn("shop"), Pgx: f.has("pgx")})
	}
}

func (f *fleet) startPod(p pod) (pid int, kill func()) {
	p.Kafka, p.Name = f.kafka, f.name
	text, err := json.Marshal(p)
	require.NoError(f.t, err)
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), podEnv+"="+string(text))
	cmd.Stdout, cmd.Stderr = &f.accepted, &f.log
	_, err = cmd.StdinPipe()
	require.NoError(f.t, err)
	require.NoError(f.t, cmd.Start())
	kill = sync.OnceFunc(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	f.t.Cleanup(kill)
	f.kills = append(f.kills, kill)
	return cmd.Process.Pid, kill
}

func (f *fleet) acceptedSince(since time.Time, pod string) []string {
	first := fmt.Sprint(since.UnixNano())
	return slices.DeleteFunc(f.accepted.Lines(pod), func(id string) bool { return id < first })
}

// awaitOrders waits until each pod has accepted n orders that began after since.
func (f *fleet) awaitOrders(since time.Time, n int) {
	for _, pod := range []string{"pod0", "pod1", "pod2"} {
		enough := func() bool { return len(f.acceptedSince(since, pod)) >= n }
		require.Eventually(f.t, enough, time.Minute, 100*time.Millisecond, "%s takes no orders: %s", pod, &f.log)
	}
}

// compare ends the orders, and lets the same pods send the rest.
func (f *failover) compare(back time.Time) string {
	f.db.exec(`ALTER TABLE placed ADD CHECK (false) NOT VALID`)
	return f.judge(openDatabase(f.t, "pgx", f.db.dsn()), `SELECT json_object_agg(id, version) FROM placed`, back)
}

// judge compares the topic with the orders of a database that takes no more. It may have lost those before back.
func (f *fleet) judge(db *sql.DB, versionsByID string, back time.Time) string {
	t := f.t
	s := &shop{t: t, db: db}
	empty := func() bool { return s.count(allRows) == 0 }
	assert.Eventually(t, empty, time.Minute, 100*time.Millisecond, "rows are left: %s", &f.log)

	var text []byte
	var versions map[string]int
	require.NoError(t, db.QueryRow(versionsByID).Scan(&text))
	require.NoError(t, json.Unmarshal(text, &versions))
	later := f.acceptedSince(back, "pod")
	for _, id := range later {
		require.NotZero(t, versions[strings.TrimSpace(id)], "the database lacks %s", id)
	}

	lost, repeated, disordered := len(versions), 0, 0
	seen, last := map[string]bool{}, map[string]int{}
	for _, r := range f.records() {
		id, key := string(r.Value), string(r.Key)
		switch {
		case seen[id]:
			repeated++
		case versions[id] == 0:
			assert.Less(t, id, fmt.Sprint(back.UnixNano()), "only an earlier order can be forgotten")
		default:
			lost--
			if versions[id] < last[key] {
				disordered++
			}
			last[key] = versions[id]
		}
		seen[id] = true
	}
	assert.Zero(t, lost+repeated)
	assert.True(t, disordered == 0 || f.isReset, "%d are out of order", disordered)
	return fmt.Sprintf("%d orders, %d of them later: %d lost, %d repeated, %d out of order",
		len(versions), len(later), lost, repeated, disordered)
}

func (f *fleet) records() (all []consumer.Record) {
	require.Eventually(f.t, func() bool { // the commit markers follow the acknowledgement
		committing := admin.TransactionFilter{States: []admin.TransactionState{"PrepareCommit"}}
		found, err := admin.New(f.cl).ListTransactions(f.t.Context(), committing)
		isOurs := func(tx admin.ListedTransaction) bool { return tx.ID == "journal-"+f.name+"-sender" }
		return err == nil && !slices.ContainsFunc(found, isOurs)
	}, time.Minute, 100*time.Millisecond)
	c, err := consumer.New(f.cl, consumer.Topics(f.name), consumer.From(consumer.Earliest), consumer.UntilEnd(),
		consumer.Isolation(consumer.ReadCommitted))
	require.NoError(f.t, err)
	defer c.Close()
	for r, err := range c.Records(f.t.Context()) {
		require.NoError(f.t, err)
		all = append(all, r)
	}
	return all
}
