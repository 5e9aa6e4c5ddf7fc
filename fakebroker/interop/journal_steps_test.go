package interop

import (
	"bytes"
	"context"
	"database/sql"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/txn/journal"
	"github.com/ottla-kafka/ottla/txn/journal/pgxjournal"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// journalStep is a request of a pod, as its connections show it.
type journalStep struct {
	Name    string
	Request string // a part of a statement, or one of journalRequests
	Follows string // a part of the connection's request before it
	Nth     int32
}

var journalRequests = map[wire.Key]string{
	wire.KeyInitProducerId: "InitProducerId", wire.KeyProduce: "Produce", wire.KeyEndTxn: "EndTxn", wire.KeyFetch: "Fetch",
}

var journalSteps = []journalStep{
	{"taking the lease", "INSERT INTO ottla_outbox_sender", "", 1},
	{"fencing in Kafka", "InitProducerId", "", 1},
	{"fencing in the database", "UPDATE ottla_outbox_position", "", 1},
	{"the commit of that", "commit", "UPDATE ottla_outbox_position", 1},
	{"the empty receipt", "Produce", "", 1},
	{"the commit of the empty receipt", "EndTxn", "", 1},
	{"reading the receipts", "Fetch", "", 1},
	{"applying the receipts", "ottla_outbox_settle", "", 1},
	{"reading the held keys", "SELECT FALSE, keys", "", 1},
	{"reading rows", "ottla_outbox_read", "", 3},
	{"producing", "Produce", "", 4},
	{"the commit in Kafka", "EndTxn", "", 3},
	{"deleting rows", "ottla_outbox_settle", "", 3},
	{"renewing the lease", "INSERT INTO ottla_outbox_sender", "", 3},
	{"a writer's change", "INSERT INTO accounts", "", 20},
	{"a writer's insert", "INSERT INTO ottla_outbox (", "", 20},
	{"a writer's commit", "commit", "INSERT INTO ottla_outbox (", 20},
}

// journalTrap makes a pod signal itself, before the request of a step leaves or when its response has come.
type journalTrap struct {
	journalStep
	After  bool
	Signal syscall.Signal
}

const trapSprung = "the trap has sprung"

// spring returns after SIGCONT.
func (trap journalTrap) spring() {
	fmt.Println(trapSprung)
	_ = syscall.Kill(os.Getpid(), trap.Signal)
	time.Sleep(50 * time.Millisecond) // another thread may get the signal
}

type watchedConn struct {
	net.Conn
	trap    journalTrap
	seen    *atomic.Int32 // by all connections
	isKafka bool
	last    []byte
	isArmed atomic.Bool
}

func (c *watchedConn) Write(b []byte) (int, error) {
	request := bytes.Clone(b)
	if c.isKafka {
		request = nil
		if len(b) > 6 && int(binary.BigEndian.Uint32(b)) >= len(b)-4 { // the start of a request
			request = []byte(journalRequests[wire.Key(binary.BigEndian.Uint16(b[4:]))])
		}
	}
	matches := bytes.Contains(request, []byte(c.trap.Request)) && bytes.Contains(c.last, []byte(c.trap.Follows))
	c.last = request
	if matches && c.seen.Add(1) == c.trap.Nth {
		c.isArmed.Store(c.trap.After)
		if !c.trap.After {
			c.trap.spring()
		}
	}
	return c.Conn.Write(b)
}

func (c *watchedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 0 && c.isArmed.Swap(false) {
		c.trap.spring()
	}
	return n, err
}

// nextLink stores an order as "PREVIOUS>ID", with the previous order of its account. Unlike a version, an id is not used
// again after the database has gone back.
const nextLink = `WITH a AS (INSERT INTO accounts AS a (key, previous, last) VALUES ($1, '', gen_random_uuid()::TEXT)
	ON CONFLICT (key) DO UPDATE SET previous = a.last, last = excluded.last RETURNING previous || '>' || last AS link)
	INSERT INTO orders SELECT link FROM a RETURNING link`

const trappedLease = time.Second

// takeOrdersUntilTrapped is a pod whose handlers use all of journalWays.
func takeOrdersUntilTrapped(ctx context.Context, w job) error {
	var seen atomic.Int32
	dial := func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return &watchedConn{Conn: conn, trap: w.Trap, seen: &seen, isKafka: addr == w.Addr}, nil
	}
	config, err := pgxpool.ParseConfig(w.State + "&pool_max_conns=8&default_query_exec_mode=exec") // each request has its text
	if err != nil {
		return err
	}
	config.ConnConfig.DialFunc = dial
	db := stdlib.OpenDB(*config.ConnConfig)
	db.SetMaxIdleConns(8)
	pool, err := pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		return err
	}
	cl, err := client.New(client.Seeds(w.Addr), client.Dialer(dial))
	if err != nil {
		return err
	}
	tables := journal.Postgres(db)
	if w.Way == "pgx" {
		tables = pgxjournal.Postgres(pool)
	}
	j, err := journal.Open(ctx, cl, tables, w.Name, journal.Lease(trappedLease))
	if err != nil {
		return err
	}

	var all sync.WaitGroup
	for way, change := range journalWays {
		if strings.HasPrefix(way, "pgx") == (w.Way == "pgx") {
			all.Go(func() {
				for range time.Tick(20 * time.Millisecond) {
					ctx, cancel := context.WithTimeout(ctx, trappedLease) // a frozen pod keeps its accounts locked
					_ = change(accounts{j, db, pool, w.Out, nextLink}, ctx, fmt.Sprint("account-", rand.IntN(journalKeys)))
					cancel()
				}
			})
		}
	}
	all.Wait()
	return nil
}

