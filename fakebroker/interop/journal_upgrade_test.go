package interop

import (
	"context"
	"database/sql"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/txn/journal"
)

// formerOutbox is the commit of v0.7.0, the last release with the table ottla_journal.
const formerOutbox = "d9702b3dc694c865f9c0950928127168e48bca05"

// These statements are from the manual of v0.7.0.
const (
	formerGrants = `GRANT SELECT, INSERT ON ottla_journal_name TO shop;
		GRANT SELECT, INSERT, UPDATE ON ottla_journal_member, ottla_journal_position TO shop;
		GRANT SELECT, INSERT, DELETE ON ottla_journal TO shop;
		GRANT USAGE, UPDATE ON SEQUENCE ottla_journal_number TO shop;`
	unparkPostgres = `WITH dead AS (
			INSERT INTO ottla_journal_member SELECT 'orders', max(number) + 1, 1, 'parked', 1
			FROM ottla_journal_member WHERE name = 'orders' RETURNING number),
		parked AS (DELETE FROM ottla_parked WHERE name = 'orders' RETURNING *)
		INSERT INTO ottla_journal
		SELECT name, dead.number, nextval('ottla_journal_number'), 1, 0, created, records
		FROM dead, (SELECT * FROM parked ORDER BY n) sorted;`
	unparkSQLite = `BEGIN IMMEDIATE;
		INSERT INTO ottla_journal_member SELECT 'orders', max(number) + 1, 1, 'parked', 1
		FROM ottla_journal_member WHERE name = 'orders';
		INSERT INTO ottla_journal SELECT name, (SELECT max(number) FROM ottla_journal_member WHERE name = 'orders'),
			(SELECT n FROM ottla_journal_number) + row_number() OVER (ORDER BY n), 1, 0, created, records
		FROM ottla_parked WHERE name = 'orders';
		UPDATE ottla_journal_number SET n = n + (SELECT count(*) FROM ottla_parked);
		DELETE FROM ottla_parked WHERE name = 'orders';
		COMMIT;`
)

// outboxUpgrade is a service that follows "Upgrade the outbox" in upgrading.md.
type outboxUpgrade struct {
	t              *testing.T
	former         string // the program
	oneSender      bool
	name           string // of the journal, and of the topic of orders
	dialect        string // of dialects
	driver         string
	ownerDSN, dsn  string
	owner          *sql.DB
	unpark, grants string
}

// The test needs the git history.
func TestJournalUpgradeAndRollback(t *testing.T) {
	long(t)
	t.Parallel()
	former := buildWithRelease(t, formerOutbox, "journal")
	for dialect := range dialects {
		for variant, oneSender := range map[string]bool{"defaults": false, "OneSender": true} {
			t.Run(dialect+"/"+variant, func(t *testing.T) {
				t.Parallel()
				u := &outboxUpgrade{t: t, former: former, oneSender: oneSender, dialect: dialect, name: fmt.Sprintf("journal-%08x", rand.Uint32())}
				u.install()
				u.run()
			})
		}
	}
}

// install leaves the tables of v0.7.0, with three parked rows for a missing topic.
func (u *outboxUpgrade) install() {
	t := u.t
	u.driver, u.unpark = "sqlite", unparkSQLite
	u.dsn = sqliteDSN(filepath.Join(t.TempDir(), "orders.db"))
	u.ownerDSN = u.dsn
	if u.dialect == "PostgreSQL" {
		server := emptyPostgres(t, reserve(t, 1))
		u.driver, u.unpark, u.grants = "pgx", unparkPostgres, grantsOfTheManual(t)
		u.ownerDSN, u.dsn = server.dsn("ottla", "postgres"), server.dsn("shop", "postgres")
	}
	u.runFormer("-schema", "-dsn", u.ownerDSN)
	u.owner = openDatabase(t, u.driver, u.ownerDSN)
	execSQL(t, u.owner, accountsTable)
	if u.grants != "" {
		execSQL(t, u.owner, `CREATE ROLE shop LOGIN; GRANT ALL ON accounts TO shop;`+formerGrants)
	}
	createTopic(t, newClient(t, kafkaAddr), admin.NewTopic{Name: u.name, Partitions: 3})

	u.runFormer("-orders", "3", "-topic", u.name+"-refunds", "-keys", "refund-")
	execSQL(t, u.owner, `CREATE TABLE ottla_parked AS SELECT * FROM ottla_journal WHERE part = 1; DELETE FROM ottla_journal`)
	require.Equal(t, 3, count(t, u.owner, `SELECT count(*) FROM ottla_parked`))
}

