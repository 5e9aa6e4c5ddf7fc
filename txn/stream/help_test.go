package stream_test

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"maps"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// cluster is a broker with a client for the test, and the log of all processes.
type cluster struct {
	*fakebroker.Cluster
	t   *testing.T
	cl  *client.Client
	p   *producer.Producer
	log wiretest.Log
}

// quickStart lets groups start at once, and spares the work of idle brokers, which no client sees.
var quickStart = fakebroker.Properties(map[string]string{
	"offsets.topic.num.partitions":                  "1",
	"transaction.state.log.num.partitions":          "1",
	"metadata.max.idle.interval.ms":                 "0",
	"replica.fetch.wait.max.ms":                     "5000",
	"replica.high.watermark.checkpoint.interval.ms": "60000",
})

func newCluster(t *testing.T, partitions int, topics ...string) *cluster {
	return newClusterWith(t, nil, partitions, topics...)
}

func newClusterWith(t *testing.T, opts []fakebroker.Option, partitions int, topics ...string) *cluster {
	opts = append([]fakebroker.Option{quickStart}, opts...)
	for _, topic := range topics {
		opts = append(opts, fakebroker.Topic(topic, partitions))
	}
	c := &cluster{Cluster: fakebroker.Start(t, opts...), t: t}
	var err error
	c.cl, err = client.New(client.Cluster(c.Cluster), client.Logger(nil))
	require.NoError(t, err)
	t.Cleanup(func() { c.cl.Close() })
	c.p, err = producer.New(c.cl)
	require.NoError(t, err)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log("the log of the processes:\n" + c.log.String())
		}
	})
	return c
}

// bytesOf encodes a string as it is, nil as null, and all else as JSON.
func bytesOf(v any) []byte {
	switch v := v.(type) {
	case nil:
		return nil
	case string:
		return append([]byte{}, v...)
	}
	b, _ := json.Marshal(v)
	return b
}

func (c *cluster) send(topic string, key, value any) {
	c.t.Helper()
	c.sendAt(topic, key, value, time.Now())
	require.NoError(c.t, c.p.Flush(c.t.Context()))
}

// sendAt does not wait for the broker.
func (c *cluster) sendAt(topic string, key, value any, at time.Time) {
	c.submit(producer.Record{Topic: topic, Key: bytesOf(key), Value: bytesOf(value), Timestamp: at})
}

// withHeader returns a record that has only a header.
func withHeader(topic, key, value string) producer.Record {
	return producer.Record{Topic: topic, Headers: producer.Headers{{Key: key, Value: []byte(value)}}}
}

func (c *cluster) submit(r producer.Record) {
	require.NoError(c.t, c.p.Submit(c.t.Context(), r, func(_ producer.Ack, err error) {
		if err != nil {
			c.t.Error(err)
		}
	}))
}

// read returns the committed records of a topic.
func (c *cluster) read(topic string) (all []consumer.Record) {
	c.t.Helper()
	require.NoError(c.t, c.p.Flush(c.t.Context()))
	reader, err := consumer.New(c.cl, consumer.Topics(topic), consumer.From(consumer.Earliest), consumer.UntilEnd(),
		consumer.Isolation(consumer.ReadCommitted), consumer.MaxWait(10*time.Millisecond))
	require.NoError(c.t, err)
	defer reader.Close()
	for r, err := range reader.Records(c.t.Context()) {
		require.NoError(c.t, err)
		all = append(all, r)
	}
	return all
}

// lines returns the committed records of a topic as "key=value", sorted.
func (c *cluster) lines(topic string) (all []string) {
	c.t.Helper()
	for _, r := range c.read(topic) {
		all = append(all, string(r.Key)+"="+string(r.Value))
	}
	slices.Sort(all)
	return all
}

func (c *cluster) warnings() []string { return c.log.Lines("level=WARN") }

// process is a program with a client of its own. The test can freeze it or kill it.
type process struct {
	cl     *client.Client
	cancel context.CancelFunc
	ended  chan struct{}
	err    error // valid after ended

	bytesPerSecond int // that each connection can read; zero has no limit

	mu     sync.Mutex
	thawAt time.Time
	dead   bool
	conns  []net.Conn
}

// run starts an App in a process.
func (c *cluster) run(app *stream.App) *process { return c.launch(app.Run) }

func (c *cluster) launch(main func(context.Context, *client.Client) error) *process {
	return c.launchAs(&process{}, main)
}

