// Package machine decides what the tasks of a stream application do. It has no goroutine and reads no clock. Times are
// milliseconds since 1970.
//
// A Plan cuts the graph of operators into stages, at the repartition topics. A Task is one partition of all stages, and
// has a StageTask for each stage. Its driver gives it fetched records and high watermarks, and calls StageTask.Step.
// The StageTask takes the records in the order of their times, and fires what is due.
//
// Invariants:
//
//   - A Task changes only its State and what it writes to its Env. Both belong to one transaction. After an abort the
//     driver rolls the State back, and makes a new Task from the committed offsets.
//   - A Disk has only committed rows, together with the changelog offsets that they stand for.
//   - An operator's time never passes a record that an upstream task has yet to write; see marks.go.
//   - State gets its records in an order that no task's speed changes; see package order, and queues.go.
//
// The manual's page streams-formats.md has the formats of the internal topics.
package machine

import "github.com/ottla-kafka/ottla/txn/stream/internal/order"

// never is a time after all others. It leaves room for additions.
const never = order.Never

// MaxTime is the latest time that an index can hold. It is far beyond the year 9999.
const MaxTime = 1<<56 - 1
