//go:build explore

package deploys

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	memberseam "github.com/ottla-kafka/ottla/groupmember/seam"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

const maxRequestSize = 4 << 10

// process is one pod of one release of a pipeline.
type process struct {
	w       *pipelineWorld
	release pipelineRelease
	pod     int
	name    string
	id      string // its transactional id
	cl      *client.Client
	cancel  context.CancelFunc
	work    sync.WaitGroup

	replaced atomic.Bool // it makes no further call
	killed   atomic.Bool
	rejected atomic.Int64 // calls of the handler whose output the broker would reject, since the last end

	// Only serve sets these. They are nil at first.
	session  atomic.Pointer[txn.Session]
	consumer atomic.Pointer[consumer.Consumer]
	endCall  atomic.Pointer[context.CancelFunc]
}

func (w *pipelineWorld) start(pod int, r pipelineRelease) {
	w.started++
	p := &process{w: w, release: r, pod: pod, name: fmt.Sprintf("pod%d-%d", pod, w.started), id: podName(pod)}
	if w.FreshIDs {
		p.id = p.name
	}
	p.cl = w.newClient(p.name, client.ClientID(p.clientID()), client.Jitter(uint64(w.started)))
	memberseam.OwnProcess(p.cl)
	ctx, cancel := context.WithCancel(w.ctx)
	p.cancel = cancel
	w.pods[pod] = p
	w.log("%s starts with %s", p.name, p.way())
	p.work.Go(func() { p.serve(ctx) }) // ends with ctx
}

func podName(pod int) string { return fmt.Sprintf("pod%d", pod) }

func (p *process) way() string { return p.release.Ways[p.pod] }

// serve behaves like a service, which goes on after each end of its call.
func (p *process) serve(ctx context.Context) {
	for !p.replaced.Load() && p.open(ctx) {
		call, cancel := context.WithCancel(ctx)
		p.endCall.Store(&cancel)
		err := p.call(call)
		cancelled := call.Err() != nil
		cancel()
		p.w.log("%s: %s returns: %v", p.name, p.way(), err)
		if ctx.Err() != nil || p.killed.Load() {
			return
		}
		p.checkEnd(err, cancelled)

		closed := cancelled && p.release.Grace // by GracePeriod
		restarts := p.release.AfterEnd == "restart" || closed || errors.Is(err, consumer.ErrFenced)
		if restarts {
			_ = p.consumer.Swap(nil).Close() // its partitions may be lost
		} else if p.release.AfterEnd == "commit" {
			_ = p.consumer.Load().Commit(ctx) // it may fail, but must pass no uncommitted output
		}
		if restarts || txn.Class(err) == txn.Fenced {
			_ = p.session.Swap(nil).Close() // it may be fenced
		}
		sleep(ctx, 100*ms)
	}
}

// checkEnd checks the error of a call that no deploy has ended.
func (p *process) checkEnd(err error, cancelled bool) {
	fenced := errors.Is(err, txn.ErrFenced) || errors.Is(err, consumer.ErrFenced)
	graceful := p.release.Grace && (err == nil || errors.Is(err, context.DeadlineExceeded)) // see GracePeriod
	stopped := cancelled && (graceful || errors.Is(err, context.Canceled))
	denied := errors.Is(err, errcode.TopicAuthorizationFailed)
	if p.mayEndFor(err) {
		return
	}
	if !p.w.disturbed[p.pod].Load() || !(fenced || stopped || denied) {
		p.w.fail("a call ends without a reason", "%s, %s: %v", p.name, p.way(), err)
	}
}

// mayEndFor reports whether err is a rejection that ends a call. Pipe ends at the first. Transform ends at the tenth in a
// row, unless DeadLettersPerMinute protects its input.
func (p *process) mayEndFor(err error) bool {
	calls := p.rejected.Swap(0)
	rejected := errors.Is(err, errcode.MessageTooLarge) || errors.Is(err, errcode.InvalidRecord) || errors.Is(err, errcode.InvalidTimestamp)
	if p.way() == "Pipe" {
		return rejected && calls > 0
	}
	return rejected && calls >= 10 && p.release.LetterLimit == 0
}

