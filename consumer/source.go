package consumer

import (
	"context"

	"github.com/ottla-kafka/ottla/consumer/internal/claims"
	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/consumer/internal/progress"
	"github.com/ottla-kafka/ottla/consumer/internal/pump"
	"github.com/ottla-kafka/ottla/consumer/internal/topics"
	"github.com/ottla-kafka/ottla/consumer/machine"
	"github.com/ottla-kafka/ottla/groupmember"
)

// A source is where a consumer gets its partitions from. New chooses one: ungrouped, following, grouped or shared.
// No other code asks which one it is. Its methods are safe for concurrent use. Only those with a ctx block.
type source interface {
	partitionSource
	readingWays
	loopProgress

	// group returns the consumer group, or why there is none.
	group() (*claims.Group, error)
	generation() groupmember.Generation
	// wrap names the operation that has failed with err, and the group.
	wrap(op string, err error) error
	// mustRead reports whether the application has to keep reading, since other members cannot take its partitions.
	mustRead() bool
	// acknowledged reports whether a delivery was acknowledged since the last call, which moves no position by itself.
	acknowledged() bool
	// sharedPartitions returns the partitions that are fetched without the driver.
	sharedPartitions() []TopicPartition
	// health fills in what the source knows, and returns the error that has ended reading.
	health(h *Health) (obstacles []progress.Obstacle, ended error)
	membership() Membership
	abandon()
	// close ends the source. lost is about records or the membership, and left about goroutines that still run.
	close(ctx context.Context, leave bool) (lost, left error)
	// awaitHandlers waits after close until Run or Serve has returned. It returns the cause if ctx ends first.
	awaitHandlers(ctx context.Context) error
}

// partitionSource is the part of a source that chooses partitions and positions.
type partitionSource interface {
	// positioned returns an error if the consumer has no partitions and positions of its own.
	positioned() error
	// manual returns an error unless the application assigns the partitions. Only then are add and remove called.
	manual() error
	add(list []Assignment)
	remove(list []TopicPartition)
	subscribe(s *topics.Subscription) error
	partitions() []TopicPartition
	// expect says that these partitions exist, so that a source that looks for new ones does so now.
	expect(list []TopicPartition)
	// steer applies a seek, pause or resume. If one of the partitions is not assigned, it changes nothing.
	steer(list []TopicPartition, event func(TopicPartition) machine.Event) error
	// resting reports whether a partition waits on purpose. A pause for backpressure does not count.
	resting(p PartitionState) bool
	// draining returns what is done of each partition that is being given up, and has records in progress.
	draining() map[TopicPartition]int64
}

// readingWays implements the methods of Consumer that differ with the source.
type readingWays interface {
	records(ctx context.Context, yield func(Record, error) bool)
	run(ctx context.Context, o *RunOptions, handle Handler) error
	// deliveries returns the error that ends the loop, or nil.
	deliveries(ctx context.Context, yield func(Delivery, error) bool) error
	pollDeliveries(ctx context.Context, n int) ([]Delivery, error)
	confirm(ctx context.Context) error
	// intercept passes a record through the interceptors.
	intercept(r Record) Record
}

// loopProgress is the part of a source that follows which delivered records are done.
type loopProgress interface {
	// prepare comes before a call takes the reader, entered after that, and left after it has given the reader back.
	prepare(ctx context.Context) error
	entered(w pump.Way)
	left()
	// requested marks the delivered records as done, because the call that has the reader wants more.
	requested()
	// requestedLate is requested for a call whose ctx has ended, so that it has not taken the reader.
	requestedLate()
	// committedLate is for a Commit whose ctx has ended, which still marks the records as done.
	committedLate()
	// delivering notes that a batch is about to be delivered, and returns its claim, or nil.
	delivering(batch *fetch.Reading, how fetch.Holds) *claims.Incarnation
	// rewind makes a delivered record come again, and reports whether it could.
	rewind(r *Record) bool
	// rewinds is false if a loop has to keep a record that it cannot process yet.
	rewinds() bool
	// done returns the position below which all records are done, if that is not the reader's position.
	done(tp TopicPartition) (p position, differs bool)
	// reachedEnds returns a function that reports whether a loop with end offsets may end.
	reachedEnds() func() bool
	// caughtUp returns a function that reports whether all records below the offsets of *ends are done.
	caughtUp(ends *ends) func() bool
}

// openSource sets the source of a new consumer.
func openSource(c *Consumer) {
	cfg := &c.cfg
	switch {
	case cfg.ShareGroup != "":
		c.source = shared{newUngrouped(c), newShareConsumer(c)}
	case cfg.Group.ID != "":
		c.source = newGrouped(c)
	case cfg.subscribes():
		o := topics.Options{Client: c.cl, Driver: c.driver, Start: cfg.start(), Adopt: cfg.OnTopicReplaced == ReplacedAdopt,
			DiscoverEvery: cfg.DiscoverEvery}
		c.source = following{newUngrouped(c), topics.Follow(o, c.subscribed.Load())}
	default:
		c.source = newUngrouped(c)
	}
	if len(cfg.Assigned) > 0 {
		c.source.add(cfg.Assigned)
	}
}
