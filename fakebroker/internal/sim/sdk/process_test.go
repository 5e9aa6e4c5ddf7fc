//go:build explore

package sdk

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/txn/journal"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// process is one client with everything on it. Steps make its parts when they first need them.
type process struct {
	client.NopObserver
	w        *world
	who      int
	cl       *client.Client
	ctx      context.Context // ends when the client is closed
	cancel   context.CancelFunc
	reader   *reader
	requests atomic.Int64
	busy     busyWatch
	turn     chan struct{} // held while the session for Do is in use
	opening  chan struct{} // held while the journal is opened

	// With world.mu.
	producer *producer.Producer
	sessions map[string]*txn.Session
	journal  *journal.Journal
	notices  []notice
	done     int // records that were handled or acknowledged, and calls of a crowd
	unsure   int // records whose outcome is unknown
	acked    int // records that plain producers have written

	resets      map[string]bool // the topics of which OnEvent has reported one
	seenNotices int             // by watchEvents

	lastFailure string // of a record, as the trace has it
}

// notice is a warning in the log, or an error that the program got.
type notice struct {
	at   time.Time
	text string
}

func clientID(who int) string { return "app" + strconv.Itoa(who) }

func (w *world) process(who int) *process {
	if p := w.processes[who]; p != nil {
		return p
	}
	p := &process{w: w, who: who, sessions: map[string]*txn.Session{}, turn: make(chan struct{}, 1),
		opening: make(chan struct{}, 1), resets: map[string]bool{}}
	p.ctx, p.cancel = context.WithCancel(w.ctx)
	opts := []client.Option{client.Cluster(w.net), client.ClientID(clientID(who)), client.Logger(slog.New(logHandler{p})),
		client.Observe(p), client.Jitter(uint64(who) + 1), client.MemoryBudget(int64(w.Budget) << 10),
		client.RequestTimeout(requestTimeout), client.APITimeout(apiTimeout), client.CloseTimeout(closeTimeout),
		client.SetupTimeout(2*sec, requestTimeout), func(c *client.Config) { c.CheckCluster = !w.NoClusterCheck }}
	if w.program.has("grow") {
		// Only this finds new partitions. In other programs it would hide stale metadata.
		opts = append(opts, client.MetadataMaxAge(15*sec))
	}
	if w.Rack > 0 {
		opts = append(opts, client.Rack(strconv.Itoa(w.Rack)))
	}
	if w.Secure {
		opts = append(opts, client.SASL(sasl.Plain(w.credentials)))
	}
	var err error
	if w.SeedList {
		p.cl, err = client.New(append(opts, client.Seeds(strings.Join(w.net.Addrs(), ",")))...)
		if err != nil {
			w.fail("progress: a usual setting is refused", "", "%v", err)
		}
	}
	if p.cl == nil {
		p.cl, err = client.New(opts...)
	}
	if err != nil {
		panic(err)
	}
	w.processes[who] = p
	return p
}

func (w *world) credentials(context.Context) (sasl.Credentials, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.wrongPassword {
		return sasl.Credentials{Username: "app", Password: "outdated"}, nil
	}
	return sasl.Credentials{Username: "app", Password: password}, nil
}

func (p *process) Requested(e client.RequestEvent) {
	p.requests.Add(1)
	if *requests {
		p.w.log("%s: %v to %d, %d bytes back after %v: %v", clientID(p.who), e.Key, e.Broker, e.ResponseBytes,
			e.Latency, e.Err)
	}
}

func (p *process) notify(text string) {
	p.w.locked(func() {
		p.notices = append(p.notices, notice{time.Now(), text})
		p.w.logLocked("%s: %s", clientID(p.who), text)
	})
}

// notified reports whether a notice since then has one of the names. A list that ends in "and 3 more" has all of them.
// So have a stall of the whole consumer, an outage, and an error that is about no single partition. world.mu is held.
func (p *process) notified(since time.Time, names ...string) bool {
	const ofAll = `and \d+ more|\d+ partitions assigned|another system is down; records wait`
	pattern := regexp.MustCompile(`\b(` + strings.Join(names, "|") + `|` + ofAll + `)($|[^-\w])`)
	for i := len(p.notices) - 1; i >= 0 && !p.notices[i].at.Before(since); i-- {
		text := p.notices[i].text
		if pattern.MatchString(text) || strings.HasPrefix(text, "ERROR") && !strings.Contains(text, inputTopic+"-") {
			return true
		}
	}
	return false
}

// logHandler gets what a program without a logger would see: warnings.
type logHandler struct{ p *process }

func (h logHandler) Enabled(_ context.Context, l slog.Level) bool {
	return l >= slog.LevelWarn && !h.p.w.plants("warnings are lost")
}
func (h logHandler) WithAttrs([]slog.Attr) slog.Handler { return h }
func (h logHandler) WithGroup(string) slog.Handler      { return h }

func (h logHandler) Handle(_ context.Context, r slog.Record) error {
	text := "WARN " + r.Message
	if r.Level >= slog.LevelError {
		text = "ALARM " + r.Message // "ERROR" marks the errors that the program got
	}
	r.Attrs(func(a slog.Attr) bool { text += " " + a.String(); return true })
	if strings.Contains(text, "security.protocol=") || strings.Contains(text, "isolation.level of") {
		return nil // advice about the setup names the group, and says nothing of a partition
	}
	if strings.Contains(text, "the group has no offset") {
		return nil // it is about records from before the start, and must not excuse the loss of a later one
	}
	h.p.notify(partitionAttrs.ReplaceAllString(text, "partition=$1-$2"))
	return nil
}

var (
	partitionAttrs = regexp.MustCompile(`topic=(\w+) partition=(\d+)`)
	resetWarning   = regexp.MustCompile(`position reset.*? partitions=([a-z.]+)`)
	numbers        = regexp.MustCompile(`[-\w.]*\d[-\w.]*`)
)

// errorKind is an error without its circumstances, to group findings by.
func errorKind(err error) string {
	if code, ok := errors.AsType[errcode.Code](err); ok {
		return code.String()
	}
	for _, known := range []error{producer.ErrBufferFull, producer.ErrRecordTooLarge, consumer.ErrTopicReplaced,
		consumer.ErrStalled,
		consumer.ErrInTransaction} {
		if errors.Is(err, known) {
			return known.Error()
		}
	}
	for err != nil && errors.Unwrap(err) != nil {
		err = errors.Unwrap(err)
	}
	text, _, _ := strings.Cut(numbers.ReplaceAllString(fmt.Sprint(err), "N"), "\n")
	return text[:min(len(text), 60)]
}
