package consumer

import (
	"context"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/ahead"
	"github.com/ottla-kafka/ottla/consumer/internal/topics"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/wire/compress"
)

// Config holds the settings of a consumer. Options change it. Each comment has the key of Kafka's Java consumer and the
// default in parentheses.
type Config struct {
	// Topics are the topics to read. With Group.ID, the members of the group share the partitions. Without a group, the
	// consumer reads all partitions, also new ones.
	Topics []string
	// Pattern adds all topics, also new ones, whose whole name matches this RE2 expression.
	Pattern string
	// Except are RE2 expressions for whole names that Pattern leaves out.
	Except []string
	// DiscoverEvery is how often the consumer looks for new topics that match Pattern (10 s).
	DiscoverEvery time.Duration
	// ExcludeInternal leaves internal topics out of Pattern (exclude.internal.topics, true).
	ExcludeInternal bool
	// Assigned are the partitions to read, in place of Topics. Add and Remove change them later. To begin without a
	// partition, set an empty slice that is not nil.
	Assigned []Assignment
	// ShareGroup is the share group to read Topics with, in place of Group. See the option of that name.
	ShareGroup string
	// From is where to start without a committed offset, and where to continue when the log no longer has the position
	// (auto.offset.reset, latest). If From is an offset, the consumer continues at the nearest end of the log.
	From Where
	// UntilEnd ends each loop where the log ended when the loop began (false).
	UntilEnd bool
	// OnTopicReplaced says what to do when a topic was deleted and created again (ReplacedStop).
	OnTopicReplaced ReplacedPolicy

	// MinBytes is how much data a broker gathers before it responds (fetch.min.bytes, 1).
	MinBytes int
	// MaxWait is how long a broker waits for MinBytes (fetch.max.wait.ms, 500 ms).
	MaxWait time.Duration
	// MaxBytes limits the size of a fetch response (fetch.max.bytes, 50 MiB). A larger batch still comes whole. The
	// consumer fetches ahead about four times as much at most, over all partitions. It exceeds that only if a loop or
	// handler would otherwise be idle. Unless you set it, responses are smaller on a thin link; see the option
	// MaxBytes.
	MaxBytes int
	// MaxPartitionBytes limits the data of one partition in a fetch response (max.partition.fetch.bytes, 1 MiB). The
	// consumer fetches more of a partition when less than this waits to be read. Unless you set it, the limit follows
	// the link; see the option MaxPartitionBytes.
	MaxPartitionBytes int
	// MaxPollRecords is how many records Poll returns at most if n is not positive (max.poll.records, 500).
	MaxPollRecords int
	// MaxUnacknowledged is how far Deliveries may get ahead of the oldest open delivery of a partition (1000 records).
	MaxUnacknowledged int
	// Isolation says whether the consumer reads records of transactions that are not committed (isolation.level,
	// read_uncommitted).
	Isolation IsolationLevel
	// Standstill is how long an open transaction may block a reader with ReadCommitted before EventStandstill (60 s).
	// The log warns then, and by default also after 20 s. Zero turns all that off.
	Standstill time.Duration
	// CheckCRC verifies the checksum of each batch (check.crcs, true).
	CheckCRC bool
	// MaxDecompressed limits the size of a batch after decompression (max.decompressed.batch.bytes, 64 MiB). Without a
	// limit, a batch of 1 MiB could fill 32 GiB.
	MaxDecompressed int
	// ReuseMemory saves up to half the cost of reading. See the option of that name (false).
	ReuseMemory bool
	// APITimeout limits calls whose ctx has no deadline. A partition that fails for so long is an error in the loop
	// (default.api.timeout.ms, 60 s). Zero takes the client's.
	APITimeout time.Duration
	// Rack says where the consumer runs, to read from the nearest replica (client.rack). Empty takes the client's.
	Rack string

	// FailFast ends loops and Run at the first error of a partition. Otherwise they continue with the other partitions
	// (false).
	FailFast bool
	// Interceptors see each record before the program does, in this order.
	Interceptors []Interceptor
	// Middleware wraps handlers; see Use.
	Middleware []Middleware
	// BatchMiddleware wraps each call of the handlers of RunBatches, txn.Session.TransformBatches and PipeBatches. The first
	// one is the outermost. It must pass on the batch and the error as they are, because BatchErrors refers to that slice.
	BatchMiddleware []func(next func(context.Context, []Record) error) func(context.Context, []Record) error
	// OnCommit are functions that get each commit. They must not block.
	OnCommit []func(CommitEvent)
	// OnEvent gets all events. It must not block or close the consumer.
	OnEvent func(Event)

	keyFormat, valueFormat format // how Any decodes (key.deserializer, value.deserializer)

	maxBytesSet, partitionBytesSet, heartbeatSet bool // by the option or the property, perhaps to the default

	fromSet, groupSet bool // by the options, or From by its property

	keepOffsets *time.Duration // see KeepOffsets

	handlerTimeout time.Duration // see HandlerTimeout
	recoverPanics  bool          // see RecoverPanics

	firstCounter counter // set if it was added as the first of Interceptors

	retriesOf   *Consumer                // set in the consumer of the retry topics: the application's consumer
	retryDelays map[string]time.Duration // of its topics, with retriesOf
	readOnly    bool                     // for a dry run of Redrive: offsets are not even repeated
	mergeRows   any                      // set for a Table by seam.NewMergedTable
	processor   ahead.Processor          // set only by tests

	unassigned []string // topics that Assign named without a partition, for Validate
	problems   []error  // errors of options, for Validate
	warnings   []string // about properties that are ignored

	// Group is for consumers that are members of a group, or keep offsets in one.
	Group GroupConfig
}

