// Package streak lets Run call a quick handler for many records in a row, without a lock, a map or a clock for each.
//
// A streak is consecutive records of one partition that one worker processes in the order of the log. It begins only
// when all earlier records of the partition are finished. So it keeps the order of keys without looking at them.
//
// A streak can be cut at any moment. Its current record then becomes a running record of machine.Work, and the others
// become offered ones, as if there had never been a streak. So everything but the success of a quick call is left to
// machine.Work: a slow call, a failure, a revocation, a seek.
//
// Pace decides whether handlers are quick, and Work holds the records. Neither has a goroutine, lock or clock. The
// caller's lock protects everything except Streak.Item and Streak.Next, which the worker calls without it.
package streak
