//go:build explore

package sdk

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/sim/known"
	"github.com/ottla-kafka/ottla/producer"
)

// program is everything that a seed draws. The zero value of each field is the simplest choice, and shrinking moves
// towards it.
type program struct {
	Setup   setup
	Steps   []step
	mistake string // planted by TestMistakesAreFound

	listed []known.Failure // the known failures of its seed
	order  int             // under "ottla test", another value gives another order of goroutines
}

// setup holds the options of the cluster and of all clients.
type setup struct {
	Brokers    int    // 0 is one
	Replicated bool   // every broker has a replica of every partition
	Partitions int    // of the input topic; 0 is one
	Profile    string // the release or service that the brokers imitate
	Secure     bool   // clients log in, and ACLs apply
	OldTxns    bool   // transaction.version 1

	Group     string // one of groupKinds
	TwoGroups bool   // each process has a group of its own
	Static    bool
	Pattern   bool
	UntilEnd  bool
	From      string // "" is Earliest
	Adopt     bool   // ReplacedAdopt
	Committed bool   // ReadCommitted
	Table     bool   // a third client keeps a table of the input, and the program calls CaughtUp
	Quiet     bool   // the program ends with a time without records, longer than offsets are kept
	Rack      int    // the broker in whose rack the clients are

	Small          bool // fetches and batches of a few KiB
	Budget         int  // MemoryBudget in KiB
	Buffer         int  // of Run, and MaxUnacknowledged
	Concurrency    int  // of Run
	DeadLetter     bool
	NoClusterCheck bool // as with brokers before 4.4, which do not check that the client dialed the right one

	RetryTopic  bool // Run and RunBatches have one
	Batch       int  // BatchRecords; 0 is one
	Named       bool // handlers of batches return BatchErrors
	PipeLetters bool // DeadLetter is for pipelines, too

	Stages      string        // of retries: "" is a short delay twice, "rising" a short and a long, "slow" a long
	BatchWait   time.Duration // 0 is a short one
	NoLimit     bool          // Run has DeadLettersPerMinute(0)
	Typed       bool          // the ways to read that have a typed form use it
	Serde       bool          // their decoder uses a schema registry
	Intercept   bool          // an interceptor changes each value
	Reuse       bool          // ReuseMemory
	Manual      bool          // ManualCommit
	WidePattern bool          // the pattern matches the dead-letter topic, too
	SeedList    bool          // the bootstrap servers are one string with commas
	Headers     bool          // the input has headers
	Keyless     bool          // some records of the input have no key
	Prices      bool          // a third client keeps a table of a compacted topic

	Bulk       bool           // a step may write manyRecords records to the input
	Patient    bool           // plain producers have the default timeouts
	Codec      producer.Codec // of all producers
	Compacted  bool           // the output takes only records with a key
	MaxMessage int            // max.message.bytes of the output
}

// groupKinds are the ways to get partitions: all of them, by hand, by hand with offsets in a group, or as a member.
var groupKinds = []string{"", "assign", "stored", "classic", "cooperative", "consumer", "share"}

func (s setup) brokers() int      { return max(1, s.Brokers) }
func (s setup) several() bool     { return s.brokers() > 1 }
func (s setup) secure() bool      { return s.Secure }
func (s setup) namesTopics() bool { return s.joins() && !s.Pattern }
func (s setup) assigns() bool     { return s.Group == "assign" || s.Group == "stored" }
func (s setup) shares() bool      { return s.Group == "share" }
func (s setup) hasGroup() bool    { return s.Group != "" && s.Group != "assign" }
func (s setup) joins() bool       { return s.hasGroup() && !s.assigns() }
func (s setup) commits() bool     { return s.hasGroup() && !s.shares() }
func (s setup) retries() bool     { return s.RetryTopic && s.commits() }
func (s setup) pipeLetters() bool { return s.PipeLetters && s.DeadLetter }
func (s setup) positions() bool   { return !s.shares() }

// step is one action of the program, or one event in the life of the cluster. The table actions says which fields each
// one uses.
type step struct {
	After  time.Duration // since the step before
	Do     string
	How    string
	Who    int  // the process, 0 or 1
	Output bool // the step is about the output topic, not the input
	All    bool // the step is about all partitions, not Part
	Part   int
	Broker int
	N      int
	For    time.Duration // how long a disturbance lasts, a handler takes, or its Retry-After is

	Sends              bool // handlers send a record for each one that they get
	Old, Large, Poison bool // of written records

	Habit  string // of a handler: it may "sort" or "clear" its batch, or stop as those of "sarama" do
	Commit string // the method that a handler calls after each record; "late" leaves CommitRecords to a worker
	OneKey bool   // only the handlers of one key hang

	Size    int    // of each record of a stream; of written records, except in partition 0
	Callers int    // concurrent goroutines
	Invalid string // some records lack their "key", or have a wrong "time" or "size"
	Every   int    // one of so many records is invalid, or a poison pill; 0 is one of all

	Rate  int           // of a link, in bytes per second; 0 is no limit
	Delay time.Duration // of a link, in each direction
}

func (s step) runs() bool { return s.How == "Run" || s.How == "RunBatches" }

func (s step) pools() bool { return slices.Contains(poolWays, s.How) }

func (p program) has(action string) bool {
	return slices.ContainsFunc(p.Steps, func(s step) bool { return s.Do == action })
}

// reads reports whether a step reads in one of the ways.
func (p program) reads(ways ...string) bool {
	return slices.ContainsFunc(p.Steps, func(s step) bool { return s.Do == "read" && slices.Contains(ways, s.How) })
}

// String returns the program as a Go expression that run takes.
func (p program) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "program{Setup: setup%s, Steps: []step{\n", literal(p.Setup))
	for _, s := range p.Steps {
		fmt.Fprintf(&b, "\t%s,\n", literal(s))
	}
	return b.String() + "}}"
}

// literal prints the fields of a struct that are not zero.
func literal(of any) string {
	var fields []string
	for field, v := range reflect.ValueOf(of).Fields() {
		if v.IsZero() {
			continue
		}
		text := fmt.Sprintf("%#v", v)
		if d, ok := v.Interface().(time.Duration); ok && d%time.Second == 0 {
			text = fmt.Sprintf("%d * time.Second", d/time.Second)
		} else if ok {
			text = fmt.Sprintf("%d * time.Millisecond", d/time.Millisecond)
		}
		fields = append(fields, field.Name+": "+text)
	}
	return "{" + strings.Join(fields, ", ") + "}"
}

// contains reports whether p has the options of small, numbers at least as high, and its kinds of steps in the same
// order.
func (p program) contains(small program) bool {
	mine := reflect.ValueOf(p.Setup)
	for field, v := range reflect.ValueOf(small.Setup).Fields() {
		own := mine.FieldByIndex(field.Index)
		if !v.IsZero() && (own.IsZero() || v.Kind() == reflect.String && !own.Equal(v) || v.CanInt() && own.Int() < v.Int()) {
			return false
		}
	}
	rest := small.Steps
	for _, s := range p.Steps {
		if len(rest) > 0 && s.Do == rest[0].Do && s.Output == rest[0].Output && strings.HasPrefix(s.How, rest[0].How) {
			rest = rest[1:]
		}
	}
	return len(rest) == 0
}
