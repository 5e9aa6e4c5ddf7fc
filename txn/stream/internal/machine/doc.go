// Package machine decides what the tasks of a stream application do. It has no goroutine and reads no clock: package run
// is its driver. Times are milliseconds since 1970, and never is a time after all others. A record has an event time,
// which is its timestamp unless the application sets EventTime. "The clock" is the wall clock.
//
// # The graph
//
// A [Node] is an operator. A feed ([Feed]) is a topic that the application reads: an input topic, or a repartition
// topic, which one node writes and reads again. A [Plan] cuts the graph into stages at those, and works out what each
// feed leads to, such as timers or a join (plan.go). A [Layout] adds the partition counts of a cluster (layout.go).
//
// A [Task] is one partition of all stages (task.go). For each stage it has a [StageTask], which holds that stage's
// operators (stage_task.go). Its [Env] is the open transaction, to which it writes.
//
// # Words
//
//	input      one partition of a feed, as one task reads it ([Input])
//	writer     a task that writes to a repartition topic. An input topic counts as having one writer
//	fetched    the records of an input that the driver has delivered, in the order of their offsets
//	front      the first record of fetched
//	queues     where records wait to be sorted by time, with one queue for each writer; see package order
//	draining   the queues get no more until they are empty, because a record that cannot be sorted is next or in them
//	group      the inputs of a stage task whose records are sorted together
//	head       the record of an input that is chosen to be processed next
//	item       what a stage task processes at a time: a head, or a row that is due, such as a timer
//	effect     a record that was written, or a row that was changed. An item that fails before any is clean
//	entered    the clock at which a record of an input topic could first be read. Its results keep that time
//	caught up  an input is caught up at a time of the clock if all that has entered before is processed
//	wanted     the time at which something needs an input to be caught up
//	turn       the header that a record needs to be sorted behind a repartition: its writer, entered, floor and origin
//	floor      an event time below which a record's writer held back no result. It raises the limit without a mark
//	origin     what has fixed a record's order so far. Records with the same writer, key and origin never swap
//	mark       a record in which a writer says when it was caught up, and promises that no earlier event time follows
//	settled    what a writer's marks promise of all its unprocessed records. A mark settles when those before it have gone
//	limit      the event time below which all writers' records of an input are processed. No operator's time passes it
//	goal       an event time that the limit is to reach. A writer counts as there once it is caught up after it was set
//	hold       an event time that no operator's time may pass, because an earlier operator has rows due from then on
//	note       an entry in the metadata of a task's offset, which tells the next start what this commit depends on
//
// # The way of a record
//
//  1. Fetch (input.go). The driver calls [Input.Add] with records, and [Input.Confirm] with high watermarks. An input
//     topic is caught up at the time of a watermark once all below it is processed.
//  2. Queue (queues.go). [StageTask.Step] moves the front to the queues, and consumes the marks before it (marks.go). A
//     record that needs no sorting bypasses the queues.
//  3. Choose (group.go). A group takes its earliest record, once no queue can get an earlier one: each writer has
//     promised a later time, or was caught up after the record's wait. That wait is Grace, and at least 200 ms behind a
//     repartition. A record that comes later still is processed, and counted (disorder.go).
//  4. Process (stage_task.go). A [Reader] decodes the head, and passes it through the operators. They change rows of a
//     [Table], and write results. A [Shuffle] writes to a repartition topic (shuffle.go), with a turn in each record
//     (turn.go), and with marks that promise the lowest time of a block of records (block.go).
//  5. Fire (schedule.go). An operator with windows or timers has a [Clock], its event time, which follows its records up
//     to the limit and the hold. With Grace it also waits for the queued records of windows and joins (windows.go). A
//     [Schedule] fires the rows that are due by it, before the next record. Timers, old rows and idle windows also fire
//     once the inputs are caught up at their time. If the timers before a record do not fit into the transaction, the
//     record is postponed (postponement.go).
//  6. Wait (needs.go). [Task.Plan] collects what is wanted. The driver then requests watermarks, and the task's marks
//     request marks from the other tasks. An idle application therefore writes nothing.
//  7. Commit (task.go). The driver commits the results, the changed rows and [Task.Offsets], and calls
//     [Task.Committed]. An input's offset is that of its first unprocessed record, and its metadata lists the later
//     ones that are processed. Offsets that have not moved are committed again now and then, so that they do not expire.
//     The offset of the tasks topic has the operators' times (metadata.go) and the notes.
//  8. Abort (rollback.go). The driver rolls the [State] back, and makes a new Task from the committed offsets. Its inputs
//     inherit the fetched records of the old ones, and what the transaction has processed is put back into the queues
//     or fetched. Those records are "kept" up to a limit. Beyond it, or if the queues were draining with no copy kept,
//     they are fetched again.
//
// The scripts in testdata show these steps, one case each. Begin with abort.txt, join_backlog.txt and marks.txt.
//
// # State
//
// A [Store] describes a changelog, a [Table] is one task's partition of it, and a [State] is all tables of a task. A row
// has a key, a value and a time. Its key may end with a suffix, such as the start of a window, by which an operator
// scans the rows of one record key (table.go). Rows are in a map, or in a B+ tree if they are scanned (tree.go). Changes
// are made in place, with an undo log. With a [Disk], memory has only the rows that the transaction has touched
// (rows.go). A second set of rows, the index, orders them by the time at which they are due; each of its sections serves
// one Schedule (index.go). An extent says how much of its changelog a table has (state.go). It also says whether the
// table has Expire: that adds an index, so a table on a Disk with the other setting is restored anew. A [Copy] is a table
// on a Disk that no State uses (disk.go). expiry.go deletes old rows, and query.go reads committed ones for Table.Get.
// growth.go notices a row that keeps growing.
//
// # Failures
//
// [StageTask.Fail] fails the current item, and the Env decides its [Fate] (failure.go). Unless the item is clean, the
// transaction is aborted. [Poison] outlasts that: when the item is delivered again, it is retried, or diverted to the
// dead-letter topic. If the brokers refuse a result, the driver repeats the work in ever smaller transactions, and
// [Task.Blame] fails the one item that is left (refusal.go). skip.go lets an operator skip a record that ends Run.
//
// # Special cases
//
//	future.go          a record from a fast clock must not close the windows of the others
//	chain.go           a window waits for the open windows before it
//	tombstone.go       with EventTime, a tombstone has no event time ("undated"), so it moves none
//	first_load.go      the other inputs wait until a table with LoadFirst has been caught up once
//	notes.go           lost offsets, lost rows, and stores that a version of the program lacks ("gone")
//	lost_offsets.go    the group has expired, and the state is left
//	wide_inputs.go     with AllowGrowth, a task has several partitions of an input that feeds state
//	contents.go        a new version changes what passes a repartition
//	keys.go            which topic decides where the key of a store's row goes, to check partitioners
//	starts.go          which inputs are new, and so begin at StartAt
//	mixed_versions.go  tasks of other versions share the group
//	takeover.go        the offsets are those of Kafka Streams
//
// # Invariants
//
//   - A Task changes only its State and what it writes to its Env. Both belong to one transaction.
//   - A Disk has only committed rows, together with the changelog offsets that they stand for.
//   - An operator's time never passes a record that an upstream task has yet to write.
//   - The time of a window never passes a queued record that came within Grace.
//   - State gets its records in an order that no task's speed changes, unless they come later than their wait.
//   - The changes of one row pass a repartition in their order, however late their causes came.
//
// txn/stream/FORMATS.md has the stored formats.
package machine

import "github.com/ottla-kafka/ottla/txn/stream/internal/order"

// never is a time after all others. It leaves room for additions.
const never = order.Never

// MaxTime is the latest time that an index can hold. It is far beyond the year 9999.
const MaxTime = 1<<56 - 1