// GroupConfig has the settings for a group. With Assign, only ID, AutoCommit, DrainTimeout, MaxPollInterval and OnStall
// have an effect.
type GroupConfig struct {
	// ID names the group (group.id).
	ID string
	// InstanceID makes the member static: a restart within SessionTimeout keeps its partitions (group.instance.id).
	// With the consumer protocol, a crash does not.
	InstanceID string
	// RemoveFormerMembers removes the members that a crashed process with the same client id has left in the group; see
	// [RemoveFormerMembers].
	RemoveFormerMembers bool
	// Protocol is classic, consumer (KIP-848), or auto. auto is consumer if the cluster supports it and Assignors is
	// empty (group.protocol, auto).
	Protocol string
	// Assignors are those of the classic protocol, the preferred one first: range, roundrobin, sticky,
	// cooperative-sticky (partition.assignment.strategy). Empty means range and cooperative-sticky.
	Assignors []string
	// CustomAssignors come before Assignors.
	CustomAssignors []groupmember.Assignor
	// RemoteAssignor is the broker's assignor for the consumer protocol: uniform or range (group.remote.assignor).
	// Empty lets the broker choose.
	RemoteAssignor string
	// SessionTimeout is how long a member may be silent before the group drops it (session.timeout.ms, 45 s). With the
	// consumer protocol, the broker's setting counts.
	SessionTimeout time.Duration
	// HeartbeatInterval is how often a member reports to the group that it is alive (heartbeat.interval.ms, 3 s). With
	// the consumer protocol, the broker's setting counts. That and the default are upper limits: to learn of a rebalance
	// soon, a member sends one heartbeat a second, and five after a change. At rest it sends at most five in each interval.
	HeartbeatInterval time.Duration

	// MaxPollInterval is how long the application may take for one record of Run or Serve, or for what a loop or Poll
	// returned (max.poll.interval.ms, 5 minutes). It is also the member's rebalance timeout.
	MaxPollInterval time.Duration
	// StallPolicy says what happens when MaxPollInterval is exceeded (StallLeave).
	StallPolicy StallAction
	// OnStall is called before StallPolicy applies, with the record and the stack of its goroutine. It must not block.
	OnStall func(Stall)
	// DrainTimeout is how long records in progress may take when partitions must be given up; see [DrainTimeout].
	DrainTimeout time.Duration

	// AutoCommit commits processed records every AutoCommitInterval, before partitions are revoked, and at the end
	// (enable.auto.commit, true; auto.commit.interval.ms, 5 s).
	AutoCommit         bool
	AutoCommitInterval time.Duration

	// OnAssigned is called with new partitions, before the consumer reads them. It may call Seek.
	OnAssigned func(ctx context.Context, parts []TopicPartition)
	// OnRevoked is called before partitions are given up, when their records are finished. It may call Commit.
	OnRevoked func(ctx context.Context, parts []TopicPartition)
	// OnLost is called after partitions were lost. Their offsets cannot be committed any more.
	OnLost func(ctx context.Context, parts []TopicPartition, cause error)

	// AcquireMode says how many records a member of a share group gets (share.acquire.mode, auto). With record_limit it
	// gets no more than it requests. With batch_optimized it gets whole batches, which costs less. auto takes whole
	// batches only while the application finishes thousands of records a second. Then it also requests more than 500 at
	// a time, unless you change MaxPollRecords.
	AcquireMode string
	// AcknowledgementMode says whether the loops of a share group acknowledge records (share.acknowledgement.mode,
	// auto). With auto, Records accepts each record and Deliveries does not. With implicit, both do. With explicit,
	// Records is an error.
	AcknowledgementMode string
}