func (c *cluster) launchAs(p *process, main func(context.Context, *client.Client) error) *process {
	require.NoError(c.t, c.p.Flush(c.t.Context()))
	ctx, cancel := context.WithCancel(c.t.Context())
	p.cancel, p.ended = cancel, make(chan struct{})
	dial := func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := c.DialContext(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.dead {
			conn.Close()
			return nil, errors.New("the process is dead")
		}
		p.conns = append(p.conns, conn)
		return frozenConn{conn, p}, nil
	}
	var err error
	p.cl, err = client.New(client.Seeds(c.Addrs()...), client.Dialer(dial), client.AutoCreateTopics(false),
		client.Logger(c.log.Logger(slog.LevelInfo)))
	require.NoError(c.t, err)
	go func() { // ends with the test
		defer close(p.ended)
		defer p.cl.Close()
		p.err = main(ctx, p.cl)
	}()
	c.t.Cleanup(func() { <-p.ended })
	return p
}

// stop ends the process cleanly, and returns the error of its program.
func (p *process) stop() error {
	p.cancel()
	<-p.ended
	return p.err
}

// failure waits for the process to end by itself.
func (p *process) failure(t *testing.T) error {
	t.Helper()
	select {
	case <-p.ended:
	case <-time.After(5 * time.Minute):
		t.Fatal("Run has not returned")
	}
	return p.err
}

func (p *process) isRunning() bool {
	select {
	case <-p.ended:
		return false
	default:
		return true
	}
}

// kill cuts the process off for ever.
func (p *process) kill() {
	p.mu.Lock()
	p.dead = true
	conns := p.conns
	p.mu.Unlock()
	for _, conn := range conns {
		conn.Close()
	}
	p.cancel()
}

// freeze stops the network of the process, and handlers that call awaitThaw.
func (p *process) freeze(d time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.thawAt = time.Now().Add(d)
}

func (p *process) awaitThaw() {
	p.mu.Lock()
	at := p.thawAt
	p.mu.Unlock()
	if d := time.Until(at); d > 0 {
		time.Sleep(d)
	}
}

type frozenConn struct {
	net.Conn
	p *process
}

func (c frozenConn) Write(b []byte) (int, error) {
	c.p.awaitThaw()
	return c.Conn.Write(b)
}

func (c frozenConn) Read(b []byte) (int, error) {
	if c.p.bytesPerSecond > 0 { // a slow link delivers bytes all the time
		b = b[:min(len(b), c.p.bytesPerSecond)]
	}
	n, err := c.Conn.Read(b)
	c.p.awaitThaw()
	if c.p.bytesPerSecond > 0 {
		time.Sleep(time.Duration(n) * time.Second / time.Duration(c.p.bytesPerSecond))
	}
	return n, err
}

// memoryDisk is a Store that remembers its writes, so that a crash can lose the last ones.
type memoryDisk struct {
	mu      sync.Mutex
	rows    map[string][]byte
	applied []map[string][]byte
	broken  error
}

func (d *memoryDisk) Get(key []byte) ([]byte, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.rows[string(key)]), d.broken
}

func (d *memoryDisk) Scan(from, to []byte, yield func(key, value []byte) bool) error {
	d.mu.Lock()
	found := map[string][]byte{}
	for key, value := range d.rows {
		if key >= string(from) && key < string(to) {
			found[key] = value
		}
	}
	err := d.broken
	d.mu.Unlock()
	for _, key := range slices.Sorted(maps.Keys(found)) {
		if !yield([]byte(key), found[key]) {
			break
		}
	}
	return err
}

func (d *memoryDisk) Apply(rows map[string][]byte) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.broken != nil {
		return d.broken
	}
	if d.applied = append(d.applied, rows); d.rows == nil {
		d.rows = map[string][]byte{}
	}
	for key, value := range rows {
		if d.rows[key] = value; value == nil {
			delete(d.rows, key)
		}
	}
	return nil
}

// afterCrash returns the disk without its last writes.
func (d *memoryDisk) afterCrash(lost int) *memoryDisk {
	d.mu.Lock()
	defer d.mu.Unlock()
	left := &memoryDisk{}
	for _, rows := range d.applied[:max(len(d.applied)-lost, 0)] {
		_ = left.Apply(rows)
	}
	return left
}

func keyed(topic, key, value string) producer.Record {
	return producer.Record{Topic: topic, Key: []byte(key), Value: []byte(value)}
}
