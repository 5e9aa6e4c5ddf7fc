package journal

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/txn/journal/internal/sending"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// brokers implements kafka.
type brokers struct {
	cl    *client.Client
	name  string
	topic string // of the receipts
	opts  []txn.Option

	compresses bool
	probing    *atomic.Bool // a request of cutOff has no response yet

	timeout  *sending.Timeout // only the goroutine that sends uses it
	delivery time.Duration    // the producer's DeliveryTimeout
}

func newBrokers(cl *client.Client, name string, cfg Config) brokers {
	topic := receiptsTopic(name)
	seam.NeverCreate(cl, topic) // the brokers' defaults would let its receipts expire
	screen := func(c *producer.Config) {
		c.Interceptors = slices.Clone(c.Interceptors)
		for i, in := range c.Interceptors {
			c.Interceptors[i] = screened{in, topic}
		}
	}
	p := cfg.producer()
	return brokers{cl: cl, name: name, topic: topic, opts: []txn.Option{cfg.session(), txn.Producer(screen)},
		compresses: p.Compression != producer.None, probing: new(atomic.Bool),
		timeout: &sending.Timeout{Usual: min(txn.DefaultConfig().Timeout, p.DeliveryTimeout)}, delivery: p.DeliveryTimeout}
}

func (k brokers) cluster(ctx context.Context) (string, error) {
	found, err := admin.New(k.cl).DescribeCluster(ctx)
	return found.ID, err
}

func (k brokers) fence(ctx context.Context) (link, error) {
	isLong := k.timeout.IsLong(time.Now())
	s, err := k.newSession(ctx, isLong)
	if err != nil {
		return nil, err
	}
	return session{s, k, isLong, map[string]time.Time{}, &suspects{}}, nil
}

// newSession halves the long timeout until the brokers allow it, because reading their limit would need another ACL.
func (k brokers) newSession(ctx context.Context, isLong bool) (*txn.Session, error) {
	id := "journal-" + k.name + "-sender"
	for d := sending.LongTimeout; isLong && d > txn.DefaultConfig().Timeout; d /= 2 {
		longer := []txn.Option{txn.TransactionTimeout(d), txn.Producer(producer.DeliveryTimeout(max(d, k.delivery)))}
		s, err := txn.New(ctx, k.cl, id, slices.Concat(k.opts, longer)...)
		if !errors.Is(err, errcode.InvalidTransactionTimeout) {
			return s, err
		}
	}
	return txn.New(ctx, k.cl, id, k.opts...)
}

// cutOff is false under a quota, and for a slow broker to which some connection is up. Another process would fare no
// better, and each change of the sender aborts a transaction.
func (k brokers) cutOff(ctx context.Context, limit time.Duration) bool {
	h := k.health()
	if slices.ContainsFunc(h.Waits, func(w client.Wait) bool { return k.isLost(h, w) }) {
		return true
	}
	if slices.ContainsFunc(h.Waits, func(w client.Wait) bool { return w.Cause == "quota" }) {
		return false
	}
	if k.probing.Swap(true) { // more requests would only queue behind that one, and delay the client's own
		return true
	}
	responded := make(chan struct{})
	go func() { // ends within the client's timeouts, or with ctx
		defer k.probing.Store(false)
		if _, err := k.cluster(ctx); err == nil {
			close(responded)
		}
	}()
	return !rest(ctx, limit, responded)
}

// isLost reports whether the wait is for a broker to which the client has no connection.
func (k brokers) isLost(h client.Health, w client.Wait) bool {
	ofBroker := w.Role == "connection" && strings.HasPrefix(w.Broker, "broker ") // not a bootstrap server
	cannotConnect := ofBroker && slices.Contains([]string{"connection", "tls", "login"}, w.Cause)
	return cannotConnect && !slices.ContainsFunc(h.Connected, func(id int32) bool { return k.cl.BrokerName(id) == w.Broker })
}

func (k brokers) health() client.Health {
	gone, cancel := context.WithCancel(context.Background())
	cancel() // with an ended ctx, Health sends no request
	return k.cl.Health(gone)
}

func (k brokers) trouble() error {
	if last := k.health().LastError; last != "" {
		return errors.New(last)
	}
	return nil
}

// recordErrors are the errors of a record that say nothing about the others.
var recordErrors = []error{producer.ErrRecordTooLarge, errcode.MessageTooLarge, errcode.RecordListTooLarge, errcode.InvalidRecord,
	errcode.InvalidTimestamp, errcode.PolicyViolation, errcode.UnsupportedForMessageFormat, errcode.UnsupportedCompressionType,
	errcode.InvalidTopicException, errcode.TopicAuthorizationFailed, errIntercepted}

// rejectionOf returns nil if another attempt may succeed, or if the record has failed because of another.
func (k brokers) rejectionOf(topic string, err error) *sending.Rejection {
	at := slices.IndexFunc(recordErrors, func(e error) bool { return errors.Is(err, e) })
	if at < 0 || errors.Is(err, txn.ErrAborted) {
		return nil
	}
	r := &sending.Rejection{Reason: reasonOf(topic, recordErrors[at]), Topic: topic}
	switch recordErrors[at] {
	case errcode.TopicAuthorizationFailed, errcode.InvalidTopicException:
		r.Scope = sending.AllRecords
	case errcode.InvalidRecord:
		r.Scope = sending.Keyless
	case producer.ErrRecordTooLarge:
		r.Scope = sending.Larger
	case errcode.MessageTooLarge, errcode.RecordListTooLarge:
		if !k.compresses { // otherwise a larger record may well fit
			r.Scope = sending.Larger
		}
	}
	return r
}

// reasonOf returns a text for the column held, which is one line.
func reasonOf(topic string, cause error) string {
	return strings.ReplaceAll(fmt.Sprintf("topic %q: %v", topic, cause), "\n", " ")
}

var errIntercepted = errors.New("an interceptor of the journal's producer refuses the record")

// screened keeps the receipts from an interceptor of the program, which could change or refuse them.
type screened struct {
	producer.Interceptor
	receipts string
}

func (s screened) OnSend(ctx context.Context, r *producer.Record) (context.Context, error) {
	if r.Topic == s.receipts {
		return ctx, nil
	}
	ctx, err := s.Interceptor.OnSend(ctx, r)
	if err != nil {
		err = fmt.Errorf("%w: %w", errIntercepted, err)
	}
	return ctx, err
}

func (s screened) OnEnd(ctx context.Context, r *producer.Record, ack producer.Ack, err error) {
	if r.Topic != s.receipts {
		s.Interceptor.OnEnd(ctx, r, ack, err)
	}
}
