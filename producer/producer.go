package producer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"sync"
	"sync/atomic"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/cowmap"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/producer/internal/buffer"
	"github.com/ottla-kafka/ottla/producer/internal/clock"
	"github.com/ottla-kafka/ottla/producer/internal/hooks"
	"github.com/ottla-kafka/ottla/producer/internal/machine"
	"github.com/ottla-kafka/ottla/producer/internal/recode"
	"github.com/ottla-kafka/ottla/producer/internal/sizing"
	"github.com/ottla-kafka/ottla/producer/partition"
)

// Producer sends records. One producer is enough for the whole program: all its methods may be called from any
// goroutine.
type Producer struct {
	cl           *client.Client
	cfg          Config
	meter        *seam.Meter
	onBatch      []func(client.BatchEvent)
	mem          *buffer.Memory
	sizes        *sizing.Policy
	requestSize  int   // of a full request
	recordSize   int   // of the largest record
	ageStep      int64 // ms; see ageSteps
	batches      batchPool
	unfinished   unfinished
	waiters      sync.Pool // of *waiter
	loop         *loop
	callbacks    *callbackQueue
	compressPool *compressPool
	recoder      *recode.Coder // for splitting and rebuilding batches
	throttle     atomic.Int64  // see TakeThrottle
	filling      atomic.Bool   // see FillBatches
	written      written       // see Rounds

	topicsMu   sync.Mutex           // for adding; reading needs none
	wanted     map[string]*interest // topics whose metadata is tracked; under topicsMu
	topicCount int                  // the size of topics; under topicsMu
	wakeUps    wakeUps              // under topicsMu
	unknown    map[string]*trouble  // topics that calls have needed, and that have no metadata; under topicsMu
	topics     atomic.Pointer[cowmap.Map[string, topic]]
	lastTopic  atomic.Pointer[topic] // the last topic used, to save a map lookup

	viewsUpdated wait.Signal // after each topology

	// openTxn is the number of the transaction that accepts records, or zero. A producer without transactions keeps it
	// at zero, and its records have the number zero.
	openTxn atomic.Uint64
	txnID   *string
	hooks   hooks.Hooks

	stopped atomic.Pointer[error] // see whyStopped

	clock   clock.Shared
	sampled atomic.Pointer[waitSample]

	rack string // client.rack for the sticky partitioner; empty unless RackAware

	// Shutdown state.
	closed       atomic.Bool     // set by the first Close
	closeDone    chan struct{}   // closed when the first Close has finished
	closeErr     error           // its result; valid once closeDone is closed
	refusing     context.Context // ends when Close begins
	refuse       context.CancelFunc
	abandoned    context.Context // ends with Abandon
	abandon      context.CancelCauseFunc
	quit         context.Context // ends with the producer; for InitProducerId
	quitNow      context.CancelFunc
	goroutines   seam.Goroutines // all but the callback goroutine, which user code can block
	losses       losses
	stopTopology func()
	stopWaits    func()
	stopLiveness func()
	detachMu     sync.Mutex
	detach       func() // unregisters from the client; nil in a transactional producer
}

// New creates a producer that uses cl. It does not connect until the first record is sent. The error lists all invalid
// options, each as a [*client.FieldError]. Call [Producer.Close] when you are finished. Closing the client also closes
// the producer.
func New(cl *client.Client, opts ...Option) (*Producer, error) {
	cfg := DefaultConfig()
	base := cl.Config()
	cfg.RequestTimeout = base.RequestTimeout
	cfg.RetryBackoff, cfg.RetryBackoffMax = base.RetryBackoff, base.RetryBackoffMax
	cfg.apply(opts)
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	p, err := start(cl, cfg, nil, hooks.Hooks{})
	if err != nil {
		return nil, err
	}
	p.detachMu.Lock() // the client may close p at any time from here on
	defer p.detachMu.Unlock()
	p.detach = seam.Attach(cl, seam.Producer, p.Shutdown)
	return p, nil
}

// detachFromClient removes the producer from the list that Client.Close closes.
func (p *Producer) detachFromClient() {
	p.detachMu.Lock()
	defer p.detachMu.Unlock()
	if p.detach != nil {
		p.detach()
	}
}

