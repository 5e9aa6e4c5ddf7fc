package consumer

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/topics"
)

// A Mux routes the records of one consumer to a typed handler for each topic, as http.ServeMux does with requests:
//
//	mux := consumer.NewMux(c)
//	consumer.Handle(mux, "orders", consumer.String, consumer.JSON[Order], bill)
//	consumer.Handle(mux, "refunds", consumer.String, consumer.JSON[Refund], refund)
//	err := mux.Run(ctx, consumer.RetryTopic("billing-retry-1m", time.Minute), consumer.DeadLetter("billing-dead"))
//
// All topics share the consumer's group, middleware, retry topics and dead-letter topic.
type Mux struct {
	c        *Consumer
	handlers map[string]Handler
	mistake  error // the first of Handle
}

// NewMux returns a [Mux] that reads from c and has no handlers yet.
func NewMux(c *Consumer) *Mux { return &Mux{c: c, handlers: map[string]Handler{}} }

// Handle sets the handler of a topic, and the decoders of its keys and values. A record that cannot be decoded is
// treated as in [Typed.Run]. Call Handle before [Mux.Run], from one goroutine. Mux.Run returns an error if a topic has
// two handlers, or if a handler or decoder is nil.
func Handle[K, V any](m *Mux, topic string, key Decoder[K], value Decoder[V],
	handle func(context.Context, TypedRecord[K, V]) error) {
	complete := key != nil && value != nil && handle != nil
	m.add(topic, complete, NewTyped(m.c, key, value).decoding(handle))
}

// add is the part of Handle that is not compiled again for each K and V.
func (m *Mux) add(topic string, complete bool, handle Handler) {
	switch invalid := validTopic(topic); {
	case m.mistake != nil:
	case invalid != nil:
		m.mistake = fmt.Errorf("consumer: Handle: %q %w", topic, invalid)
	case !complete:
		m.mistake = fmt.Errorf("consumer: Handle: a decoder or the handler of topic %s is nil", topic)
	case m.handlers[topic] != nil:
		m.mistake = fmt.Errorf("consumer: Handle: topic %s has two handlers", topic)
	default:
		m.handlers[topic] = handle
	}
}

// Run is like [Consumer.Run], but passes each record to the handler of its topic. It fails immediately if a topic named
// in [Topics] or [Assign] has no handler. That check does not cover topics that match a [Pattern] or are added later
// with [Consumer.Subscribe]. If such a topic has no handler, its records fail with an ordinary error, and are retried
// like any other failed record.
func (m *Mux) Run(ctx context.Context, opts ...RunOption) error {
	if m.mistake != nil {
		return m.mistake
	}
	o := DefaultRunOptions()
	if err := o.apply(opts); err != nil {
		return err
	}

	handlers := maps.Clone(m.handlers)
	lacking := slices.DeleteFunc(m.named(), m.handles)
	if len(lacking) > 0 {
		return fmt.Errorf("consumer: Run: %w", noHandler(lacking...))
	}
	m.warnOfMatches(ctx, o.DeadLetter)
	m.warnOfUnread()

	return m.c.Run(ctx, func(ctx context.Context, r Record) error {
		if handle := handlers[r.Topic]; handle != nil {
			return handle(ctx, r)
		}
		return noHandler(r.Topic) // not Permanent: the next deploy may have the handler
	}, opts...)
}

func noHandler(topics ...string) error {
	return fmt.Errorf("the Mux has no handler for %s: call Handle for each topic that the consumer reads",
		strings.Join(topics, ", "))
}

// matchTimeout limits how long Mux.Run waits for the topics that match a pattern.
const matchTimeout = 5 * time.Second

func (m *Mux) handles(topic string) bool { return m.handlers[topic] != nil }

// named returns the topics that the program has named in Topics or Assign.
func (m *Mux) named() []string {
	s := m.c.subscribed.Load()
	if s == nil {
		return topics.Names(m.c.source.partitions())
	}
	return slices.Compact(slices.Sorted(slices.Values(s.Topics)))
}

// warnOfMatches warns about topics without a handler that match the pattern. That is no error: anyone can create such a
// topic, and a restart must not fail where the running process went on.
func (m *Mux) warnOfMatches(ctx context.Context, deadLetter string) {
	s := m.c.subscribed.Load()
	if s == nil || s.Pattern == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, matchTimeout)
	defer cancel()
	found, _ := topics.Describe(ctx, m.c.cl, s) // Run waits for the cluster, and reports that
	delete(found, deadLetter)                   // see ownLetters
	if lacking := slices.DeleteFunc(slices.Sorted(maps.Keys(found)), m.handles); len(lacking) > 0 {
		m.c.cl.Logger().Warn("kafka consumer: the Mux has no handler for topics that match the pattern, so their records "+
			"will fail; call Handle for them, or change Pattern", "group", m.c.cfg.groupName(), "topics", strings.Join(lacking, ", "))
	}
}

// warnOfUnread warns about handlers whose topic the consumer does not subscribe to. They may still get retries.
func (m *Mux) warnOfUnread() {
	s := m.c.subscribed.Load()
	if s == nil {
		return
	}
	if unread := slices.DeleteFunc(slices.Sorted(maps.Keys(m.handlers)), s.Has); len(unread) > 0 {
		m.c.cl.Logger().Warn("kafka consumer: the Mux has handlers for topics that the consumer does not read; add them "+
			"to Topics", "group", m.c.cfg.groupName(), "topics", strings.Join(unread, ", "))
	}
}
