package interop

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	gormpostgres "gorm.io/driver/postgres"
	"gorm.io/gorm"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/journal"
	"github.com/ottla-kafka/ottla/txn/journal/pgxjournal"
	"github.com/ottla-kafka/ottla/wire/acl"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// outboxSite is where services run. Their database role has only the rights that the manual grants.
type outboxSite struct {
	server    *postgresServer
	port      int    // by which pods reach it
	settings  string // more of their URL
	kafka     string // the address for the test, which may do everything
	podsKafka string // if pods log in, and have only the ACLs of the manual
}

func newOutboxSite(t *testing.T) *outboxSite {
	server := emptyPostgres(t, reserve(t, 1))
	db := openDatabase(t, "pgx", server.dsn("ottla", "postgres"))
	execSQL(t, db, `CREATE ROLE shop LOGIN`)
	t.Log("PostgreSQL", count(t, db, `SELECT current_setting('server_version_num')`))
	return &outboxSite{server: server, port: server.port, kafka: kafkaAddr}
}

// The outbox is right without options.
func TestJournalDefaults(t *testing.T) {
	long(t)
	t.Parallel()
	newOutboxSite(t).runCases(t)
}

func TestJournalDefaultsThroughPgBouncer(t *testing.T) {
	long(t)
	t.Parallel()
	site := newOutboxSite(t)
	site.port, site.settings = site.server.pgBouncer("shop"), "&default_query_exec_mode=exec"
	site.runCases(t)
}

func TestClusterWithACLsRunsTheJournal(t *testing.T) {
	c, logins := newTrio(t), reserve(t, 3)
	c.settingsOf = func(id int) []string {
		return []string{
			fmt.Sprintf("listeners=PLAINTEXT://%s,CONTROLLER://%s,SASL_PLAINTEXT://127.0.0.1:%d", c.addr(id), c.controller(id), logins+id-1),
			"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT",
			"sasl.enabled.mechanisms=PLAIN", "listener.name.sasl_plaintext.plain.sasl.jaas.config=" +
				fmt.Sprintf("org.apache.kafka.common.security.plain.PlainLoginModule required user_%s=%q;", saslUser, saslPassword),
			"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS",
			"default.replication.factor=2", // the receipts must not depend on it
		}
	}
	c.begin(byKafka)
	site := newOutboxSite(t)
	site.kafka, site.podsKafka = c.addr(1), fmt.Sprint("127.0.0.1:", logins)
	site.runCases(t)

	s := site.newService(t, false)
	createTopic(t, s.cl, admin.NewTopic{Name: s.name + "-late", Partitions: 1})
	s.requireHeldUntil(errcode.TopicAuthorizationFailed.String(), func() { s.allow(acl.Topic(s.name+"-late"), acl.Write) })
	receipts, err := c.adm.DescribeTopics(t.Context(), "journal-"+s.name+"-receipts")
	require.NoError(t, err)
	require.Equal(t, 3, receipts[0].Replicas())
}

func (site *outboxSite) runCases(t *testing.T) {
	for name, test := range map[string]func(*outboxService){
		"restore":             (*outboxService).requireOrdersAfterRestore,
		"restore of an inbox": (*outboxService).requireInboxAfterRestore,
		"savepoint":           (*outboxService).requireSavepointTakesBack,
		"missing topic":       (*outboxService).requireOnlySharedKeysWait,
		"one key":             (*outboxService).requireOneKeyKeepsUp,
		"library":             (*outboxService).requireLibraryIsJoined,
	} {
		t.Run(name, func(t *testing.T) {
			for driver, isPgx := range map[string]bool{"sql": false, "pgx": true} {
				t.Run(driver, func(t *testing.T) {
					t.Parallel()
					test(site.newService(t, isPgx))
				})
			}
		})
	}
}

// outboxService has a database, a journal and a topic with the same name.
type outboxService struct {
	*outboxSite
	t     *testing.T
	name  string
	isPgx bool
	owner *sql.DB
	cl    *client.Client // of the test
}

func (site *outboxSite) newService(t *testing.T, isPgx bool) *outboxService {
	s := &outboxService{outboxSite: site, t: t, name: fmt.Sprintf("shop%08x", rand.Uint32()), isPgx: isPgx, cl: newClient(t, site.kafka)}
	execSQL(t, openDatabase(t, "pgx", site.server.dsn("ottla", "postgres")), `CREATE DATABASE `+s.name)
	s.owner = openDatabase(t, "pgx", site.server.dsn("ottla", s.name))
	execSQL(t, s.owner, journal.PostgresSchema+grantsOfTheManual(t)+accountsTable+`GRANT ALL ON accounts TO shop`)
	s.allow(acl.Topic(s.name), acl.Write)
	s.allow(acl.Topic("journal-"+s.name+"-receipts"), acl.Create, acl.DescribeConfigs, acl.Read, acl.Write)
	s.allow(acl.TransactionalID("journal-"+s.name+"-sender"), acl.Write)
	createTopic(t, s.cl, admin.NewTopic{Name: s.name, Partitions: 3}) // the brokers have the ACLs before they lead it
	return s
}

