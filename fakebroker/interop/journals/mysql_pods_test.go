//go:build unix

package journals

import (
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jmoiron/sqlx"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	gormmysql "gorm.io/driver/mysql"
	"gorm.io/gorm"
	"gorm.io/gorm/logger"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/txn/journal"
)

// ownTopic returns a client, its address and a new topic. OTTLA_JOURNAL_KAFKA has the address of a running cluster, such as an
// Apache Kafka, to use in place of the built-in broker.
func ownTopic(t testing.TB) (cl *client.Client, addr, topic string) {
	addr, topic = os.Getenv("OTTLA_JOURNAL_KAFKA"), "orders-"+rand.Text()
	if addr == "" {
		addr = fakebroker.Start(t, fakebroker.Listen("127.0.0.1:0")).Addrs()[0]
	}
	cl, err := client.New(client.Seeds(addr))
	require.NoError(t, err)
	_, err = admin.New(cl).CreateTopics(t.Context(), admin.NewTopic{Name: topic, Partitions: 3})
	require.NoError(t, err)
	t.Cleanup(func() {
		_, _ = admin.New(cl).DeleteTopics(context.Background(), topic, "journal-"+topic+"-receipts") // a test may have opened no journal
		_ = cl.Close()
	})
	return cl, addr, topic
}

func gormOnMySQL(db *sql.DB, prepare bool) (*gorm.DB, error) {
	return gorm.Open(gormmysql.New(gormmysql.Config{Conn: db}), &gorm.Config{PrepareStmt: prepare, Logger: logger.Discard})
}

// openMySQL puts Add before, between and after the statements of an order, in turn.
func (p pod) openMySQL(cl *client.Client) (placer, error) {
	db, err := openMySQL(p.DSN, nil)
	if err != nil {
		return nil, err
	}
	db.SetMaxOpenConns(10)
	var orm *gorm.DB
	var j *journal.Journal
	for range 100 { // the test may kill a connection meanwhile, and a supervisor would start the pod again
		orm, err = gormOnMySQL(db, p.Number == 2)
		if err == nil {
			j, err = journal.Open(context.Background(), cl, journal.MySQL(db), p.Name)
		}
		if err == nil {
			break
		}
	}

	var orders atomic.Int64
	order := func(ctx context.Context, tx journal.Execer, exec func(string, ...any) error, key, id string) error {
		steps := []func() error{
			func() error { return exec(`UPDATE accounts SET version = version + 1 WHERE accounts.key = ?`, key) },
			func() error {
				return exec(`INSERT INTO placed SELECT ?, version FROM accounts WHERE accounts.key = ?`, id, key)
			},
		}
		for _, step := range slices.Insert(steps, int(orders.Add(1)%3), func() error { return j.Add(ctx, tx, p.record(key, id)) }) {
			if err := step(); err != nil {
				return err
			}
		}
		return nil
	}
	return func(ctx context.Context, key, id string) error {
		if p.Library == "gorm" {
			return orm.WithContext(ctx).Transaction(func(tx *gorm.DB) error {
				return order(ctx, tx.Statement.ConnPool, func(query string, args ...any) error { return tx.Exec(query, args...).Error }, key, id)
			})
		}
		tx, err := sqlx.NewDb(db, "mysql").BeginTxx(ctx, nil)
		if err != nil {
			return err
		}
		err = order(ctx, tx, func(query string, args ...any) error { _, err := tx.ExecContext(ctx, query, args...); return err }, key, id)
		if err != nil {
			return errors.Join(err, tx.Rollback())
		}
		return tx.Commit()
	}, err
}

// mysqlFleet has two pods with GORM, one of which prepares its statements, and one with sqlx.
type mysqlFleet struct {
	fleet
	db   *mysqlServer
	pods map[int]func() (restart func()) // kills one, by its pid
}

