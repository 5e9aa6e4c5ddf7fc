package dispatch

import "time"

// AwaitsFewKeys reports whether the other keys have finished their records in the buffer, and only wait for more. With
// evenly spread keys, several calls run, and most records of the buffer are unfinished.
func (p *Partition[T]) AwaitsFewKeys() bool {
	finished, all := p.Finished(), p.Work.Len()
	return !p.Work.Ready() && (finished > all/2 || (finished > 0 && p.Work.Running() == 1))
}

// fewUnfinished says when slow calls have left their records behind: at most one in so many of the buffer is unfinished.
// Evenly spread keys also drift apart, but by far less. Reading on would only let them drift further, and a stop would
// have to wait for the last one.
const fewUnfinished = 8

// FinishedTakeRoom reports whether the buffer mostly holds finished records, which only wait for some that are left
// behind. failing says that a record waits for another attempt. If most records do, that is an outage, in which further
// records would only fail too.
func (p *Partition[T]) FinishedTakeRoom(failing bool) bool {
	share := fewUnfinished
	if failing {
		share = 2
	}
	few := func(finished, all int) bool { return (all-finished)*share < all }
	finished := p.Work.Finished()
	return few(finished.Records, p.Work.Len()) || few(finished.Bytes, p.Work.Bytes())
}

const (
	slowKeyAfter = 30 * time.Second
	// refillTime is how long the other keys may run, each time the buffer is filled again. It spans one check.
	refillTime = 12 * time.Second
)

// SlowKey finds a partition that moves at the pace of a slow or hot key. The zero value is ready.
type SlowKey struct{ since, lastSeen time.Time }

// Check runs every few seconds. blocked says that the buffer is full, and that the partition AwaitsFewKeys. Check
// reports whether that has lasted long enough for a warning.
func (k *SlowKey) Check(now time.Time, blocked bool) bool {
	if !blocked {
		return false
	}
	if now.Sub(k.lastSeen) > refillTime {
		k.since = now
	}
	k.lastSeen = now
	return now.Sub(k.since) >= slowKeyAfter
}