// trappedShop is a database with a journal, whose pods come and go.
type trappedShop struct {
	t         *testing.T
	topic     string
	primary   *postgresServer
	sparePort int
	db        *sql.DB
	pods      int
	committed map[string]bool // the orders of former primaries
}

func newTrappedShop(t *testing.T) *trappedShop {
	s := &trappedShop{t: t, topic: fmt.Sprintf("journal-%08x", rand.Uint32()), primary: emptyPostgres(t, reserve(t, 1)),
		sparePort: reserve(t, 1), committed: map[string]bool{}}
	s.db = openDatabase(t, "pgx", s.primary.dsn("ottla", "postgres"))
	s.db.SetMaxIdleConns(0) // none survives a failover
	execSQL(t, s.db, journal.PostgresSchema+`CREATE TABLE accounts (key TEXT PRIMARY KEY, previous TEXT, last TEXT);
		CREATE TABLE orders (link TEXT)`)
	createTopic(t, newClient(t, kafkaAddr), admin.NewTopic{Name: s.topic, Partitions: 3})
	return s
}

func (s *trappedShop) startPod(trap journalTrap) *process {
	s.pods++
	p, err := launch(goWorker(job{Kind: "trapped", Addr: kafkaAddr, Out: s.topic, Name: s.topic,
		State: s.primary.dsn("ottla", "postgres"), Way: []string{"sql", "pgx"}[s.pods/3%2], Trap: trap}))
	require.NoError(s.t, err)
	s.t.Cleanup(p.kill)
	return p
}

// trap returns a pod that has just signalled itself. No other pod may run, so that it is the sender.
func (s *trappedShop) trap(trap journalTrap) *process {
	p := s.startPod(trap)
	eventually(s.t, "the pod reaches "+trap.Name, func() bool {
		isAlive, hasSprung := p.alive(), strings.Contains(p.log.String(), trapSprung)
		require.True(s.t, isAlive || hasSprung, "%s", p.log)
		return hasSprung
	})
	return p
}

// awaitProgress returns when all rows that the outbox has now are sent, and a later one too.
func (s *trappedShop) awaitProgress(p *process) {
	drawn := count(s.t, s.db, `SELECT last_value FROM ottla_journal_number`)
	eventually(s.t, "the outbox is sent", func() bool {
		require.True(s.t, p.alive(), "%s", p.log)
		return count(s.t, s.db, `SELECT COALESCE(min(n), (SELECT last_value FROM ottla_journal_number)) FROM ottla_outbox`) > drawn+1
	})
}

// wake lets a frozen pod continue after another one has replaced it. Then it kills both.
func (s *trappedShop) wake(frozen *process) {
	successor := s.startPod(journalTrap{})
	s.awaitProgress(successor)
	require.NoError(s.t, frozen.cmd.Process.Signal(syscall.SIGCONT))
	time.Sleep(200 * time.Millisecond)
	s.awaitProgress(frozen)
	frozen.kill()
	successor.kill()
}

func (s *trappedShop) ordersOf(server *postgresServer) (links []string) {
	db := openDatabase(s.t, "pgx", server.dsn("ottla", "postgres"))
	defer db.Close()
	var all string
	require.NoError(s.t, db.QueryRow(`SELECT string_agg(link, ' ') FROM orders`).Scan(&all))
	return strings.Fields(all)
}

