// Package deploys explores consumers whose program changes, against the built-in broker, in virtual time. All code is
// in test files.
//
//	go test -tags explore                                   a sample; run these in this directory
//	OTTLA_EFFORT=10000 go test -tags explore -timeout 1h    all findings, grouped
//	OTTLA_EFFORT=seed=17 go test -tags explore -v           one seed, with its program and its trace
//	go test -tags explore -cpu 4                            on four threads, which finds races; the default is one
//
// TestExplore and TestTransform draw different programs from a seed. Choose one with -run. Half of the programs of
// both use RemoveFormerMembers.
//
// # Consumers
//
// TestExplore draws a service with up to three pods, and two or three releases of it. Each release has its own topics,
// pattern, retry topic and way to read. It pairs that way with options, with a method that its handlers call, and with
// one that another goroutine calls. Between two releases a consumer may seek, and a topic may be replaced or grow.
// In half of the services one key is down until the end, and each release turns SetAside on or off.
//
// In half of the services, each release also draws a codec, batches of one to three records, and a MemoryBudget. Most
// such releases have an outage: all pods are killed, a topic gets a backlog, and the next pods are killed in the middle
// of it. That backlog has 576 KiB in each partition, in 8 to 48 batches. A consumer decompresses ahead of its reader
// only on several threads, so use -cpu 4 for that.
//
// Its invariants:
//
//   - Each pair works, or is refused with an error that says why.
//   - A handler gets only records of its consumer's topics. The exception is a retry whose topic no member reads.
//   - A record has the value that was written, until its handler returns.
//   - No commit passes an unfinished record. In the end each record is done, and the lag is zero. If a handler of Serve
//     ends the automatic commits with Consumer.Commit, its last record may stay uncommitted.
//   - A list of SetAside calls no unfinished record finished, and a key that waits keeps its order.
//   - After a record is repeated, all later records of its key are repeated too.
//   - A deploy cancels no Seek, and a job with UntilEnd returns nil only when its records are done.
//   - Latest reads no record from before the group, unless the log warns. It skips none of a new topic or partition.
//   - No retry comes before the time that its handler has asked for.
//
// On several threads, a failure of package known is no finding within its bound. The flag -v prints it.
//
// The brokers have no faults here. Package sdk has those.
//
// TestRuns gives quick handlers and batches a backlog, so that they get streaks. It checks the order of keys and the
// position in each call.
//
// # Pipelines
//
// TestTransform draws a pipeline whose pods run Session.Transform, its batched or typed form, or Pipe. It covers each
// group protocol and Assign, both transaction versions, and up to two retry topics. Handlers fail, and middleware skips,
// repeats or overrules their calls. Each trouble begins at a request of a transaction: that is lost or late, or its pod
// is killed, fenced, expelled or cancelled. A pod whose call has ended restarts, or calls again with the same consumer.
//
// It also draws output that the broker rejects, Busy, and keys that are down or slow. Each pod of each release may have
// SetAside, whose lists may have little room. Interceptors may add headers, and Run may have left its lists in the group.
//
// Its invariants, for a reader with read_committed:
//
//   - Each output, dead letter and retry record is there exactly once.
//   - The output of a record is that of one call, which has succeeded and was the last of its attempt.
//   - Output and dead letters have the order of their key, unless their record has been in a retry topic.
//   - Apart from such records, only the output of a pod with SetAside overtakes other output of its input partition.
//   - A call ends only for a fence, a missing right or the end of its ctx. Pipe also ends for rejected output, and
//     Transform for ten such rejections. In the end the lag is zero.
//
// TestMutantsAreFound shows that these checks find the bugs that package mutants plants in the SDK.
package deploys