// Three processes take orders through one bad event after the other. Each order that the database has in the end is in
// Kafka once, and in the order of its key.
func TestMySQLUnderLoad(t *testing.T) {
	needsMySQL(t)
	onlyWithFullEffort(t)
	for _, kind := range mysqlKinds {
		t.Run(kind, func(t *testing.T) {
			f := &mysqlFleet{fleet: fleet{t: t}, pods: map[int]func() func(){}}
			f.cl, f.kafka, f.name = ownTopic(t)
			replica := emptyMySQL(t, kind)
			f.begin(kind)
			stopReplica := replica.follow(f.db)

			back := time.Now()
			for _, event := range []struct {
				name  string
				loses bool // orders that were accepted
				run   func()
			}{
				{"kill -9", false, f.killPods},
				{"killed connections", false, f.killConnections},
				{"crash of the server", false, f.crash},
				{"silence", false, f.silence},
				{"promotion", true, func() { f.promote(replica, stopReplica) }},
				{"dump into the live tables", true, f.restoreInPlace},
				{"dump into another server", true, f.restoreElsewhere},
			} {
				event.run()
				f.address.lead(f.db)
				resumed := time.Now()
				f.awaitOrders(resumed, 1)
				assert.Less(t, time.Since(resumed), 20*time.Second, event.name)
				f.awaitOrders(resumed, 50)
				if event.loses {
					back = resumed
				}
				t.Logf("%s: %s", event.name, f.compare(back))
			}
		})
	}
}

const mysqlRights = `
GRANT SELECT, INSERT, UPDATE ON shop.ottla_journal_name TO app;
GRANT SELECT, INSERT, UPDATE ON shop.ottla_journal_position TO app;
GRANT SELECT, INSERT, UPDATE ON shop.ottla_outbox_position TO app;
GRANT SELECT, INSERT, UPDATE ON shop.ottla_outbox_sender TO app;
GRANT SELECT, INSERT, UPDATE, DELETE ON shop.ottla_outbox TO app;
GRANT SELECT, INSERT, UPDATE, DELETE ON shop.ottla_outbox_seal TO app;
`

const podsUser = `CREATE USER app;` + mysqlRights + `GRANT ALL ON shop.accounts TO app; GRANT ALL ON shop.placed TO app`

func (f *mysqlFleet) begin(kind string) {
	f.db = emptyMySQL(f.t, kind)
	f.db.exec(f.t, `CREATE DATABASE shop; USE shop;`+journal.MySQLSchema+mysqlShopTables+
		`; CREATE TABLE placed (id VARCHAR(100) PRIMARY KEY, version INT);`+podsUser)
	for key := range 20 {
		f.db.exec(f.t, fmt.Sprintf(`INSERT INTO shop.accounts VALUES ('%d', 0)`, key))
	}
	f.address = newEndpoint(f.t, f.db)
	for number := range 3 {
		f.start(number)
	}
	f.awaitOrders(time.Now(), 30)
}

func (f *mysqlFleet) start(number int) {
	dsn := fmt.Sprintf("app@tcp(127.0.0.1:%d)/shop?timeout=5s", f.address.port)
	pid, kill := f.startPod(pod{Number: number, DSN: dsn, Library: []string{"gorm", "sqlx", "gorm"}[number]})
	f.pods[pid] = func() func() {
		kill()
		delete(f.pods, pid)
		return func() { f.start(number) }
	}
}

// killPods kills the sender three times, and then all pods at once.
func (f *mysqlFleet) killPods() {
	for range 3 {
		var pid int
		require.Eventually(f.t, func() bool {
			err := f.db.root.QueryRow(`SELECT SUBSTRING_INDEX(SUBSTRING_INDEX(holder, ' ', 3), ' ', -1) FROM shop.ottla_outbox_sender`).Scan(&pid)
			return err == nil && f.pods[pid] != nil
		}, time.Minute, 100*time.Millisecond)
		f.awaitOrders(time.Now(), 20)
		f.pods[pid]()()
	}
	var restarts []func()
	for _, kill := range f.pods {
		restarts = append(restarts, kill())
	}
	for _, restart := range restarts {
		restart()
	}
}