func (s *outboxService) allow(r acl.Resource, operations ...acl.Operation) {
	if s.podsKafka != "" {
		_, err := admin.New(s.cl).CreateACLs(s.t.Context(), acl.Allow("User:"+saslUser, r, operations...)...)
		require.NoError(s.t, err)
	}
}

// noNewTopics keeps a topic missing, although the broker would create it.
var noNewTopics = client.AutoCreateTopics(false)

// outboxPod has a pool of pgx, or one of database/sql.
type outboxPod struct {
	accounts
	cl *client.Client
}

func (s *outboxService) startPod() outboxPod {
	t := s.t
	p := outboxPod{accounts{topic: s.name, statement: nextVersion}, newClient(t, s.kafka, noNewTopics)}
	if s.podsKafka != "" {
		p.cl = newClient(t, s.podsKafka, noNewTopics, client.SASL(sasl.Plain(sasl.User(saslUser, saslPassword))))
	}
	dsn := postgresURL("shop", s.port, s.name) + s.settings
	p.db = openDatabase(t, "pgx", dsn)
	tables := journal.Postgres(p.db)
	var err error
	if s.isPgx {
		p.pool, err = pgxpool.New(t.Context(), dsn)
		require.NoError(t, err)
		t.Cleanup(p.pool.Close)
		tables = pgxjournal.Postgres(p.pool)
	}
	p.j, err = journal.Open(t.Context(), p.cl, tables, s.name)
	require.NoError(t, err)
	t.Cleanup(func() { p.j.Close() })
	return p
}

// outboxTx is a transaction of either driver.
type outboxTx struct {
	exec   func(statement string) error
	change func(key string) (producer.Record, error)
	submit func(...producer.Record) error
}

func (p outboxPod) sqlTx(ctx context.Context, tx *journal.Tx) outboxTx {
	return outboxTx{
		func(statement string) error { _, err := tx.ExecContext(ctx, statement); return err },
		func(key string) (producer.Record, error) {
			return p.change(key, tx.QueryRowContext(ctx, nextVersion, key))
		},
		tx.Submit,
	}
}

func (p outboxPod) pgxTx(ctx context.Context, tx pgxjournal.Tx) outboxTx {
	return outboxTx{
		func(statement string) error { _, err := tx.Exec(ctx, statement); return err },
		func(key string) (producer.Record, error) { return p.change(key, tx.QueryRow(ctx, nextVersion, key)) },
		tx.Submit,
	}
}

func (p outboxPod) transact(ctx context.Context, f func(outboxTx) error) error {
	if p.pool != nil {
		return pgxjournal.Do(ctx, p.j, func(ctx context.Context, tx pgxjournal.Tx) error { return f(p.pgxTx(ctx, tx)) }, journal.NoWait())
	}
	return p.j.Do(ctx, func(ctx context.Context, tx *journal.Tx) error { return f(p.sqlTx(ctx, tx)) }, journal.NoWait())
}

func (tx outboxTx) order(key string) error {
	r, err := tx.change(key)
	if err != nil {
		return err
	}
	return tx.submit(r)
}

// order takes n orders of one account.
func (s *outboxService) order(p outboxPod, key string, n int) {
	for range n {
		assert.NoError(s.t, p.transact(s.t.Context(), func(tx outboxTx) error { return tx.order(key) }))
	}
}

func (s *outboxService) compare() {
	awaitEmptyOutbox(s.t, s.owner)
	compareAccounts(s.t, s.owner, s.kafka, s.name)
}

// backUp returns the restore.
func (s *outboxService) backUp() (restore func()) {
	dsn := s.server.dsn("ottla", s.name)
	s.server.run("pg_dump", "-d", dsn, "-F", "c", "-f", s.name)
	return func() { s.server.run("pg_restore", "-d", dsn, "--clean", "--exit-on-error", s.name) }
}

func (s *outboxService) requireOrdersAfterRestore() {
	p := s.startPod()
	s.order(p, "kept", 20)
	restore := s.backUp()
	s.order(p, "lost", 100)
	require.NoError(s.t, p.j.Close())
	restore()
	s.order(s.startPod(), "new", 50)
	execSQL(s.t, s.owner, `INSERT INTO accounts VALUES ('lost', 100)`) // Kafka keeps those
	s.compare()
}