// compare requires that the topic has each order of the database once, and after the previous one of its account. Any
// other order must be one that a former primary has committed.
func (s *trappedShop) compare() (lost int) {
	t := s.t
	j, err := journal.Open(t.Context(), newClient(t, kafkaAddr), journal.Postgres(s.db), s.topic, journal.Lease(trappedLease))
	require.NoError(t, err)
	awaitEmptyOutbox(t, s.db)
	h, err := j.Health(t.Context())
	require.NoError(t, err)
	require.Zero(t, h.MayRepeat)
	require.NoError(t, j.Close())

	stored := s.ordersOf(s.primary)
	missing := map[string]bool{}
	for _, link := range stored {
		missing[link] = true
	}
	read := map[string]bool{"": true}
	for _, r := range committedRecords(t, kafkaAddr, s.topic) {
		link := string(r.Value)
		previous, id, _ := strings.Cut(link, ">")
		require.False(t, read[id], "%s is repeated at offset %d", link, r.Offset)
		require.True(t, read[previous], "%s has overtaken at offset %d", link, r.Offset)
		require.True(t, missing[link] || s.committed[link], "%s was never committed", link)
		read[id] = true
		delete(missing, link)
	}
	require.Empty(t, missing)
	lost = len(read) - 1 - len(stored)
	t.Logf("%d pods; each of %d orders is in the topic once and in order, beside %d that the database has lost", s.pods, len(stored), lost)
	return lost
}

// Pods are killed and frozen before and after each step. OTTLA_EFFORT sets how many of these cases run, of all 68.
func TestJournalSurvivesEachStep(t *testing.T) {
	long(t)
	t.Parallel()
	var traps []journalTrap
	for _, step := range journalSteps {
		for _, signal := range []syscall.Signal{syscall.SIGKILL, syscall.SIGSTOP} {
			traps = append(traps, journalTrap{step, false, signal}, journalTrap{step, true, signal})
		}
	}
	rand.Shuffle(len(traps), func(a, b int) { traps[a], traps[b] = traps[b], traps[a] })
	s := newTrappedShop(t)
	for _, trap := range traps[:min(wiretest.Amount(t, 8), len(traps))] {
		t.Logf("%s: %s, after the response: %t", trap.Signal, trap.Name, trap.After)
		if p := s.trap(trap); trap.Signal == syscall.SIGSTOP {
			s.wake(p)
		} else {
			<-p.over
		}
	}
	s.compare()
}

// replica returns a standby that has streamed for a moment, and lags from now on.
func (s *trappedShop) replica() *postgresServer {
	r := newPostgres(s.t)
	r.run("pg_basebackup", "-d", s.primary.dsn("ottla", "postgres"), "-D", "data", "-R", "-c", "fast", "--no-sync")
	r.start(s.sparePort, "-F")
	time.Sleep(200 * time.Millisecond)
	r.crash()
	return r
}

// restored returns a new server with a dump of the primary.
func (s *trappedShop) restored() *postgresServer {
	r := emptyPostgres(s.t, s.sparePort)
	r.run("pg_dump", "-d", s.primary.dsn("ottla", "postgres"), "-F", "c", "-f", "dump")
	r.run("pg_restore", "-d", r.dsn("ottla", "postgres"), "--exit-on-error", "dump")
	r.crash()
	return r
}

// failOver gives the primary's address to next.
func (s *trappedShop) failOver(next *postgresServer) {
	former := s.primary
	former.crash()
	s.primary = next
	next.start(former.port, "-F", "-c", "primary_conninfo=")
	if _, err := os.Stat(filepath.Join(next.dir, "data", "standby.signal")); err == nil {
		next.run("pg_ctl", "-D", "data", "promote") // the replay may cancel a query, also one of pg_promote
	}

	former.start(s.sparePort, "-F")
	for _, link := range s.ordersOf(former) {
		s.committed[link] = true
	}
	former.crash()
}

// The database goes back: below two running pods, or while the sender is frozen at a step. OTTLA_EFFORT sets the number
// of promotions. A restore follows every third one.
func TestJournalSurvivesItsDatabase(t *testing.T) {
	long(t)
	t.Parallel()
	s := newTrappedShop(t)
	var copies []func() *postgresServer
	for i := range wiretest.Amount(t, 3) {
		if copies = append(copies, s.replica); i%3 == 2 {
			copies = append(copies, s.restored)
		}
	}
	steps := slices.DeleteFunc(slices.Clone(journalSteps), func(s journalStep) bool { return s.Nth == 1 }) // those with rows
	for i, makeCopy := range copies {
		pods := []*process{s.startPod(journalTrap{}), s.startPod(journalTrap{})}
		s.awaitProgress(pods[0])
		next := makeCopy()
		s.awaitProgress(pods[1])
		if i%3 == 0 {
			s.failOver(next)
			s.awaitProgress(pods[0])
		}
		for _, p := range pods {
			p.kill()
		}
		if i%3 != 0 {
			frozen := s.trap(journalTrap{steps[i%len(steps)], i%2 == 0, syscall.SIGSTOP})
			s.failOver(next)
			s.wake(frozen)
		}
	}
	require.Positive(t, s.compare(), "the database has never gone back")
}