func (f *mysqlFleet) killConnections() {
	for range 25 {
		var ids sql.NullString
		require.Eventually(f.t, func() bool { // MySQL cannot list a running statement that has binary arguments
			return f.db.root.QueryRow(`SELECT GROUP_CONCAT(id SEPARATOR ' ') FROM information_schema.processlist WHERE user = 'app'`).Scan(&ids) == nil
		}, time.Minute, time.Millisecond)
		for id := range strings.FieldsSeq(ids.String) {
			_, _ = f.db.root.Exec(`KILL ` + id) // it may have ended
		}
		time.Sleep(400 * time.Millisecond)
	}
}

func (f *mysqlFleet) crash() {
	f.db.stop()
	f.db.start()
}

func (f *mysqlFleet) silence() {
	f.db.exec(f.t, `LOCK TABLES shop.accounts WRITE; DO SLEEP(0.5); UNLOCK TABLES`) // fills the pools
	f.address.silence()
	time.Sleep(6 * time.Second)
}

func (f *mysqlFleet) promote(replica *mysqlServer, stopReplica func()) {
	f.awaitOrders(time.Now(), 1) // a replica that has such an order also has the GRANT that ended the latest pause
	var last string
	require.NoError(f.t, f.db.root.QueryRow(`SELECT MAX(id) FROM shop.placed`).Scan(&last))
	require.Eventually(f.t, func() bool {
		return replica.root.QueryRow(`SELECT id FROM shop.placed WHERE id = ?`, last).Scan(new(string)) == nil
	}, 2*time.Minute, 100*time.Millisecond, "the replica does not follow")
	stopReplica()
	f.awaitOrders(time.Now(), 66) // the lag
	f.db.stop()
	f.db = replica
}

// backUp returns a dump with rows that wait, and that are sent afterwards.
func (f *mysqlFleet) backUp() []byte {
	lock, err := f.db.root.Begin()
	require.NoError(f.t, err)
	_, err = lock.Exec(`SELECT stamp FROM shop.ottla_outbox_position FOR UPDATE`)
	require.NoError(f.t, err)
	f.awaitOrders(time.Now(), 10)
	dump := f.db.dump(f.t, "shop")
	require.NoError(f.t, lock.Rollback())
	require.Contains(f.t, string(dump), "REPLACE INTO `ottla_outbox` ")
	f.awaitOrders(time.Now(), 66)
	return dump
}

// restoreInPlace keeps only the orders out, which would mix two states of the shop's own tables. The sender runs.
func (f *mysqlFleet) restoreInPlace() {
	dump := f.backUp()
	defer f.pauseOrders()()
	f.db.load(f.t, "shop", dump)
}

func (f *mysqlFleet) restoreElsewhere() {
	next := emptyMySQL(f.t, f.db.kind)
	dump := f.backUp()
	f.db.stop()
	next.exec(f.t, `CREATE DATABASE shop`)
	next.load(f.t, "shop", dump)
	next.exec(f.t, podsUser)
	f.db = next
}

// pauseOrders returns when no order is open. Its lock waits for those that have inserted.
func (f *mysqlFleet) pauseOrders() (resume func()) {
	f.db.exec(f.t, `REVOKE INSERT ON shop.placed FROM app`)
	f.db.exec(f.t, `LOCK TABLES shop.placed WRITE; UNLOCK TABLES`)
	return func() { f.db.exec(f.t, `GRANT INSERT ON shop.placed TO app`) }
}

func (f *mysqlFleet) compare(back time.Time) string {
	defer f.pauseOrders()()
	f.db.exec(f.t, `SET GLOBAL group_concat_max_len = 100000000`) // MariaDB cuts the JSON at that length
	return f.judge(f.db.open(f.t, "shop", nil), `SELECT JSON_OBJECTAGG(id, version) FROM placed`, back)
}
