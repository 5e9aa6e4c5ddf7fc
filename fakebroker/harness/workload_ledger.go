package harness

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/wire/record"
)

// ledger has the records of a workload, and what the client has said about them. A record's number is its index.
type ledger struct {
	mu        sync.Mutex
	all       []entry
	done      int       // records with a result
	changed   time.Time // when a record was last offered, or done for the first time
	restarted int
	lastEnd   error
}

// entry is one record of a workload.
type entry struct {
	times int   // calls of done
	rank  int   // records that were done before it
	err   error // of the first call
}

func recordID(number int) string { return fmt.Sprintf("record-%04d", number) }

var idPattern = regexp.MustCompile(`record-(\d{4})`)

// numberIn returns the number of the first id in a text, or -1.
func numberIn(text string) int {
	match := idPattern.FindStringSubmatch(text)
	if match == nil {
		return -1
	}
	number, _ := strconv.Atoi(match[1])
	return number
}

// stored is a record of the workload in a partition.
type stored struct {
	number int
	key    string
}

// storedOf returns the records that carry one of the first n ids.
func storedOf(records []record.Record, n int) (all []stored) {
	for _, r := range records {
		text := fmt.Sprintf("%s %s", r.Value, r.Key)
		for _, value := range r.Headers.All() {
			text += " " + string(value)
		}
		if number := numberIn(text); number >= 0 && number < n {
			all = append(all, stored{number, string(r.Key)})
		}
	}
	return all
}

// offer adds a record, and passes its id to f.
func (l *ledger) offer(f func(id string)) {
	l.mu.Lock()
	id := recordID(len(l.all))
	l.all = append(l.all, entry{})
	l.changed = time.Now()
	l.mu.Unlock()
	f(id)
}

// finish notes a result. It ignores ids that are not of the workload.
func (l *ledger) finish(id string, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	number := numberIn(id)
	if number < 0 || number >= len(l.all) {
		return
	}
	e := &l.all[number]
	if e.times == 0 {
		*e = entry{rank: l.done, err: err}
		l.done++
		l.changed = time.Now()
	}
	e.times++
}

// failTaken fails the open records of a producer that has ended, except for the last ones, which it has not taken.
func (l *ledger) failTaken(untaken int, err error) {
	all := l.entries()
	for number, e := range all[:max(0, len(all)-untaken)] {
		if e.times == 0 {
			l.finish(recordID(number), err)
		}
	}
}

func (l *ledger) entries() []entry {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.all)
}

func (l *ledger) open() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.all) - l.done
}

func (l *ledger) idle() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return time.Since(l.changed)
}

// lastError returns the error of the newest record.
func lastError(all []entry) error {
	if len(all) == 0 {
		return nil
	}
	return all[len(all)-1].err
}

func (l *ledger) noteRestart(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.restarted++
	l.lastEnd = err
}

// restarts describes the restarts of the client; nil if there was none.
func (l *ledger) restarts() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.restarted == 0 {
		return nil
	}
	return fmt.Errorf("  restarts of the client: %d, the last one after: %v", l.restarted, l.lastEnd)
}
