//go:build explore

package baddays

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"time"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/internal/days"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/stream"
)

// membership is how a program gets its partitions.
type membership int

const (
	alone membership = iota
	inGroup
	inShareGroup
)

// program is a recipe of the manual, with what the manual leaves to its reader.
type program struct {
	name    string
	main    func(*process, context.Context) error
	member  membership
	classic bool // the cluster lacks KIP-848

	topics  []string // with the traffic
	output  string
	dead    string
	retries []string
	others  []string
	value   func(*days.Record) (key string, value []byte) // nil: the record's key, and a text

	produces   bool
	transacts  bool
	calls      bool          // its handler calls the database
	once       bool          // the manual promises that no result is repeated
	holds      bool          // its output waits for the earlier records of its partition
	every      time.Duration // it is a scheduled job
	usualDelay time.Duration // on top of every
}

const (
	group      = "billing" // also the user and its password
	andClassic = "_classic"
)

var (
	orders    = []string{"orders"}
	twoTopics = []string{"orders", "refunds"}
)

var recipes = []program{
	producing("send", (*process).sendEachRecord),
	producing("submit", (*process).submitEachRecord),
	producing("send_each", (*process).sendBursts),
	{name: "writer", topics: twoTopics, others: []string{"reports"}, produces: true, transacts: true, once: true,
		main: (*process).writeEachRecord},
	{name: "journal", topics: twoTopics, produces: true, transacts: true, once: true,
		main: (*process).journalEachRecord},

	{name: "run", member: inGroup, topics: orders, dead: "orders-dead", calls: true,
		main: func(p *process, ctx context.Context) error { return p.run(ctx, p.client, p.handle) }},
	{name: "in_memory", member: inGroup, topics: orders, dead: "orders-dead", calls: true,
		main: reading((*process).runInMemory)},
	{name: "set_aside", member: inGroup, topics: orders, dead: "orders-dead", calls: true,
		main: reading((*process).runSettingAside)},
	{name: "mux", member: inGroup, topics: []string{"orders", "refunds", "payouts"}, dead: "billing-dead", calls: true,
		retries: []string{"billing-retry-1m", "billing-retry-1h"}, value: jsonOrder, main: (*process).runThreeTopics},
	{name: "retries", member: inGroup, topics: twoTopics, dead: "billing-dead", calls: true,
		retries: []string{"billing-retry-1m", "billing-retry-1h"}, main: reading((*process).runWithRetryTopics)},
	{name: "typed", member: inGroup, topics: []string{topic}, calls: true, value: avroOrder, main: (*process).runTyped},
	{name: "sink", member: inGroup, topics: twoTopics, dead: "orders-dead", calls: true, usualDelay: time.Second,
		main: reading(func(p *process, ctx context.Context, c *consumer.Consumer, _ consumer.Handler) error {
			return p.sink(ctx, c, p.insert)
		})},
	{name: "rows", member: inGroup, topics: orders, dead: "orders-dead", calls: true, once: true, usualDelay: time.Second,
		main: (*process).runRows},
	{name: "files", member: inGroup, topics: twoTopics, dead: "orders-dead", calls: true, once: true, usualDelay: time.Second,
		main: reading((*process).runFiles)},
	// This one starts at the end, as Kafka's default is.
	{name: "loop", member: inGroup, topics: twoTopics, calls: true,
		main: reading((*process).loop, consumer.From(consumer.Latest))},
	{name: "job", member: inGroup, topics: twoTopics, calls: true, every: time.Minute, usualDelay: 10 * time.Second,
		main: reading((*process).loop, consumer.UntilEnd())},
	{name: "pool", member: inGroup, topics: twoTopics, dead: "orders-dead", calls: true, main: reading(runPool)},
	{name: "pool_share", member: inShareGroup, topics: twoTopics, dead: "orders-dead", calls: true,
		main: reading(runPool)},
	{name: "run_share", member: inShareGroup, topics: twoTopics, dead: "jobs-dead", calls: true,
		main: reading((*process).runJobs)},
	{name: "graceful_share", member: inShareGroup, topics: twoTopics, dead: deadOfGroup, calls: true,
		main: reading(func(p *process, ctx context.Context, c *consumer.Consumer, handle consumer.Handler) error {
			return runGracefully(ctx, p.client, c, handle)
		})},
	{name: "grace_period_share", member: inShareGroup, topics: twoTopics, dead: deadOfGroup, calls: true,
		main: reading(func(p *process, ctx context.Context, c *consumer.Consumer, handle consumer.Handler) error {
			return p.runWithGrace(ctx, p.client, c, handle)
		})},
	{name: "worker", member: inGroup, topics: orders, dead: "orders-dead", calls: true,
		main: func(p *process, ctx context.Context) error {
			return p.work(ctx, p.client, http.NewServeMux(), p.handle)
		}},
	{name: "table", topics: []string{"prices"}, value: price, usualDelay: time.Second, main: (*process).lookPricesUp},

	{name: "transform", member: inGroup, topics: orders, output: "invoices", dead: "orders-dead", calls: true,
		transacts: true, once: true, holds: true, main: (*process).runTransform},
	{name: "transform_retries", member: inGroup, topics: orders, output: "invoices", dead: "orders-dead", calls: true,
		retries: []string{"billing-retry-1m"}, transacts: true, once: true, holds: true,
		main: (*process).runTransform},
	{name: "pipe", member: inGroup, topics: orders, output: "invoices", dead: "orders-dead", calls: true,
		transacts: true, once: true, main: (*process).runPipe},
	{name: "stream", member: inGroup, topics: orders, output: "enriched", others: []string{"customers"},
		value: orderOfCustomer, transacts: true, once: true, usualDelay: 20 * time.Second, main: (*process).runStream},
}

