package coordinators

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync/atomic"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/loggers"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/fakebroker/internal/purgatory"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/async"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/cluster"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/replicas"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/hash"
)

// Options are shared by the three kinds of coordinator.
type Options struct {
	Metadata *cluster.Metadata
	Replicas *replicas.Manager
	Brokers  *cluster.Brokers
	Topics   *cluster.TopicCreator
	Tasks    *async.Tasks
	Logger   *slog.Logger
	NewUUID  func() wire.UUID
	// Leaving reports that the broker is stopping, which ends the retries of requests to share coordinators.
	Leaving func() bool
	// WasReset is explained at group.Options, and ProducerIDFloor at transaction.Options.
	WasReset        bool
	ProducerIDFloor int64
}

// A Host runs this broker's coordinators of one kind, one for each partition of their internal topic that it leads. A
// key is a group id, a transactional id or a share partition. Groups, Transactions and Shares embed a Host.
//
//	Apply ──► new metadata for all shards, then elections ──► Runtime ◄── Submit ── handlers
//	                                                             │
//	                                   AwaitKey ◄── changed ─────┘
type Host struct {
	opts       *Options
	topic      string // the internal topic that holds their state
	partitions string // name of the config that sets the partition count of a new topic
	Runtime    *coordinator.Runtime
	awaiting   purgatory.Purgatory[string] // by key
	changes    atomic.Int64                // incremented whenever the state of a key may have changed
}

// start creates the runtime. newShard is called on the runtime's goroutine.
func (c *Host) start(o *Options, log logrecord.Log, bufferSize, timeout string,
	newShard func(partition, epoch int32) coordinator.Shard) {
	c.opts, c.awaiting = o, purgatory.New[string]()
	name := loggers.Groups
	if c.topic == cluster.TransactionsTopic {
		name = loggers.Transactions
	}
	c.Runtime = coordinator.New(coordinator.Options{
		Log:      log,
		Writer:   &coordinatorLog{opts: o, topic: c.topic, bufferSize: bufferSize},
		Logger:   loggers.Named(o.Logger, name),
		NewShard: newShard,
		Loaded:   c.loaded,
		Timeout:  o.Metadata.Millis(timeout),
	})
}

// changed wakes the AwaitKey calls of a key.
func (c *Host) changed(key string) {
	c.changes.Add(1)
	c.awaiting.Check(key)
}

// applyLeadership loads the coordinators of the partitions that this broker now leads, and unloads the others. It calls
// resigned for each of those. The partitions must have applied the image, and handlers must not see it yet.
func (c *Host) applyLeadership(changes []image.TopicChange, resigned func(partition int32)) {
	resign := func(partition int32) {
		c.Runtime.Resign(partition)
		resigned(partition)
	}
	for _, t := range changes {
		if t.Name() != c.topic {
			continue
		}
		if t.New == nil {
			for i := range t.Old.Partitions {
				resign(int32(i))
			}
			continue
		}
		for _, i := range t.Partitions() {
			if p := t.New.Partition(i); p != nil && p.Leader == c.opts.Metadata.NodeID {
				c.Runtime.Elect(i, p.LeaderEpoch)
			} else {
				resign(i)
			}
		}
	}
}

// Close stops the coordinators and ends all waits.
func (c *Host) Close() {
	c.Runtime.Close()
	c.awaiting.Close()
}

// TopicExists reports whether the internal topic exists. Until it does, no key has any state.
func (c *Host) TopicExists() bool { return c.opts.Metadata.Image().Topic(c.topic) != nil }

// PartitionOf returns the partition of the internal topic that a key belongs to. It uses the published image. A
// coordinator must use its own partition instead, because it may load before that image is published.
func (c *Host) PartitionOf(key string) int32 {
	n := int32(c.opts.Metadata.Config().Int(c.partitions))
	if topic := c.opts.Metadata.Image().Topic(c.topic); topic != nil {
		n = int32(len(topic.Partitions))
	}
	return hash.CoordinatorPartition(key, n)
}

// Submit sends a request of the broker itself to the local coordinator of a key. done must not block.
func (c *Host) Submit(key string, body any, done func(response any, code errcode.Code)) {
	c.Runtime.Submit(c.PartitionOf(key), coordinator.Request{Body: body}, done)
}

// Call sends body to the coordinator of a key and waits for the result. An error code is returned as the error.
func (c *Host) Call(ctx context.Context, key string, body any) (any, error) {
	return awaitResult(ctx, func(done func(any, errcode.Code)) { c.Submit(key, body, done) })
}

// awaitResult is async.Wait for a result with an error code, which it returns as the error.
func awaitResult[T any](ctx context.Context, submit func(done func(T, errcode.Code))) (T, error) {
	type result struct {
		value T
		code  errcode.Code
	}
	a, err := async.Wait(ctx, func(done func(result)) {
		submit(func(value T, code errcode.Code) { done(result{value, code}) })
	})
	return a.value, cmp.Or(err, a.code.Err())
}

// CallAll sends a request to all local coordinators of this kind, and waits for their replies by partition.
func (c *Host) CallAll(ctx context.Context, req coordinator.Request) (map[int32]coordinator.Reply, error) {
	return async.Wait(ctx, func(done func(map[int32]coordinator.Reply)) { c.Runtime.SubmitAll(req, done) })
}

// Reload makes the coordinator of a key resign and load its log again.
func (c *Host) Reload(ctx context.Context, key string) error {
	_, err := async.Wait(ctx, func(done func(struct{})) {
		c.Runtime.Reload(c.PartitionOf(key), func() { done(struct{}{}) })
	})
	return err
}

// loaded wakes all AwaitKey calls when a coordinator has finished loading.
func (c *Host) loaded(int32) { c.changed(anyKey) }

// anyKey is the purgatory key that every AwaitKey call watches besides its own.
const anyKey = ""

// AwaitKey waits until check accepts the state that look returns for a key, and returns that state. It keeps waiting
// through retriable errors, such as a loading coordinator. If ctx ends, it returns the last state that it saw.
func AwaitKey[V any](ctx context.Context, c *Host, key string, look func() (V, error), check func(V) bool) (last V,
	err error) {
	for {
		seen := c.changes.Load()
		v, err := look()
		if err == nil {
			last = v
			if check(v) {
				return v, nil
			}
		}
		var code errcode.Code
		if err != nil && (!errors.As(err, &code) || !code.Retriable()) {
			return last, err
		}
		if err := async.Until(ctx, c.awaiting, func() bool { return c.changes.Load() != seen }, key, anyKey); err != nil {
			return last, err
		}
	}
}