func (u *outboxUpgrade) run() {
	t := u.t
	old := u.startFormerPods()
	execSQL(t, u.owner, dialects[u.dialect].schema) // step 2
	u.awaitOrders()
	if u.grants != "" {
		execSQL(t, u.owner, u.grants) // step 3
	}
	execSQL(t, u.owner, strings.ReplaceAll(u.unpark, "'orders'", "'"+u.name+"'")) // step 4
	_, _, err := u.open()
	require.ErrorContains(t, err, "stop all of its processes")

	u.killWithUnsentRows(old) // step 5
	stop := u.startPods()
	u.awaitOrders()
	eventually(t, "only the refunds wait", func() bool {
		return count(t, u.owner, `SELECT count(*) FROM ottla_outbox WHERE held IS NOT NULL`) == 3
	})
	createTopic(t, newClient(t, kafkaAddr), admin.NewTopic{Name: u.name + "-refunds", Partitions: 1})
	stop()
	compareAccounts(t, u.owner, kafkaAddr, u.name, u.name+"-refunds")

	old = u.startFormerPods() // the rollback
	require.NoError(t, old[0].stop(), "%s", old[0].log)
	u.awaitOrders()
	u.killWithUnsentRows(old[1:]) // and the upgrade again
	stop = u.startPods()
	eventually(t, "ottla_journal is empty", func() bool { return count(t, u.owner, `SELECT count(*) FROM ottla_journal`) == 0 })
	execSQL(t, u.owner, `DROP TABLE ottla_journal; DROP TABLE ottla_journal_member`) // step 6
	u.awaitOrders()
	stop()
	compareAccounts(t, u.owner, kafkaAddr, u.name, u.name+"-refunds")
}

func (u *outboxUpgrade) formerCommand(args ...string) *exec.Cmd {
	return exec.Command(u.former, append([]string{"-kafka", kafkaAddr, "-driver", u.driver, "-dsn", u.dsn, "-name", u.name,
		"-topic", u.name, "-statement", nextVersion, fmt.Sprint("-one-sender=", u.oneSender)}, args...)...)
}

func (u *outboxUpgrade) runFormer(args ...string) {
	r := run(u.t, u.formerCommand(args...), "")
	require.Zero(u.t, r.code, "%s", r.stderr)
}

// startFormerPods returns when they have sent some of their orders.
func (u *outboxUpgrade) startFormerPods() (pods []*process) {
	for range 2 {
		p, err := launch(u.formerCommand())
		require.NoError(u.t, err)
		u.t.Cleanup(p.kill)
		eventually(u.t, "the old pod has opened", func() bool {
			require.True(u.t, p.alive(), "%s", p.log)
			return strings.Contains(p.log.String(), "open\n")
		})
		pods = append(pods, p)
	}
	const latest = `SELECT COALESCE(max(n), 0) FROM ottla_journal`
	u.awaitOrders()
	n := count(u.t, u.owner, latest)
	eventually(u.t, "the old pods send", func() bool {
		return count(u.t, u.owner, fmt.Sprint(`SELECT count(*) FROM ottla_journal WHERE n <= `, n)) == 0
	})
	return pods
}

func (u *outboxUpgrade) awaitOrders() {
	const orders = `SELECT COALESCE(sum(version), 0) FROM accounts`
	before := count(u.t, u.owner, orders)
	eventually(u.t, "the pods take orders", func() bool { return count(u.t, u.owner, orders) >= before+100 })
}

func (u *outboxUpgrade) killWithUnsentRows(pods []*process) {
	for _, p := range pods {
		require.NoError(u.t, p.cmd.Process.Signal(syscall.SIGUSR1))
	}
	u.awaitOrders()
	for _, p := range pods {
		require.True(u.t, p.alive(), "%s", p.log)
		p.kill()
	}
	rows := count(u.t, u.owner, `SELECT count(*) FROM ottla_journal WHERE part = 1`)
	require.Greater(u.t, rows, 50)
	u.t.Logf("v0.7.0 leaves %d rows", rows)
}

func (u *outboxUpgrade) open() (*journal.Journal, *sql.DB, error) {
	db := openDatabase(u.t, u.driver, u.dsn)
	j, err := journal.Open(u.t.Context(), newClient(u.t, kafkaAddr, noNewTopics), dialects[u.dialect].with(db), u.name)
	return j, db, err
}

// startPods returns the steps that come before a rollback.
func (u *outboxUpgrade) startPods() (stop func()) {
	var pods []*journal.Journal
	var writers sync.WaitGroup
	var done atomic.Bool
	stopWriters := func() { done.Store(true); writers.Wait() }
	for range 2 {
		j, db, err := u.open()
		require.NoError(u.t, err)
		pods = append(pods, j)
		u.t.Cleanup(stopWriters)
		writers.Go(func() {
			for ; !done.Load(); time.Sleep(10 * time.Millisecond) {
				a := accounts{j: j, db: db, topic: u.name, statement: nextVersion}
				assert.NoError(u.t, a.add(context.Background(), fmt.Sprint("account-", rand.IntN(journalKeys))))
			}
		})
	}
	return func() {
		stopWriters()
		awaitEmptyOutbox(u.t, u.owner)
		for _, j := range pods {
			require.NoError(u.t, j.Close())
		}
	}
}
