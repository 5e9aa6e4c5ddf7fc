package distance

import (
	"errors"
	"flag"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/producer"
)

var (
	full   = flag.Bool("full", false, "measure at full size, and print the tables")
	rounds = flag.Int("rounds", 1, "how often each figure is measured")
)

// bulk is the number of records in 50 MB.
const bulk = 50_000

// row is one kind of work, as each client does it.
type row struct {
	name, title  string
	brokers      int
	partitions   int
	n            int
	before       work // not measured
	ours, theirs work
}

var rows = []row{
	{"first-write", "first record written", 3, 12, 1, nil, ourSubmit, theirSubmit},
	{"submit-12", "`Submit` 50 MB to 12 partitions", 3, 12, bulk, nil, ourSubmit, theirSubmit},
	{"submit-12-one-broker", "the same, with one broker", 1, 12, bulk, nil, ourSubmit, theirSubmit},
	{"submit-1", "`Submit` 50 MB to one partition", 3, 1, bulk, nil, ourSubmit, theirSubmit},
	{"object-storage", "`Submit` 100 MB to a broker on object storage", 1, 12, 2 * bulk, nil,
		onObjectStorage(ourSubmit), onObjectStorage(theirSubmit)},
	{"object-storage-options", "the same, with `ObjectStorage`", 1, 12, 2 * bulk, nil,
		onObjectStorage(ourSubmit, producer.ObjectStorage()), onObjectStorage(theirSubmit, producer.ObjectStorage())},
	{"send", "`Send` from 100 goroutines", 3, 12, 5000, nil, ourSend, theirSend},
	{"first-read", "first record read in a group", 3, 12, 1, fillEachPartition, ourLoop, theirLoop},
	{"records-12", "`Records` 50 MB from 12 partitions", 3, 12, bulk, ourSubmit, ourLoop, theirLoop},
	{"records-1", "`Records` 50 MB from one partition", 3, 1, bulk, ourSubmit, ourLoop, theirLoop},
	{"run-1", "`Run` 50 MB from one partition", 3, 1, bulk, ourSubmit, ourRun, theirLoop},
	{"pipe", "`Pipe` 200 MB, 12 partitions", 3, 12, 4 * bulk, ourSubmit, ourPipe, theirPipe},
	{"transactions", "50 transactions of one record", 3, 12, 50, nil, ourTransactions, theirTransactions},
	{"lag", "lag of 100 groups", 3, 12, 100, commitGroups, ourLag, theirLag},
}

func fillEachPartition(w *world, _ int) error { return ourSubmit(w, 100) }

// warmCoordinators makes the brokers create and load their internal topics. A client that meets them cold backs off for
// a random time.
func warmCoordinators(w *world, _ int) error {
	other := *w
	other.in = w.out // for the names of the group and the transaction
	other.closers = nil
	defer other.close()
	return errors.Join(commitGroups(&other, 1), theirTransactions(&other, 1))
}

// size returns n for this run.
func (r row) size() int {
	if *full {
		return r.n
	}
	return max(r.n/50, 1)
}

// compare measures both clients in turns. It returns their medians and the ratio, as the cell of a table.
func (r row) compare(measure func(work) time.Duration) string {
	var ours, theirs []time.Duration
	for range max(*rounds, 1) {
		ours = append(ours, measure(r.ours))
		theirs = append(theirs, measure(r.theirs))
	}
	a, b := median(ours), median(theirs)
	return fmt.Sprintf("%d / %d = %.2f", a.Milliseconds(), b.Milliseconds(), float64(a)/float64(b))
}

func median(list []time.Duration) time.Duration {
	slices.Sort(list)
	return list[len(list)/2]
}

// printTable prints a Markdown table, without the lines that have only a title.
func printTable(caption string, head []string, lines [][]string) {
	if !*full {
		return
	}
	fmt.Printf("\n%s\n\n| %s |\n|%s\n", caption, strings.Join(head, " | "), strings.Repeat("---|", len(head)))
	for _, line := range lines {
		if strings.Join(line[1:], "") != "" {
			fmt.Printf("| %s |\n", strings.Join(line, " | "))
		}
	}
	fmt.Println()
}

// fromCallers calls send n times, from 100 goroutines.
func fromCallers(n int, send func(i int) error) error {
	const callers = 100
	each := n / callers
	errs := make([]error, callers)
	var wg sync.WaitGroup
	for g := range callers {
		wg.Go(func() {
			for i := 0; i < each && errs[g] == nil; i++ {
				time.Sleep(time.Duration(g*37+i*11) % 23 * time.Millisecond / 4) // requests do not arrive in step
				errs[g] = send(g*each + i)
			}
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}

// results counts the results of records that were submitted.
type results struct {
	mu     sync.Mutex
	acked  int
	failed int
	last   error
}

func (r *results) add(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err != nil {
		r.failed, r.last = r.failed+1, err
		return
	}
	r.acked++
}

// check returns an error unless n records were acknowledged.
func (r *results) check(n int) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.acked == n {
		return nil
	}
	return fmt.Errorf("%d of %d records were acknowledged, and %d failed; the last error: %v", r.acked, n, r.failed, r.last)
}
