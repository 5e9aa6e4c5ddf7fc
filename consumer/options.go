package consumer

import "time"

// Option changes a Config. Options run in order, so a later one wins.
type Option func(*Config)

// Topics names the topics to read. With Group the members of the group share their partitions. Without a group the
// consumer reads all partitions, also those that are added later.
func Topics(names ...string) Option {
	return func(c *Config) { c.Topics = append(c.Topics, names...) }
}

// Pattern reads all topics, present and future, whose whole name matches an RE2 expression. Topics may name more.
func Pattern(re2 string) Option { return func(c *Config) { c.Pattern = re2 } }

// Except leaves topics out of Pattern and SubscribePattern: those whose whole name matches one of these RE2
// expressions. A topic that Topics names is read anyway.
func Except(re2 ...string) Option {
	return func(c *Config) { c.Except = append(c.Except, re2...) }
}

// Assign names the partitions of a topic to read. Use it in place of Topics to choose partitions manually. With Group
// it keeps offsets in the group, but does not join it, so there are no rebalances.
func Assign(topic string, partitions ...int32) Option {
	return func(c *Config) {
		if len(partitions) == 0 {
			c.unassigned = append(c.unassigned, topic)
		}
		for _, p := range partitions {
			c.Assigned = append(c.Assigned, Assignment{TopicPartition: TopicPartition{Topic: topic, Partition: p}})
		}
	}
}

// AssignAt adds one partition with a start of its own, whatever Group has committed.
func AssignAt(topic string, partition int32, start Where) Option {
	return func(c *Config) {
		c.Assigned = append(c.Assigned, Assignment{TopicPartition{Topic: topic, Partition: partition}, start})
	}
}

// From sets where to start when there is no committed offset, and where to continue when the log no longer has the
// position (auto.offset.reset). The default is Latest, as in Kafka. Partitions that are younger than the consumer or
// its group are read from their first record. So is one without an offset, if others of its topic have one. But if one
// member's subscription auto-creates a topic, the other members take it for an old one: create topics first, or use
// Earliest.
//
// If you do not set From, a group without an offset warns of the records that it skips. Its offsets may have expired; see
// KeepOffsets.
func From(w Where) Option { return func(c *Config) { c.From, c.fromSet = w, true } }

// UntilEnd makes loops end. Records, Batches, Run and Serve stop where the log ended when they began, and Poll returns
// io.EOF there. The next call reads what has been written since. Calls in a row that find nothing take up to half a
// second each, so a loop around them does not flood the brokers.
//
// A loop skips records of aborted transactions and what compaction removed. With ReadCommitted it ends before the first
// transaction that is open when the loop begins. Just after its commit, a transaction can still be open for a few
// milliseconds. A topic without records ends the loop at once; a topic that does not exist is an error.
//
// A partition whose leader does not respond delays the others by about a second. It ends where its log ends when the
// leader responds. If that takes longer than EndOffsets would wait, the loop ends with an error.
//
// In a group a loop ends when this member has read its own partitions. It also waits until the group has settled,
// since the partitions of a member that has died come only after its session timeout.
//
// The option also ends txn.Session.Transform and the Pipe of package journal. The pipes of package txn and
// txn.Session.Consume refuse it.
func UntilEnd() Option { return func(c *Config) { c.UntilEnd = true } }

// OnTopicReplaced sets what to do when a topic was deleted and created again. The default is ReplacedStop.
func OnTopicReplaced(p ReplacedPolicy) Option { return func(c *Config) { c.OnTopicReplaced = p } }

// MinBytes sets how much data a broker gathers before it responds (fetch.min.bytes).
func MinBytes(n int) Option { return func(c *Config) { c.MinBytes = n } }

// MaxWait sets how long a broker waits for MinBytes (fetch.max.wait.ms).
func MaxWait(d time.Duration) Option { return func(c *Config) { c.MaxWait = d } }

// MaxBytes limits the size of one fetch response (fetch.max.bytes).
//
// Without a size, the limit is 50 MiB, or less if that would not arrive well within request.timeout.ms. Any size that
// you set turns that off, also 50 MiB. So does another value in the field Config.MaxBytes.
func MaxBytes(n int) Option { return func(c *Config) { c.MaxBytes, c.maxBytesSet = n, true } }

// MaxPartitionBytes limits the data of one partition in one fetch response (max.partition.fetch.bytes).
//
// Without a size, the limit is 1 MiB and follows the link. It grows up to MaxBytes while the application waits for a
// distant broker, and shrinks on a thin link. Any size that you set turns that off, also 1 MiB. So do LowLatency,
// HighThroughput, and another value in the field Config.MaxPartitionBytes.
func MaxPartitionBytes(n int) Option {
	return func(c *Config) { c.MaxPartitionBytes, c.partitionBytesSet = n, true }
}

// Isolation sets whether the consumer reads records of transactions that are not committed (isolation.level,
// ReadUncommitted).
func Isolation(i IsolationLevel) Option { return func(c *Config) { c.Isolation = i } }

// Standstill sets how long an open transaction may block a reader with ReadCommitted before the log warns (60 s). Zero
// turns the warning off.
func Standstill(d time.Duration) Option { return func(c *Config) { c.Standstill = d } }

// ReuseMemory saves up to half the cost of reading. A record of Records or Batches is then valid only until the loop requests the
// next one. Copy the keys and values that you keep. Records of Poll, Run and Serve stay valid.
func ReuseMemory() Option { return func(c *Config) { c.ReuseMemory = true } }

// Rack says where the consumer runs, so that it can read from the nearest replica (client.rack). The default is that of
// the client.
func Rack(rack string) Option { return func(c *Config) { c.Rack = rack } }

// FailFast ends loops and Run at the first error of a partition. Otherwise they continue with the other partitions.
func FailFast() Option { return func(c *Config) { c.FailFast = true } }

// Intercept adds functions that see each record before the program does.
func Intercept(list ...Interceptor) Option {
	return func(c *Config) { c.Interceptors = append(c.Interceptors, list...) }
}

// OnEvent sets a function that gets all events. It must not block or close the consumer. During Close, two calls can
// overlap.
func OnEvent(f func(Event)) Option { return func(c *Config) { c.OnEvent = f } }

// LowLatency prefers quick fetch responses to large ones. Brokers respond as soon as they have a record, with up to 256
// KiB for each partition.
func LowLatency() Option {
	return func(c *Config) {
		c.MinBytes = 1
		c.MaxWait = 500 * time.Millisecond
		c.MaxPartitionBytes = 256 << 10
	}
}

// HighThroughput prefers large fetch responses to quick ones. Brokers gather 64 KiB or wait half a second, and send up
// to 4 MiB for each partition.
func HighThroughput() Option {
	return func(c *Config) {
		c.MinBytes = 64 << 10
		c.MaxWait = 500 * time.Millisecond
		c.MaxPartitionBytes = 4 << 20
	}
}
