//go:build explore

package deploys

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
)

const (
	retryDelay = 10 * sec
	longDelay  = 50 * sec // above maxPollInterval
)

// member is one consumer of a pod, and the goroutines that use it.
type member struct {
	w       *world
	name    string
	release release
	topics  []string
	began   time.Time
	cl      *client.Client
	c       *consumer.Consumer // with world.mu, except for the goroutine that reads
	cancel  context.CancelFunc
	work    sync.WaitGroup

	rejoined atomic.Bool
	stopping atomic.Bool
}

func patternOf(topics []string) string { return strings.Join(topics, "|") }

func (w *world) start(name string, r release, topics []string) *member {
	cl := w.newClient(name, w.clientID(name), client.MemoryBudget(int64(r.Budget)))
	m := &member{w: w, name: name, release: r, topics: topics, began: time.Now(), cl: cl}
	ctx, cancel := context.WithCancel(w.ctx)
	m.cancel = cancel
	m.open()
	w.locked(func() { w.members = append(w.members, m) })

	m.work.Go(func() { m.read(ctx) }) // ends with ctx
	m.work.Go(func() {                // ends with ctx
		if sleep(ctx, settleTime+sec) {
			m.call(ctx, r.Beside, consumer.Record{})
		}
	})
	return m
}

// open makes the consumer. If its options are refused, it makes one without them.
func (m *member) open() {
	c, err := consumer.New(m.cl, m.options()...)
	if errors.As(err, new(*client.FieldError)) && m.w.shares() {
		m.release.Options = nil
		c, err = consumer.New(m.cl, m.options()...)
	}
	if err != nil {
		panic(err)
	}
	m.w.locked(func() { m.c = c })
}

func (m *member) options() []consumer.Option {
	w := m.w
	list := []consumer.Option{consumer.MaxPollInterval(maxPollInterval), consumer.MaxWait(2 * sec)}
	with := func(wanted bool, more ...consumer.Option) {
		if wanted {
			list = append(list, more...)
		}
	}
	with(w.shares(), consumer.ShareGroup(group))
	with(!w.shares(), consumer.Group(group), consumer.OnCommit(w.checkCommit), consumer.SessionTimeout(sessionTimeout))
	with(w.Latest, consumer.From(consumer.Latest))
	with(m.release.NoBuffer, consumer.MaxPartitionBytes(16))
	with(w.Static, consumer.InstanceID(m.name))
	with(w.Removes, consumer.RemoveFormerMembers())
	with(w.Group == "classic", consumer.Assignors("range"))
	with(w.Group == "cooperative", consumer.Assignors("cooperative-sticky"))

	switch how := m.release.Subscribe; {
	case w.assigns():
		for _, topic := range m.topics {
			for p := range w.partitionsOf(topic) {
				with(true, consumer.Assign(topic, p))
			}
		}
	case how == "pattern":
		with(true, consumer.Pattern(patternOf(m.topics)))
	case how == "except":
		with(true, consumer.Pattern(patternOf(allTopics)))
		for _, topic := range allTopics {
			with(!slices.Contains(m.topics, topic), consumer.Except(topic))
		}
	default:
		with(true, consumer.Topics(m.topics...))
	}

	for _, name := range m.release.Options {
		with(true, options[name])
	}
	return list
}

func (m *member) runOptions() []consumer.RunOption {
	list := []consumer.RunOption{consumer.DeadLettersPerMinute(10), consumer.RetryBackoff(sec)}
	if m.release.Retry != "" && !m.w.shares() {
		list = append(list, consumer.RetryTopic(m.release.Retry, retryDelay))
	}
	if m.w.KeyIsDown {
		list = append(list, consumer.SetAside(m.release.Aside), consumer.Attempts(10_000))
	}
	if m.w.KeyIsDown && !m.release.NoBuffer {
		list = append(list, consumer.Buffer(2))
	}
	return list
}

// read behaves like a service. A job runs again after a pause, and a process restarts when a topic was replaced.
func (m *member) read(ctx context.Context) {
	w := m.w
	for read := ways[m.release.Way]; ctx.Err() == nil; {
		began := time.Now()
		switch err := read(ctx, m); {
		case m.stopping.Load():
			return
		case err == nil:
			w.checkJob(m, began)
			sleep(ctx, 3*sec)
		case errors.Is(err, consumer.ErrSharing) && w.shares():
			read = ways["Records"]
			m.release.Way = "Records"
		case w.wasReplaced():
			w.log("%s restarts: %v", m.name, err)
			_ = m.c.Close() // it may have offsets of the deleted topic
			if sleep(ctx, 5*sec) {
				m.open()
			}
		default:
			w.fail("reading ends with an error", "%s, %s: %v", m.name, m.release.Way, err)
		}
	}
}

