package stream_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// Three processes run the shop on three brokers while orders come. Processes stop, die and freeze, the group rebalances,
// and brokers fail. The windows have no grace, so a time mark that is early shows as a late record.
func TestChurn(t *testing.T) {
	for _, seed := range wiretest.Seeds(t, wiretest.Effort(t, 1, 6)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { newChurn(t, int(seed)).play() })
		})
	}
}

type churn struct {
	*cluster
	seed    int
	chance  *rand.Rand
	shop    smallShop
	workers [3]struct {
		*process
		disk *memoryDisk
	}
	events []string
}

func newChurn(t *testing.T, seed int) *churn {
	opts := []fakebroker.Option{fakebroker.Brokers(3), shortSessions, fakebroker.Feature("transaction.version", int16(2-seed/2%2))}
	c := newClusterWith(t, opts, wiretest.Effort(t, 3, 4), "orders", "customers", "results", "shop-dead")
	return &churn{cluster: c, seed: seed,
		chance: rand.New(rand.NewPCG(uint64(seed), 1)), shop: smallShop{windows: stream.Windows{Size: 3 * time.Second, Grace: shortGrace}, remind: 4 * time.Second}}
}

// start starts process i. Its way to keep state depends on the seed.
func (c *churn) start(i int) {
	w, p := &c.workers[i], &process{}
	opts := []stream.Option{protocolOf(c.seed%2 == 1)}
	way := c.seed/4 + i
	if way%2 == 1 {
		opts = append(opts, stream.Warm())
	}
	if way%3 == 1 {
		if w.disk == nil {
			w.disk = &memoryDisk{}
		}
		w.disk = w.disk.afterCrash(c.chance.IntN(3))
		opts = append(opts, stream.OnDisk(w.disk))
	}
	if way%5 == 1 {
		opts = append(opts, stream.Workers(2))
	}
	if way%7 == 1 {
		opts = append(opts, stream.Group(groupmember.InstanceID(fmt.Sprint("host", i))))
	}
	shop := c.shop
	shop.before = p.awaitThaw
	w.process = c.launchAs(p, shop.app(opts...).Run)
}

func (c *churn) disturb() {
	ctx, i := c.t.Context(), c.chance.IntN(len(c.workers))
	w := &c.workers[i]
	what := []string{"stop", "kill", "freeze", "expire", "rebalance", "abort"}[c.chance.IntN(6)]
	c.events = append(c.events, fmt.Sprint(time.Now().Format("04:05.000 "), what, " ", i))
	if !w.isRunning() {
		c.t.Errorf("Run of process %d has returned: %v", i, w.err)
	}
	switch what { // errors of the cluster mean that a broker is down
	case "stop":
		w.stop()
		c.start(i)
	case "kill":
		w.kill()
		c.start(i)
	case "freeze":
		w.freeze(time.Duration(1+c.chance.IntN(20)) * time.Second)
	case "expire":
		if g, err := c.Group(ctx, "shop"); err == nil && len(g.Members) > 0 {
			_ = c.ExpireSession(ctx, "shop", g.Members[i%len(g.Members)].ID)
		}
	case "rebalance":
		_ = c.ForceRebalance(ctx, "shop")
	case "abort":
		all, _ := c.Transactions(ctx)
		for _, tx := range all {
			_ = c.ExpireTransaction(ctx, tx.ID)
		}
	}
}

// write writes a record, and returns when the brokers have it. So the input is in the order of its times.
func (c *churn) write(in input) input {
	time.Sleep(time.Millisecond)
	in.at = time.Now().Truncate(time.Millisecond)
	r := producer.Record{Topic: in.topic(), Key: bytesOf(in.customer), Value: bytesOf(in.value), Timestamp: in.at}
	if _, err := c.p.Send(c.t.Context(), r); err != nil {
		c.t.Error(err)
	}
	in.written = time.Now()
	return in
}

func (c *churn) play() {
	t := c.t
	churnFor := wiretest.Effort(t, 10*time.Second, 30*time.Second)
	for i := range c.workers {
		c.start(i)
	}
	schedule := fakebroker.RandomSchedule(uint64(c.seed), 3, churnFor)
	schedule = schedule[:min(len(schedule), c.seed/3%4)]
	defer func() {
		if t.Failed() {
			t.Log(c.events, schedule)
		}
	}()
	wait := c.Play(t.Context(), schedule)
	end := time.Now().Add(churnFor)
	var inputs []input
	var writer sync.WaitGroup
	writer.Go(func() {
		chance := rand.New(rand.NewPCG(uint64(c.seed), 2))
		for source := (shopper{intN: chance.IntN, customers: 6}); time.Now().Before(end); {
			inputs = append(inputs, c.write(source.next()))
			if chance.IntN(4) == 0 {
				time.Sleep(time.Duration(chance.IntN(1500)) * time.Millisecond)
			}
		}
	})
	for time.Now().Before(end) {
		time.Sleep(time.Duration(c.chance.IntN(6000)) * time.Millisecond)
		c.disturb()
	}
	writer.Wait()
	require.NoError(t, wait())

	time.Sleep(c.shop.windows.Size + 2*time.Second) // and the default of Windows.Grace
	want, either := c.shop.results(inputs, time.Now())
	for _, country := range countries { // a last sale in each country closes its windows
		c.write(input{customer: "last", value: Customer{country}})
		c.write(input{customer: "last", value: Order{ID: "last", Paid: true}})
	}
	var got []string
	for giveUp := time.Now().Add(3*time.Minute + clockLead(schedule)); time.Now().Before(giveUp) && len(got) < len(want); {
		time.Sleep(3 * time.Second)
		got = c.results(either)
	}
	time.Sleep(c.shop.remind + 2*time.Second) // for results that should not come
	for i, w := range c.workers {
		require.True(t, w.isRunning(), "process %d has ended: %v", i, w.err)
		w.cancel()
	}
	require.Equal(t, want, c.results(either))
	require.Empty(t, c.lines("shop-dead"))
}

// clockLead returns how far a broker's clock is ahead at most. As in Apache Kafka, a coordinator stores the start of a
// transaction by its own clock. If that clock is then set back, the transaction of a dead process times out so much later.
func clockLead(schedule fakebroker.Schedule) (lead time.Duration) {
	for _, outage := range schedule {
		if outage.Is == fakebroker.WrongClock {
			lead = max(lead, outage.By)
		}
	}
	return lead
}

// results returns the results, without those of the last sales, and without one copy of those that may be missing.
func (c *churn) results(either []string) []string {
	lines := slices.DeleteFunc(c.lines("results"), func(line string) bool { return line[len(line)-3:] == ":0}" })
	for _, line := range either {
		if i := slices.Index(lines, line); i >= 0 {
			lines = slices.Delete(lines, i, i+1)
		}
	}
	return lines
}