// open makes the session and the consumer, if they are missing. It returns false if ctx has ended.
func (p *process) open(ctx context.Context) bool {
	if p.session.Load() == nil {
		writes := []producer.Option{producer.BufferMemory(p.release.Memory), producer.MaxRequestSize(maxRequestSize), producer.BatchSize(1024)}
		if p.w.Traced {
			writes = append(writes, producer.Intercept(outputTracer{}))
		}
		s, err := txn.New(ctx, p.cl, p.id, txn.TransactionTimeout(p.w.Timeout), txn.TransformCommitEvery(p.release.Every), txn.Producer(writes...))
		if err != nil && ctx.Err() == nil {
			p.w.fail("a session does not start", "%s: %v", p.name, err)
		}
		p.session.Store(s)
	}
	if p.consumer.Load() == nil && ctx.Err() == nil {
		opts := p.options()
		if p.leavesBehind() {
			opts = append(opts, consumer.MaxPartitionBytes(64))
		}
		c, err := consumer.New(p.cl, opts...)
		require.NoError(p.w.t, err)
		p.consumer.Store(c)
	}
	return ctx.Err() == nil
}

func (p *process) options() []consumer.Option {
	w := p.w
	list := []consumer.Option{consumer.Group(group), consumer.From(consumer.Earliest), consumer.MaxWait(2 * sec),
		consumer.Isolation(consumer.ReadCommitted), consumer.SessionTimeout(sessionTimeout), consumer.MaxPollInterval(maxPollInterval)}
	with := func(wanted bool, more ...consumer.Option) {
		if wanted {
			list = append(list, more...)
		}
	}
	// Pipe requests no records while it waits for its coordinator, so its limit has to outlast the troubles.
	with(p.way() == "Pipe", consumer.MaxPollInterval(5*maxPollInterval))
	with(w.Traced, consumer.Intercept(traceInput))
	with(w.Static, consumer.InstanceID(podName(p.pod)))
	with(w.Removes, consumer.RemoveFormerMembers())
	with(w.Group == "classic", consumer.Assignors("range"))
	with(w.Group == "cooperative", consumer.Assignors("cooperative-sticky"))
	with(!w.assigns(), consumer.Topics(inputTopic))
	for partition := p.pod; partition < inputPartitions; partition += w.Pods {
		with(w.assigns(), consumer.Assign(inputTopic, int32(partition)))
	}
	with(w.Middleware && p.way() != "Pipe", consumer.Use(w.middleware), func(c *consumer.Config) {
		c.BatchMiddleware = append(c.BatchMiddleware, w.batchMiddleware)
	})
	return list
}

func (p *process) runOptions(more ...consumer.RunOption) []consumer.RunOption {
	list := append(more, consumer.Concurrency(p.release.Concurrency), consumer.DeadLetter(deadTopic))
	for _, topic := range p.w.Retries {
		list = append(list, consumer.RetryTopic(topic, 2*sec))
	}
	if len(p.w.Retries) == 0 {
		list = append(list, consumer.Attempts(3))
	}
	if p.release.Grace {
		list = append(list, consumer.GracePeriod(sec))
	}
	return append(list, p.waitOptions()...)
}

func (p *process) call(ctx context.Context) error {
	s, c := p.session.Load(), p.consumer.Load()
	switch p.way() {
	case "Pipe":
		return s.Pipe(ctx, c, p.pipe, txn.DeadLetter(deadTopic), txn.Attempts(2), txn.CommitEvery(p.release.Every))
	case "TransformBatches":
		return s.TransformBatches(ctx, c, p.transformBatch, p.runOptions(consumer.BatchRecords(4), consumer.BatchWait(20*ms))...)
	case "TransformTyped":
		typed := consumer.NewTyped(c, consumer.String, consumer.String)
		return txn.TransformTyped(ctx, s, typed, p.transformTyped, p.runOptions()...)
	}
	return s.Transform(ctx, c, p.transform, p.runOptions()...)
}

// kill ends the process without a further commit. stop must follow.
func (p *process) kill() {
	p.w.log("%s is killed", p.name)
	p.w.disturbed[p.pod].Store(true)
	p.killed.Store(true)
	if s := p.session.Load(); s != nil {
		s.Abandon()
	}
	if c := p.consumer.Load(); c != nil {
		c.Abandon()
	}
	p.cancel()
}

func (p *process) stop() {
	p.w.log("%s stops", p.name)
	p.cancel()
	p.work.Wait()
	if err := p.cl.Close(); err != nil && !p.w.disturbed[p.pod].Load() {
		p.w.fail("Close fails", "%s: %v", p.name, err)
	}
}