// stop ends the member as a deploy does.
func (m *member) stop(kill bool) {
	var c *consumer.Consumer
	m.stopping.Store(true)
	m.w.locked(func() { c = m.c })
	if kill {
		c.Abandon()
	}
	err := c.Close()
	m.cancel()
	m.work.Wait()
	_ = m.cl.Close()                                                              // the consumer is closed, unless it was restarting
	open := m.release.Way == "PollDeliveries" && errors.Is(err, consumer.ErrLost) // Close does not wait for its caller
	if err != nil && !open && !m.w.wasReplaced() {
		m.w.fail("Close fails", "%s: %v", m.name, err)
	}
	m.w.locked(func() { m.w.members = slices.DeleteFunc(m.w.members, func(o *member) bool { return o == m }) })
}

func (m *member) partitions() (list []consumer.TopicPartition) {
	for _, p := range m.c.Partitions() {
		list = append(list, p.TopicPartition)
	}
	return list
}

func (m *member) rejoinOnce() error {
	if m.rejoined.Swap(true) {
		return nil
	}
	return m.c.Rejoin("the program wants it")
}

func (m *member) call(ctx context.Context, name string, r consumer.Record) {
	err := methods[name](ctx, m, r)
	expected := slices.ContainsFunc(usual, func(target error) bool { return errors.Is(err, target) })
	refused := name == "Add" && !m.w.assigns()
	if err != nil && !expected && !refused && !m.stopping.Load() && !m.w.wasReplaced() {
		m.w.fail("a method fails", "%s, %s beside %s: %v", m.name, name, m.release.Way, err)
	}
}

var errFirstAttempt = errors.New("the first attempt fails")

// handle processes a record. It fails only if the way to read can repeat it.
func (m *member) handle(ctx context.Context, r consumer.Record) error {
	w, in := m.w, m.w.recordOf(r)
	w.checkDelivery(m, in, consumer.Attempt(ctx))
	least := w.noteBacklog(in)
	if !sleep(ctx, max(least, m.release.Takes*time.Duration(1+4*(in.id%2)))) {
		return ctx.Err()
	}
	w.checkValue(m, in, r)

	w.mu.Lock()
	defer w.mu.Unlock()
	repeats := m.release.runs() || strings.Contains(m.release.Way, "Deliveries")
	switch {
	case w.hasDownKey(in) && m.release.runs() && (!w.keyIsBack || w.overtakes(m, in)):
		return errKeyIsDown
	case in.delays > 0 && m.release.runs():
		in.delays--
		in.notBefore = time.Now().Add(longDelay)
		return consumer.RetryAfter(errFirstAttempt, longDelay)
	case m.release.Fails && repeats && in.id%3 == 0 && !in.failed:
		in.failed = true
		in.retryTopic = m.release.Retry
		return errFirstAttempt
	}
	w.noteRepeat(m, in)
	in.done, in.everDone = true, true
	return nil
}

func (m *member) handleAndCall(ctx context.Context, r consumer.Record) error {
	return m.handleAll(ctx, []consumer.Record{r})
}

func (m *member) handleTyped(ctx context.Context, r consumer.TypedRecord[string, string]) error {
	return m.handleAndCall(ctx, r.Raw)
}

func (m *member) handleAll(ctx context.Context, list []consumer.Record) error {
	for _, r := range list {
		if err := m.handle(ctx, r); err != nil {
			return fmt.Errorf("%v offset %d: %w", r.TopicPartition(), r.Offset, err)
		}
	}
	for _, r := range list {
		m.call(ctx, m.release.InHandler, r)
	}
	return nil
}

func (m *member) deliver(ctx context.Context, d consumer.Delivery) error {
	if m.handle(ctx, d.Record) != nil {
		d.Release()
		return ctx.Err()
	}
	d.Accept()
	m.call(ctx, m.release.InHandler, d.Record)
	return nil
}

// sleep reports whether ctx has lasted for d.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}
