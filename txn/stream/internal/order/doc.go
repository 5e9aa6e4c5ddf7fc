// Package order decides which record a stage of a stream application takes next. It knows no operator, store or
// consumer, and reads no clock. Times are milliseconds since 1970.
//
// A [Partition] has a queue for each writer: one for each task if it is a repartition topic, and otherwise one. A
// [Merge] takes the earliest record of all queues, once no queue can still get an earlier one. A queue cannot if
//
//   - its writer has promised that all its later records have later times, or
//   - its writer has been caught up since the record's wait has ended, or
//   - it holds its share of the memory, so that nothing more can be known.
//
// # An example
//
// Two tasks write to one partition, and each record waits for 2. Their clocks show the same as the event times.
//
//	offset   0    1    2    3        4        5    6        7        8
//	writer   A    B    A    A        B        B    A        B        A
//	record   10   11   40   12       mark 14  13   mark 14  mark 20  9
//
// Nothing goes before offset 6, because A may still have anything. Then both are caught up at 14, so 10 and 11 go.
// 12 waits until both are caught up after 14, and offset 7 says that only of B. Then 9 comes, later than its wait
// allows. It goes next, after 10 and 11, and [Latest] counts it if one of those has its key. With A's next mark, 12 and
// 13 go. So 12 overtakes 40, whose clock is wrong, unless they have the same key. 40 goes when no earlier record is
// left, or when it is overdue: see [OverdueAfter].
//
// # Progress
//
// Records are thus processed out of the order of their offsets. The committed offset is that of the first one that
// waits, and [Partition.Metadata] says which later ones are processed. Memory is bounded, and the topic holds the rest:
// a full queue passes over its records, and the partition is read again for them.
package order

// Never is a time after all others. It leaves room for additions.
const Never = 1 << 62
