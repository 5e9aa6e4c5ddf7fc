// Package replay changes a few lines of Go's standard library, so that a test inside testing/synctest repeats from a seed. `ottla test`
// hands the changed files to `go test -overlay`; the installed Go stays as it is.
//
// testing/synctest already gives a test its own time. What remains to chance is decided by a random number of the seed:
//
//	runtime/proc.go      which goroutine runs next
//	runtime/chan.go      whether a goroutine goes on at a channel, mutex or go statement, or lets others go first, and for how long
//	runtime/select.go    which case of a select
//	runtime/time.go      which of several timers with the same time
//	runtime/rand.go      the order of maps, math/rand, maphash
//	crypto/...           crypto/rand, and so UUIDs
//
// And some things are made independent of real time and of memory addresses: how long a goroutine may run, when a mutex or the garbage
// collector times out, in which order a select starts its timers, and the order of maps with pointers or channels in their keys.
// Addresses change with every environment variable, so a seed of one shell would otherwise do something else in the next.
//
// Two weaknesses are known. The collector comes after 256 MB, and the order of goroutines after it can differ. And a pointer in a key still
// counts by its address if it leads to a global variable, on 32-bit processors, and after about 100,000 others.
//
// All this needs GOMAXPROCS=1, GOGC=off and GODEBUG=gcstoptheworld=2, and does nothing without the environment variable OTTLA_SEED. Package
// seeds, below this directory, takes care of that.
//
// # Mutexes
//
// In plain Go, virtual time stops while a goroutine waits for a mutex. sarama and franz-go hold one while they wait for
// a broker. The edits of mutexes.go let time pass if the holder is in the waiter's bubble. If it is outside or in
// another bubble, time stands still, as in plain Go. A lock belongs to the bubble that took it, even if a goroutine
// outside is to release it. These edits work without a seed, and PatchMutexes returns them alone.
//
// With seeds, OTTLA_MUTEX_WAIT is a real time for which a bubble first waits for such an unlock from outside. One that
// comes after the bubble has gone on ends the test.
//
// # For maintainers
//
// The directories _std and _mutex hold the files that are added to the standard library. edits.go and mutexes.go have
// the calls into them. Each edit must find its text exactly once, otherwise Patch refuses that version of Go.
// For a new version of Go:
//
//	go test ./fakebroker/internal/replay                         do the edits still fit?
//	OTTLA_EFFORT=20 go test ./fakebroker/internal/replay/seeds   does a seed still repeat? (a minute or two)
//
// To find out why a seed does not repeat, have replayYield, execute and mallocgc note what they do, and compare two runs: the first
// difference is the cause.
package replay