const (
	defaultMaxBytes       = 50 << 20
	defaultPartitionBytes = 1 << 20

	defaultMaxPollInterval = 5 * time.Minute
)

// fitsMaxBytes reports whether the limit of a fetch response follows the link.
func (c *Config) fitsMaxBytes() bool { return !c.maxBytesSet && c.MaxBytes == defaultMaxBytes }

// fitsPartitionBytes reports whether the limit of a partition in a fetch response follows the link.
func (c *Config) fitsPartitionBytes() bool {
	return !c.partitionBytesSet && c.MaxPartitionBytes == defaultPartitionBytes
}

// subscribes reports whether the consumer reads whole topics.
func (c *Config) subscribes() bool { return len(c.Topics) > 0 || c.Pattern != "" }

// names reports whether a topic is in Topics or Assigned.
func (c *Config) names(topic string) bool {
	return slices.Contains(c.Topics, topic) ||
		slices.ContainsFunc(c.Assigned, func(a Assignment) bool { return a.Topic == topic })
}

// subscription returns Topics, Pattern and Except as a subscription. They must be valid.
func (c *Config) subscription() *topics.Subscription {
	if c.Pattern == "" {
		return &topics.Subscription{Topics: c.Topics}
	}
	s, _ := topics.Matching(c.Pattern, c.Except, c.ExcludeInternal)
	s.Topics = c.Topics
	return s
}

// joins reports whether the consumer is to be a member of a group.
func (c *Config) joins() bool { return c.subscribes() && c.Group.ID != "" }

// drain returns DrainTimeout, or its default.
func (g *GroupConfig) drain() time.Duration {
	if g.DrainTimeout > 0 {
		return g.DrainTimeout
	}
	return g.MaxPollInterval / 10 * 9
}

// Assignment is one partition to read and where to start.
type Assignment struct {
	TopicPartition
	Start Where // unset: the offset committed for Config.Group, else Config.From
}

// String returns the partition, and Start if it is set.
func (a Assignment) String() string {
	if a.Start.IsZero() {
		return a.TopicPartition.String()
	}
	return a.TopicPartition.String() + " from " + a.Start.String()
}

// DefaultConfig returns the defaults, which are those of Apache Kafka 4.
func DefaultConfig() Config {
	return Config{
		From:              Latest,
		DiscoverEvery:     10 * time.Second,
		ExcludeInternal:   true,
		MinBytes:          1,
		MaxWait:           500 * time.Millisecond,
		MaxBytes:          defaultMaxBytes,
		MaxPartitionBytes: defaultPartitionBytes,
		MaxPollRecords:    500,
		MaxUnacknowledged: defaultUnacknowledged,
		Standstill:        defaultStandstill,
		CheckCRC:          true,
		MaxDecompressed:   compress.ClientLimit,
		APITimeout:        60 * time.Second,
		Group: GroupConfig{
			Protocol: "auto", SessionTimeout: 45 * time.Second, HeartbeatInterval: 3 * time.Second,
			MaxPollInterval: defaultMaxPollInterval, AutoCommit: true,
			AutoCommitInterval: 5 * time.Second, AcquireMode: "auto", AcknowledgementMode: "auto",
		},
	}
}

// IsolationLevel says whether a consumer reads records of transactions that are not committed (isolation.level).
type IsolationLevel int8

const (
	// ReadUncommitted reads all records.
	ReadUncommitted IsolationLevel = 0
	// ReadCommitted reads only records that are committed, or were written without a transaction. It waits for open
	// transactions.
	ReadCommitted IsolationLevel = 1
)

// String returns the value of isolation.level.
func (i IsolationLevel) String() string {
	if i == ReadCommitted {
		return "read_committed"
	}
	return "read_uncommitted"
}

// ReplacedPolicy says what to do when a topic was deleted and created again. A consumer that starts afterwards cannot
// know of that, and follows From unless its group has a new offset. Set From(Earliest) to skip no record then.
type ReplacedPolicy int8

const (
	// ReplacedStop halts the partitions with ErrTopicReplaced, because old offsets mean nothing in the new topic. A
	// member halts only those that it had in the old topic.
	ReplacedStop ReplacedPolicy = iota
	// ReplacedAdopt reads the new topic from its start. Records of the old one that still wait for a handler are
	// dropped then.
	ReplacedAdopt
)

// Interceptor sees each record before the program does, and may change it. It must not keep the pointer.
type Interceptor func(*Record)
