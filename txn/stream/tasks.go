package stream

import "math"

// Tasks sets the number of tasks at the application's first start, and after a reset. The default is the highest
// partition count among the inputs. The number cannot change later: Run refuses another one.
//
// Tasks beyond an input's partitions get its records only through a repartition. To make many slow calls at once, call
// Repartition before them, and raise Workers too. An input with more partitions than tasks needs Repartition before its
// state, or AllowGrowth.
func Tasks(n int) Option {
	return func(c *config) {
		c.check(n > 0 && n <= math.MaxInt32, "Tasks is %d, and must be from 1 to %d", n, math.MaxInt32)
		c.options.Tasks = int32(n)
	}
}

// AllowGrowth keeps the state when an input gains partitions, during Run or during a stop. The old and the new count must
// both be multiples of the number of tasks, which stays the same. The producers must have the partitioner of Java,
// librdkafka or sarama, which Run checks on a sample of the keys. Otherwise Run ends, as it does without this option.
//
// Each growth has two limits. The log warns of them, unless the input is repartitioned before its state:
//
//   - Times decide between a key's old and new partition. If a producer's clock is behind, an older record can win.
//   - Run finds new partitions within about five seconds. Their first records may miss their windows or their turn,
//     unless Grace covers that time. With this option, Grace also delays a Table or a Fold that reads an input directly.
//
// An input that is repartitioned needs the option too, if producers share keys. Only then does Grace sort the records of
// a key's old and new partition during Run.
//
// Set Tasks too, so that the number of tasks outlasts a reset.
func AllowGrowth() Option { return func(c *config) { c.options.AllowGrowth = true } }