func start(cl *client.Client, cfg Config, txnID *string, h hooks.Hooks) (*Producer, error) {
	for _, w := range cfg.Lint() {
		cl.Logger().Warn("kafka producer: " + w)
	}
	seed := cl.Config().Seed
	if seed == 0 {
		seed = rand.Uint64()
	}
	p := &Producer{
		cl: cl, cfg: cfg, meter: seam.MeterOf(cl), txnID: txnID, hooks: h,
		mem:       buffer.New(int(cfg.BufferMemory)),
		wanted:    make(map[string]*interest),
		unknown:   make(map[string]*trouble),
		onBatch:   cl.Config().OnBatch,
		closeDone: make(chan struct{}),
		ageStep:   max(cfg.DeliveryTimeout.Milliseconds()/ageSteps, 1),
	}
	memory := cfg.BufferMemory
	// Under a derived budget, a producer whose broker is down would block the others, and TrySubmit would fail early.
	if budget := seam.BudgetOf(cl); budget.Limit() > 0 && !budget.Derived() {
		p.mem.Shared, memory = budget, min(memory, budget.Limit())
	}
	p.requestSize, p.recordSize = cfg.MaxRequestSize, cfg.expectedRecordSize()
	p.sizes = sizing.Fixed(cfg.BatchSize)
	window := sizing.FirstWindow
	if cfg.Acks == AcksNone {
		window = 0 // no response shows what has arrived
	}
	if cfg.concurrentBrokers {
		window = 0 // it would take several slow responses to grow
	}
	if cfg.grows(txnID != nil) {
		p.sizes = sizing.Growing(cfg.BatchSize, p.requestSize, memory)
		if p.requestSize <= DefaultConfig().MaxRequestSize {
			p.requestSize = min(p.requestSize, sizing.Largest)
		}
	}
	maxFull := 0
	if cfg.fillsLinks() {
		maxFull = maxFullInFlight
	}
	p.mem.Changed = func(delta int) { p.meter.Buffered.Add(int64(delta)) }
	p.quit, p.quitNow = context.WithCancel(context.Background())
	p.refusing, p.refuse = context.WithCancel(p.quit)
	p.abandoned, p.abandon = context.WithCancelCause(context.Background())
	p.topics.Store(new(cowmap.Map[string, topic]))
	p.unfinished.init()
	p.sampled.Store(new(waitSample))
	if cfg.IgnoreKeys {
		p.cfg.Partitioner = partition.IgnoreKeys
	}
	if cfg.RackAware {
		p.rack = cl.Config().Rack
	}
	var err error
	p.compressPool, err = newCompressPool(p)
	if err != nil {
		return nil, err
	}
	p.recoder = recode.New(p.compressPool.c)
	p.loop = newLoop(p, machine.New(machine.Config{
		Linger: cfg.Linger, DeliveryTimeout: cfg.DeliveryTimeout,
		RetryBackoff: cfg.RetryBackoff, RetryBackoffMax: cfg.RetryBackoffMax, Retries: cfg.Retries,
		MaxInFlight: cfg.MaxInFlight, MaxFullInFlight: maxFull, MaxRequestSize: p.requestSize,
		Idempotent: cfg.Idempotence, Compressed: cfg.Compression != None, NoAcks: cfg.Acks == AcksNone,
		Transactional: txnID != nil, Seed: seed, Window: window, Concurrent: cfg.concurrentBrokers,
		Partial: !cfg.stopOnFailure, StopWith: cfg.stopError(),
	}))
	p.callbacks = &callbackQueue{p: p, limit: maxPendingCallbacks, wake: make(chan struct{}, 1), gone: make(chan struct{})}
	p.goroutines.Go(p.loop.main) // until Close
	go p.callbacks.main()        // until Close
	p.stopTopology = p.loop.followTopology()
	p.stopWaits = seam.WaitsFrom(cl, p.waits)
	p.stopLiveness = seam.LivenessFrom(cl, p.whyStopped)
	return p, nil
}

// Config returns the settings in use.
func (p *Producer) Config() Config { return p.cfg }

// Client returns the client that the producer uses.
func (p *Producer) Client() *client.Client { return p.cl }

// Warm fetches the metadata of topics in advance. Send and [Producer.Submit] then do not have to wait for metadata, and
// [Producer.TrySubmit] does not fail with [ErrTopicPending].
func (p *Producer) Warm(ctx context.Context, topics ...string) error {
	if err := context.Cause(ctx); err != nil {
		return notWritten(fmt.Errorf("warm: %w", err))
	}

	failed := maps.Collect(p.lookUp(topics, func(name string) error {
		_, err := p.currentTopic(ctx, name)
		return err
	}))
	var errs []error
	for _, name := range topics {
		errs = append(errs, failed[name])
	}
	return errors.Join(errs...)
}

// Partitions returns the number of partitions of a topic. It waits for metadata if the topic is new to the producer.
func (p *Producer) Partitions(ctx context.Context, name string) (int32, error) {
	if err := context.Cause(ctx); err != nil {
		return 0, notWritten(fmt.Errorf("partitions of %s: %w", name, err))
	}
	t, err := p.currentTopic(ctx, name)
	if err != nil {
		return 0, err
	}
	return t.view.Load().Partitions, nil
}