// programs returns the recipes, and those with a group again for the classic protocol.
func programs() (all []program) {
	for _, p := range recipes {
		all = append(all, p)
		if p.member == inGroup {
			p.name += andClassic
			p.classic = true
			all = append(all, p)
		}
	}
	return all
}

// message gives each record about 1 kB, and its id in the value.
func (p *program) message(rec *days.Record) producer.Record {
	key, value := rec.Key, []byte("order-"+rec.ID)
	if p.value != nil {
		key, value = p.value(rec)
	}
	m := producer.Record{Topic: rec.Topic, Key: []byte(key), Value: value}
	m.Headers.Set("padding", make([]byte, max(rec.Size, 1000)))
	if p.produces && len(p.others) > 0 && rec.ID == "500" { // a topic that is new to the producer
		m.Topic = p.others[0]
	}
	return m
}

// reading gives a recipe the consumer that it leaves to its reader.
func reading(
	recipe func(*process, context.Context, *consumer.Consumer, consumer.Handler) error,
	opts ...consumer.Option,
) func(*process, context.Context) error {
	return func(p *process, ctx context.Context) error {
		all := []consumer.Option{consumer.Group(group)}
		if p.cell.program.member == inShareGroup {
			all = []consumer.Option{consumer.ShareGroup(group)}
		}
		all = append(all, consumer.Topics(p.cell.program.topics...))
		c, err := p.newConsumer(p.client, append(all, opts...)...)
		if err != nil {
			return err
		}
		defer c.Close()
		return recipe(p, ctx, c, p.handle)
	}
}

// Pool is the pool of batches.md.
var Pool = new(process).pool

func runPool(p *process, ctx context.Context, c *consumer.Consumer, handle consumer.Handler) error {
	letters, err := producer.New(p.client)
	if err != nil {
		return err
	}
	defer letters.Close()
	return p.pool(ctx, c, letters, handle)
}

func price(rec *days.Record) (string, []byte) { return rec.ID, []byte(`{"Cents":1}`) }

// lookPricesUp finishes a record when the table has it.
func (p *process) lookPricesUp(ctx context.Context) error {
	handler, err := prices(ctx, p.client)
	if err != nil {
		return err
	}
	request := httptest.NewRequest(http.MethodGet, "/", nil)
	for days.Sleep(ctx, time.Second) {
		missing := map[int32]bool{} // the later records of such a partition need no lookup
		for _, rec := range p.Run.Select(days.Unfinished) {
			if missing[rec.Partition] {
				continue
			}
			request.SetPathValue("article", rec.ID)
			missing[rec.Partition] = !succeeds(handler, request)
			if !missing[rec.Partition] {
				p.Done(rec.ID)
			}
		}
	}
	return nil
}

func succeeds(handler http.HandlerFunc, request *http.Request) bool {
	response := httptest.NewRecorder()
	handler(response, request)
	return response.Code == http.StatusOK
}

// The types of the stream.
type (
	// Order names its Customer.
	Order struct{ ID, Customer string }
	// Customer is a row of the second table.
	Customer struct{}
	// Enriched is the result of the join.
	Enriched struct {
		Order    Order
		Customer *Customer
	}
)

// orderOfCustomer has a key of its own, because a table may skip all but the last change of a row.
func orderOfCustomer(rec *days.Record) (string, []byte) {
	return rec.ID, fmt.Appendf(nil, `{"ID":"order-%s","Customer":%q}`, rec.ID, rec.Key)
}

// runStream commits seldom. With the default, its idle transactions would cost as much as the rest of the table.
func (p *process) runStream(ctx context.Context) error {
	app := stream.New(group, stream.CommitEvery(2*time.Second))
	p.join(app)
	return app.Run(ctx, p.client)
}
