package interop

import (
	"database/sql"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// deployment is two pods of examples/orders behind a load balancer.
type deployment struct {
	t    *testing.T
	args []string // the program, Kafka and the database

	mu   sync.RWMutex // a request holds it, so that a pod is taken out only between requests
	pods [2]*process
}

// request returns an error unless the pod responds with success within five seconds.
func (p *process) request(method, path, body string) error {
	req, err := http.NewRequest(method, "http://"+p.addr+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	resp, err := (&http.Client{Timeout: 5 * time.Second}).Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if resp.StatusCode >= 300 {
		return fmt.Errorf("%s %s: %s: %s", method, path, resp.Status, text)
	}
	return err
}

func (d *deployment) request(pod int, method, path, body string) error {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return d.pods[pod%len(d.pods)].request(method, path, body)
}

// deploy replaces each pod as soon as its successor is ready.
func (d *deployment) deploy() {
	for i, old := range d.pods {
		addr := fmt.Sprint("127.0.0.1:", reserve(d.t, 1))
		p, err := launch(exec.Command(d.args[0], addr, d.args[1], d.args[2]))
		require.NoError(d.t, err)
		d.t.Cleanup(func() {
			p.kill()
			if d.t.Failed() {
				d.t.Logf("pod %s said: %s", addr, p.log)
			}
		})
		p.addr = addr
		eventually(d.t, "the pod is ready", func() bool {
			require.True(d.t, p.alive(), "%s", p.log)
			return p.request("GET", "/ready", "") == nil
		})
		d.mu.Lock()
		d.pods[i] = p
		d.mu.Unlock()
		if old != nil {
			require.NoError(d.t, old.stop(), "%s", old.log)
		}
	}
}

// killBetweenTransactions holds the requests back for a moment, until Kafka has completed all transactions. A single
// node of Apache Kafka 4.4.0 that ends a transaction while it starts may write no markers for it. Its records then
// hang, or the producer's next commit includes them.
func (d *deployment) killBetweenTransactions(kafka *process, adm *admin.Admin, db *sql.DB) {
	d.mu.Lock()
	defer d.mu.Unlock()
	awaitEmptyOutbox(d.t, db)
	eventually(d.t, "the transactions are complete", func() bool {
		all, err := adm.ListTransactions(d.t.Context(), admin.TransactionFilter{})
		require.NoError(d.t, err)
		return !slices.ContainsFunc(all, func(t admin.ListedTransaction) bool { return t.State == admin.TransactionPrepareCommit })
	})
	kafka.kill()
}

// examples/orders takes 50 orders a second while Apache Kafka is down, and is deployed meanwhile. The orders of a
// customer go to both pods in turn. OTTLA_EFFORT sets the seconds of the outage.
func TestOrdersThroughAnOutage(t *testing.T) {
	long(t)
	t.Parallel()
	outage := time.Duration(wiretest.Amount(t, 20)) * time.Second
	kafka := startSmallKafka(t, nil, nil)
	cl := newClient(t, kafka.addr)
	createTopic(t, cl, admin.NewTopic{Name: "orders", Partitions: 3})
	dsn := startPostgres(t)
	db := openDatabase(t, "pgx", dsn)
	d := &deployment{t: t, args: []string{buildOrders(t), kafka.addr, dsn}}
	d.deploy()

	const callers, customers = 5, 101 // of each caller
	var done atomic.Bool
	var orders, probes atomic.Int64
	var load sync.WaitGroup
	defer load.Wait()
	defer done.Store(true)
	for caller := range callers {
		load.Go(func() {
			tick := time.Tick(100 * time.Millisecond)
			for i := 0; !done.Load(); i++ {
				<-tick
				path := fmt.Sprintf("/orders/%d-%d?customer=%d-%d", caller, i, caller, i%customers)
				assert.NoError(t, d.request(i, "PUT", path, strconv.Itoa(i/customers+1)))
				orders.Add(1)
			}
		})
	}
	load.Go(func() {
		for i := 0; !done.Load(); i++ {
			assert.NoError(t, d.request(i, "GET", "/ready", ""))
			probes.Add(1)
			time.Sleep(500 * time.Millisecond)
		}
	})

	time.Sleep(5 * time.Second)
	d.killBetweenTransactions(kafka, admin.New(cl), db)
	over := time.Now().Add(outage)
	time.Sleep(outage / 2)
	d.deploy()
	time.Sleep(time.Until(over))
	kafka, err := runKafka(filepath.Join(filepath.Dir(kafka.data), "server.properties"), kafka.data, listeners{"PLAINTEXT": kafka.addr})
	require.NoError(t, err)
	t.Cleanup(kafka.kill)

	back, backlog := time.Now(), count(t, db, `SELECT count(*) FROM ottla_outbox`)
	eventually(t, "the backlog is sent", func() bool { return count(t, db, `SELECT count(*) FROM ottla_outbox`) < 50 })
	drained := time.Since(back)
	done.Store(true)
	load.Wait()
	awaitEmptyOutbox(t, db)
	t.Logf("%d orders and %d probes through an outage of %s; its %d rows were sent %s after it", orders.Load(),
		probes.Load(), outage, backlog, drained.Round(time.Second/10))

	require.EqualValues(t, orders.Load(), count(t, db, `SELECT count(*) FROM orders`))
	_, err = db.Exec(fmt.Sprintf(`CREATE VIEW accounts AS SELECT split_part(id, '-', 1) || '-' || split_part(id, '-', 2)::INT %% %d AS key,
		count(*) AS version FROM orders GROUP BY 1`, customers))
	require.NoError(t, err)
	compareAccounts(t, db, kafka.addr, "orders")
}
