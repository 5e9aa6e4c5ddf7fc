// Package deploys explores consumers whose program changes, against the built-in broker, in virtual time. All code is
// in test files.
//
//	go test -tags explore                                   a sample; run these in this directory
//	OTTLA_EFFORT=10000 go test -tags explore -timeout 1h    all findings, grouped
//	OTTLA_EFFORT=seed=17 go test -tags explore -v           one seed, with its program and its trace
//	go test -tags explore -cpu 4                            on four threads, which finds races; the default is one
//
// A seed draws a service with up to three pods, and two or three releases of it. Each release has its own topics,
// pattern, retry topic and way to read. It pairs that way with options, with a method that its handlers call, and with
// one that another goroutine calls. Between two releases a consumer may seek, and a topic may be replaced or grow.
// In half of the services one key is down until the end, and each release turns SetAside on or off.
//
// # Invariants
//
//   - Each pair works, or is refused with an error that says why.
//   - A handler gets only records of its consumer's topics. The exception is a retry whose topic no member reads.
//   - No commit passes an unfinished record. In the end each record is done, and the lag is zero.
//   - A list of SetAside calls no unfinished record finished, and a key that waits keeps its order.
//   - A deploy cancels no Seek, and a job with UntilEnd returns nil only when its records are done.
//   - Latest reads no record from before the group, unless the log warns. It skips none of a new topic or partition.
//   - No retry comes before the time that its handler has asked for.
//
// On several threads, a failure of package known is no finding within its bound. The flag -v prints it.
//
// The brokers have no faults here. Package sdk has those.
package deploys
