package stream_test

import (
	"context"
	"log/slog"
	"net"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/groupmember"
	memberseam "github.com/ottla-kafka/ottla/groupmember/seam"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// service is a deployment whose containers copy the topic in to the topic out, with default settings. Its tests also
// cover package txn, whose own tests cannot import stream without compiling it a second time.
type service struct {
	*testing.T
	way, protocol string
	static        bool

	k   *fakebroker.Cluster
	log wiretest.Log
	p   *producer.Producer

	mu      sync.Mutex
	sent    []time.Time
	copies  map[int]int
	longest time.Duration // from in to a read_committed reader of out
}

func (s *service) open(opts ...fakebroker.Option) {
	fewInternalPartitions := fakebroker.Properties(map[string]string{
		"offsets.topic.num.partitions":         "3",
		"transaction.state.log.num.partitions": "3",
	})
	s.k = fakebroker.Start(s, append(opts, fewInternalPartitions, fakebroker.Topic("in", 6), fakebroker.Topic("out", 1),
		fakebroker.Topic("retry", 2))...)
	s.copies = map[int]int{}

	cl, err := client.New(client.Cluster(s.k), client.Jitter(1), client.RequestTimeout(3*time.Second))
	require.NoError(s, err)
	s.Cleanup(func() { require.NoError(s, cl.Shutdown(context.Background())) })
	s.p, err = producer.New(cl)
	require.NoError(s, err)

	c, err := consumer.New(cl, consumer.Topics("out"), consumer.From(consumer.Earliest), consumer.Isolation(consumer.ReadCommitted))
	require.NoError(s, err)
	go func() { // ends with the test
		for r, err := range c.Records(s.Context()) {
			if err == nil {
				s.arrives(r)
			}
		}
	}()
}

func (s *service) arrives(r consumer.Record) {
	n, _ := strconv.Atoi(string(r.Value))
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.copies[n]++; s.copies[n] == 1 {
		s.longest = max(s.longest, time.Since(s.sent[n]))
	}
}

// feed writes 20 records a second.
func (s *service) feed(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		s.mu.Lock()
		n := len(s.sent)
		s.sent = append(s.sent, time.Now())
		s.mu.Unlock()
		number := []byte(strconv.Itoa(n))
		require.NoError(s, s.p.Submit(s.Context(), producer.Record{Topic: "in", Key: number, Value: number}, nil))
	}
}

// check waits for the output of all records, and returns the longest wait.
func (s *service) check() time.Duration {
	s.Helper()
	arrived := func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		return len(s.copies) == len(s.sent)
	}
	for end := time.Now().Add(2 * time.Minute); !arrived(); time.Sleep(time.Second) {
		require.Less(s, time.Now(), end, "records are missing\n%s", &s.log)
	}
	time.Sleep(time.Second)

	s.mu.Lock()
	defer s.mu.Unlock()
	for n, count := range s.copies {
		require.True(s, count == 1 || s.way == "Run", "record %d has %d copies", n, count)
	}
	return s.longest
}

// container is one process of a service.
type container struct {
	cancel context.CancelFunc
	ended  chan struct{}
	err    error // valid once ended is closed

	mu    sync.Mutex
	conns []net.Conn
	dead  bool
}

// start starts a container. id is its transactional id and instance id.
func (s *service) start(clientID, id string) *container {
	ctx, cancel := context.WithCancel(s.Context())
	c := &container{cancel: cancel, ended: make(chan struct{})}
	dial := func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := s.k.DialContext(ctx, network, addr)
		c.mu.Lock()
		defer c.mu.Unlock()
		if err == nil && c.dead {
			conn.Close()
			return nil, net.ErrClosed
		}
		if err == nil {
			c.conns = append(c.conns, conn)
		}
		return conn, err
	}
	cl, err := client.New(client.Seeds(s.k.Addrs()...), client.Dialer(dial), client.ClientID(clientID),
		client.Logger(s.log.Logger(slog.LevelInfo).With("container", id)))
	require.NoError(s, err)
	memberseam.OwnProcess(cl)

	go func() {
		defer close(c.ended)
		c.err = s.main(ctx, cl, id)
		_ = cl.Close() // it fails if the container was killed
	}()
	s.Cleanup(func() { cancel(); <-c.ended })
	return c
}

// kill cuts the container's connections, so that no broker hears of its end.
func (c *container) kill() {
	c.mu.Lock()
	c.dead = true
	conns := c.conns
	c.mu.Unlock()
	for _, conn := range conns {
		conn.Close()
	}
	c.cancel()
}

func (s *service) main(ctx context.Context, cl *client.Client, id string) error {
	instance := ""
	if s.static {
		instance = id
	}
	if s.way == "stream" {
		app := stream.New("g", stream.Workers(2), stream.Group(groupmember.RemoveFormerMembers(), groupmember.InstanceID(instance),
			groupmember.Protocol(groupmember.GroupProtocol(s.protocol))))
		in := stream.From[string, string](app, "in")
		in.Count("seen")
		in.To("out")
		return app.Run(ctx, cl)
	}

	c, err := consumer.New(cl, consumer.Group("g"), consumer.Topics("in"), consumer.From(consumer.Earliest),
		consumer.Isolation(consumer.ReadCommitted), consumer.GroupProtocol(s.protocol), consumer.InstanceID(instance),
		consumer.RemoveFormerMembers())
	if err != nil {
		return err
	}
	output := func(r consumer.Record) producer.Record { return producer.Record{Topic: "out", Value: r.Value} }
	// One record in ten takes the way through the retry topic, which has its own group. Its retry adds 100 ms.
	firstAttempt := func(ctx context.Context, r consumer.Record) error {
		if r.Offset%10 == 9 && consumer.Attempt(ctx) == 1 {
			return context.DeadlineExceeded
		}
		return nil
	}
	retries := consumer.RetryTopic("retry", 100*time.Millisecond)

	if s.way == "Run" {
		p, err := producer.New(cl)
		if err != nil {
			return err
		}
		return c.Run(ctx, func(ctx context.Context, r consumer.Record) error {
			err := firstAttempt(ctx, r)
			if err == nil {
				_, err = p.Send(ctx, output(r))
			}
			return err
		}, retries)
	}

	session, err := txn.New(ctx, cl, id, txn.TransactionTimeout(35*time.Second))
	if err != nil {
		return err
	}
	if s.way == "Pipe" {
		return session.Pipe(ctx, c, func(ctx context.Context, tx *txn.Tx, r consumer.Record) error {
			return tx.Submit(ctx, output(r), nil)
		})
	}
	return session.Transform(ctx, c, func(ctx context.Context, r consumer.Record) ([]producer.Record, error) {
		return []producer.Record{output(r)}, firstAttempt(ctx, r)
	}, retries)
}
