// Package run drives the tasks of package machine on a cluster.
//
// Each worker is one goroutine, with a member of the group, a transactional session and a consumer of the inputs. The
// group assigns only the partitions of the tasks topic, and its generation fences the transactions. The restorer is one
// goroutine of a Run. It owns all copies of state that no worker has. Other goroutines of a Run watch the topics and the
// other instances, and sweep the disk.
//
// Invariants:
//
//   - A task starts from committed offsets, fetched after its assignment, and from the changelogs up to the high
//     watermarks that were fetched after those. The last stable offset would not do: committed state can lie above the
//     open transaction of a dead worker.
//   - A transaction commits only with the offset of each changed task in the tasks topic, in a generation since which
//     the task was not lost.
//   - State is committed after its transaction. If the outcome is unknown, it is rolled back and restored.
package run