func (s *outboxService) requireInboxAfterRestore() {
	t, input := s.t, s.name+"-input"
	s.allow(acl.Topic(input), acl.Read) // as any consumer needs
	s.allow(acl.Group(s.name), acl.Read)
	createTopic(t, s.cl, admin.NewTopic{Name: input, Partitions: 1})
	in, err := producer.New(s.cl)
	require.NoError(t, err)
	defer in.Close()
	handle := func(tx outboxTx, r consumer.Record) error { _, err := tx.change(string(r.Key)); return err }
	pipe := func(first int) {
		for i := range 15 {
			_, err := in.Send(t.Context(), producer.Record{Topic: input, Key: fmt.Append(nil, first+i)})
			require.NoError(t, err)
		}
		p := s.startPod()
		c, err := consumer.New(p.cl, consumer.Group(s.name), consumer.Topics(input), consumer.From(consumer.Earliest), consumer.UntilEnd())
		require.NoError(t, err)
		if s.isPgx {
			err = pgxjournal.Pipe(t.Context(), p.j, c, func(ctx context.Context, tx pgxjournal.Tx, r consumer.Record) error {
				return handle(p.pgxTx(ctx, tx), r)
			})
		} else {
			err = p.j.Pipe(t.Context(), c, func(ctx context.Context, tx *journal.Tx, r consumer.Record) error { return handle(p.sqlTx(ctx, tx), r) })
		}
		require.NoError(t, errors.Join(err, c.Close(), p.j.Close()))
	}
	pipe(0)
	restore := s.backUp()
	pipe(15)
	restore()
	pipe(30)
	require.Equal(t, 45, count(t, s.owner, `SELECT count(*) FROM accounts WHERE version = 1`))
}

func (s *outboxService) requireSavepointTakesBack() {
	require.NoError(s.t, s.startPod().transact(s.t.Context(), func(tx outboxTx) error {
		return errors.Join(tx.order("a"), tx.exec(`SAVEPOINT s`), tx.order("a"), tx.order("b"), tx.exec(`ROLLBACK TO s`), tx.order("a"))
	}))
	s.compare()
}

func (s *outboxService) requireOnlySharedKeysWait() {
	s.allow(acl.Topic(s.name+"-late"), acl.Write)
	s.requireHeldUntil(s.name+"-late", func() { createTopic(s.t, s.cl, admin.NewTopic{Name: s.name + "-late", Partitions: 1}) })
}

// requireHeldUntil takes three orders for each of 100 accounts. The second order of one also names the topic NAME-late.
func (s *outboxService) requireHeldUntil(reason string, cure func()) {
	t, p := s.t, s.startPod()
	for i := range 300 {
		require.NoError(t, p.transact(t.Context(), func(tx outboxTx) error {
			err := tx.order(fmt.Sprint(i % 100))
			if err == nil && i == 150 {
				err = tx.submit(producer.Record{Topic: s.name + "-late", Key: []byte("refund")})
			}
			return err
		}))
	}
	eventually(t, "only held rows are left", func() bool {
		return count(t, s.owner, `SELECT count(*) FROM ottla_outbox WHERE held IS NULL`) == 0
	})
	h, err := p.j.Health(t.Context())
	require.NoError(t, err)
	require.Equal(t, 3, h.Rows, "%s", h)
	require.Contains(t, fmt.Sprint(h.Held), reason)
	require.Len(t, committedRecords(t, s.kafka, s.name), 298)
	cure()
	s.compare()
	require.Len(t, committedRecords(t, s.kafka, s.name+"-late"), 1)
}

// Three pods write one key 150 times a second. A record is late if it waits 3 s after the last order.
func (s *outboxService) requireOneKeyKeepsUp() {
	pods := []outboxPod{s.startPod(), s.startPod(), s.startPod()}
	s.order(pods[0], "busy", 1)
	awaitEmptyOutbox(s.t, s.owner)
	var all sync.WaitGroup
	for _, p := range pods {
		all.Go(func() {
			tick := time.Tick(20 * time.Millisecond)
			for range 400 {
				<-tick
				s.order(p, "busy", 1)
			}
		})
	}
	all.Wait()
	time.Sleep(3 * time.Second)
	late := count(s.t, s.owner, `SELECT count(*) FROM ottla_outbox`)
	s.t.Logf("%d of 1201 records are late", late)
	require.Less(s.t, late, 400, "a busy machine delays only the last ones")
	s.compare()
}

// Every second transaction fails after Add.
func (s *outboxService) requireLibraryIsJoined() {
	ctx, p := s.t.Context(), s.startPod()
	orm, err := gorm.Open(gormpostgres.New(gormpostgres.Config{Conn: p.db}))
	require.NoError(s.t, err)
	for i := range 20 {
		result := []error{nil, errors.New("sold out")}[i%2]
		if s.isPgx {
			err = pgx.BeginFunc(ctx, p.pool, func(tx pgx.Tx) error {
				r, err := p.change("a", tx.QueryRow(ctx, nextVersion, "a"))
				require.NoError(s.t, errors.Join(err, pgxjournal.Add(ctx, p.j, tx, r)))
				return result
			})
		} else {
			err = orm.Transaction(func(tx *gorm.DB) error {
				r, err := p.change("a", tx.Raw(nextVersion, "a").Row())
				require.NoError(s.t, errors.Join(err, p.j.Add(ctx, tx.Statement.ConnPool, r)))
				return result
			})
		}
		require.ErrorIs(s.t, err, result)
	}
	s.compare()
}
