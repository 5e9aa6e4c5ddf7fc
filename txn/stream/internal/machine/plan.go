package machine

import (
	"errors"
	"fmt"
	"slices"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/wire"
)

// Role says what a Node does with topics.
type Role uint8

// The roles.
const (
	Operator    Role = iota
	Source           // reads Topic
	Sink             // writes Topic
	Repartition      // writes Topic, and reads it in the next stage
	Rekey            // a Repartition if an operator that needs the key follows, otherwise an Operator
)

// Node is a step of an application.
type Node struct {
	ID      int // the index among the nodes of the application. Parents have lower ones
	Role    Role
	Label   string // such as "Count counts"
	Parents []*Node

	Topic     string
	KeyFormat string // of Topic; see format.Format.ID
	Formats   string // of Topic, for people
	Keys      Keys   // of Topic
	Shape     string // of the keys and values of Topic; see format.Format.Shape
	// Outlines are those of Topic, if it is a repartition topic.
	Outlines Outlines
	// Problem is a mistake that matters only if Topic is used.
	Problem error
	// Reframed says whether the bytes of keys and values may differ in their framing from those that an input had.
	Reframed struct{ Key, Value bool }
	// Read returns the reader of one partition of Topic.
	Read func(*StageTask) Reader

	Stores []*Store
	Keyed  bool  // it needs all records of a key in one task
	Timed  bool  // it has a Clock
	Lookup *Node // the parent whose rows it looks up
	Nulls  Nulls
	Dated  bool // it is a Source with EventTime

	Window    *Window // nil unless it has windows
	SetsTimes bool    // it may give its results later times
	HasTimers bool
	IsJoined  bool // it is the table of a Join
	Versioned bool // it is a table with a history

	LoadsFirst bool // it is a table for which the other inputs of its stage wait at first
	// AnyOrder means that its state and the values of its results do not depend on the order of its records.
	AnyOrder bool
}

// Plan is the graph of an application, cut into stages.
type Plan struct {
	Options
	App        string
	DeadLetter string
	Stages     []*Stage
	Stores     []*Store
	Inputs     []*Feed  // of all stages
	Sources    []string // topics of the Inputs that are no repartition topics
	Outputs    []string // topics of sinks, and DeadLetter

	outlineForms outlineForms

	nodes    []*Node
	children [][]*Node // by Node.ID, as are the next two
	reads    []*Feed   // nil for a node that reads no topic
	feeds    [][]*Feed // the inputs of its stage from which the results of a node come
}

// Options are the options of an application that its tasks and topics follow.
type Options struct {
	MaxAhead      int64 // how far ahead of the clock a record may move time
	Grace         int64 // how late a record may come
	CommitEvery   int64
	RecoverPanics bool
	Tasks         int32                     // at the first start; zero follows the inputs
	AllowGrowth   bool                      // see wide_inputs.go
	ArrivalOrder  bool                      // no repartition topic is sorted
	HeldBudget    int                       // bytes of a partition's queues; zero is the default
	Replicas      int                       // of internal topics; zero follows the inputs
	Configs       map[string]string         // of internal topics; an empty value leaves a config out
	Starts        map[string]consumer.Where // of inputs without offsets, by topic
	Globals       []Global
}

// Global is a topic that each process reads whole, beside the tasks.
type Global struct{ Topic, Formats string }

// Stage is the nodes between repartition topics.
type Stage struct {
	Inputs []*Feed
	// Ordered means that several inputs lead to state. Tasks of earlier releases then wait for marks.
	Ordered    bool
	needsOrder bool // and its results depend on the order in which they take turns
}

// Feed is a topic that a stage reads.
type Feed struct {
	Topic   string
	Writer  *Node // nil unless it is a repartition topic
	readers []*Node
	stage   *Stage
	joined  []*Feed // the feeds that need the same partitioning, this one included
	marked  bool    // clocks or other inputs wait for its marks
	sorted  bool    // it leads to state that depends on the order of its records
	timed   bool    // it leads to a Clock in its own stage
	table   bool    // it leads to rows that other records look up
	loop    bool    // its records may come from this stage, so waiting for them could last for ever

	versioned  bool // all those rows have a history
	joinRows   bool // a Join looks them up
	fillsJoin  bool // it is no repartition topic, and the rows of a Join come from it, in any stage
	dated      bool // a reader has EventTime
	dropsNulls bool // it has EventTime, and all operators skip its tombstones

	holdsClocks bool  // it leads to a window or a join in its own stage, so clocks wait for its queued records
	onlyWindows bool  // of the state that depends on the order of its records, only windows get them
	spread      int64 // see spreadOf

	// These are about the state in the stage of an input topic. They are false for a repartition topic.
	feedsState  bool
	Keyed       bool // the state needs all records of a key in one task
	ordersState bool // its results depend on the order of the records

	contents []int64 // the numbers of its typeNote

	keepsOrder  bool // without Grace, no record overtakes another of its partition; see findOrigins
	mixesInputs bool // it gets the changes of rows that several inputs change, an input topic among them
	converges   bool // its order changes only the results on the way, and no final row; see keepsDisorder
}

// NewPlan checks a graph and cuts it into stages. The error lists all mistakes.
func NewPlan(app, deadLetter string, nodes []*Node) (*Plan, error) {
	n := len(nodes)
	p := &Plan{App: app, DeadLetter: deadLetter, nodes: nodes, children: make([][]*Node, n), reads: make([]*Feed, n),
		feeds: make([][]*Feed, n)}
	for _, node := range nodes {
		for _, parent := range node.Parents {
			p.children[parent.ID] = append(p.children[parent.ID], node)
		}
		p.Stores = append(p.Stores, node.Stores...)
		if node.Role == Sink {
			p.Outputs = appendNew(p.Outputs, node.Topic)
		}
	}
	if deadLetter != "" {
		p.Outputs = appendNew(p.Outputs, deadLetter)
	}
	p.findFeeds()
	p.findStages()
	p.findOrder()
	p.findState()
	p.findOrigins()
	p.findWindows()
	p.findUnusedNulls()
	p.findContents()
	p.FindOutlineNotes(nil)
	return p, p.check()
}

// TasksTopic returns the topic whose partitions the group assigns.
func (p *Plan) TasksTopic() string { return p.App + "-tasks" }

// ResetCommand returns the command that resets the application, in quotes, for errors.
func (p *Plan) ResetCommand() string { return "'ottla streams reset " + p.App + "'" }

func appendNew[T comparable](list []T, more ...T) []T {
	for _, v := range more {
		if !slices.Contains(list, v) {
			list = append(list, v)
		}
	}
	return list
}

// follows reports whether a node that matches comes after n. The search does not pass nodes for which stop is true.
func (p *Plan) follows(n *Node, match, stop func(*Node) bool) bool {
	seen := make([]bool, len(p.nodes))
	for next := slices.Clone(p.children[n.ID]); len(next) > 0; next = next[1:] {
		switch c := next[0]; {
		case seen[c.ID] || (stop != nil && stop(c)):
			continue
		case match(c):
			return true
		default:
			seen[c.ID], next = true, append(next, p.children[c.ID]...)
		}
	}
	return false
}

// findFeeds makes a feed of each topic that is read, and finds those of each node. A KeyBy needs a topic only if an
// operator that needs the key follows before the next repartition.
func (p *Plan) findFeeds() {
	keyed := func(n *Node) bool { return n.Keyed }
	shuffles := func(n *Node) bool { return n.Role == Repartition || n.Role == Rekey }
	for _, n := range p.nodes {
		readsTopic := n.Role == Source || n.Role == Repartition
		if !readsTopic && (n.Role != Rekey || !p.follows(n, keyed, shuffles)) {
			p.feeds[n.ID] = p.above(n)
			continue
		}
		i := slices.IndexFunc(p.Inputs, func(f *Feed) bool { return f.Topic == n.Topic && f.Writer == nil })
		if i < 0 || n.Role != Source {
			f := &Feed{Topic: n.Topic}
			f.joined = []*Feed{f}
			if n.Role == Source {
				p.Sources = append(p.Sources, n.Topic)
			} else {
				f.Writer = n
			}
			i, p.Inputs = len(p.Inputs), append(p.Inputs, f)
		}
		f := p.Inputs[i]
		f.readers = append(f.readers, n)
		p.reads[n.ID] = f
		p.feeds[n.ID] = []*Feed{f}
	}
}

// above returns the feeds from which a node gets its records.
func (p *Plan) above(n *Node) (feeds []*Feed) {
	for _, parent := range n.Parents {
		feeds = appendNew(feeds, p.feeds[parent.ID]...)
	}
	return feeds
}

// findStages puts feeds that meet at a node into one stage. Those that meet at state need the same partitioning.
func (p *Plan) findStages() {
	for _, f := range p.Inputs {
		f.stage = &Stage{}
	}
	for _, n := range p.nodes {
		feeds := p.feeds[n.ID]
		var joined []*Feed
		for _, f := range feeds {
			joined = appendNew(joined, f.joined...)
			old := f.stage
			for _, other := range p.Inputs {
				if other.stage == old {
					other.stage = feeds[0].stage
				}
			}
		}
		if n.Keyed || len(n.Stores) > 0 {
			for _, f := range joined {
				f.joined = joined
			}
		}
	}
	for _, f := range p.Inputs {
		f.stage.Inputs, p.Stages = append(f.stage.Inputs, f), appendNew(p.Stages, f.stage)
	}
}

func stateful(n *Node) bool { return n.Keyed || n.Timed }

// needsOrder reports whether the results of a node depend on the order of its records.
func needsOrder(n *Node) bool { return n.Timed || (n.Keyed && !n.AnyOrder) }

// keepsDisorder reports whether a record that misses its turn can leave a node with a wrong result for good.
func (p *Plan) keepsDisorder(n *Node) bool {
	switch feeds := p.feeds[n.ID]; {
	case len(n.Stores) == 0 || n.Stores[0].MaxAge > 0: // a Join or an expiry depends on the moment
		return needsOrder(n)
	case n.Stores[0].From != nil: // a derived table ends up fitting its parents
		return false
	case len(feeds) == 1 && feeds[0].Writer == nil: // the partition fixes the order of each key
		return n.Timed
	}
	return needsOrder(n)
}

// leadsTo reports whether n matches, or a node after it.
func (p *Plan) leadsTo(n *Node, match func(*Node) bool) bool {
	return match(n) || p.follows(n, match, nil)
}

// findOrder decides which stages order their inputs, and which repartition topics need marks.
func (p *Plan) findOrder() {
	for _, n := range p.nodes {
		if feeds := p.feeds[n.ID]; len(feeds) > 1 {
			s := feeds[0].stage
			s.Ordered = s.Ordered || p.leadsTo(n, stateful)
			s.needsOrder = s.needsOrder || p.leadsTo(n, needsOrder)
		}
		for _, f := range p.feeds[n.ID] {
			f.timed = f.timed || n.Timed
		}
		if n.Role == Source && p.follows(n, func(n *Node) bool { return n.IsJoined && !n.LoadsFirst }, nil) {
			p.reads[n.ID].fillsJoin = true
		}
		if n.Lookup != nil {
			for _, f := range p.feeds[n.Lookup.ID] {
				f.versioned = n.Lookup.Versioned && (f.versioned || !f.table)
				f.table = true
				f.joinRows = f.joinRows || n.Lookup.IsJoined
			}
		}
	}

	needsMarks := func(n *Node) bool { return n.Timed || p.feeds[n.ID][0].stage.Ordered }
	for _, f := range p.Inputs {
		f.converges = !slices.ContainsFunc(f.readers, func(n *Node) bool { return p.follows(n, p.keepsDisorder, nil) })
		if f.Writer != nil {
			f.sorted = p.follows(f.Writer, needsOrder, nil)
			f.marked = f.stage.Ordered || p.follows(f.Writer, needsMarks, nil)
			f.loop = slices.Contains(p.downstream(f.stage), p.writerOf(f))
		}
	}
}

// writerOf returns the stage that writes a repartition topic.
func (p *Plan) writerOf(f *Feed) *Stage { return p.above(f.Writer)[0].stage }

// downstream returns a stage and all that read what it writes, directly or not.
func (p *Plan) downstream(s *Stage) []*Stage {
	list := []*Stage{s}
	for i := 0; i < len(list); i++ {
		for _, f := range p.Inputs {
			if f.Writer != nil && p.writerOf(f) == list[i] {
				list = appendNew(list, f.stage)
			}
		}
	}
	return list
}

// Joined returns the sets of inputs in which a key must have the same partition.
func (p *Plan) Joined() (sets [][]*Feed) {
	for _, f := range p.Inputs {
		if len(f.joined) > 1 && f.joined[0] == f {
			sets = append(sets, f.joined)
		}
	}
	return sets
}

// mistakes collects errors, so that the user sees all of them at once.
type mistakes []error

func (m *mistakes) addf(format string, args ...any) { *m = append(*m, fmt.Errorf(format, args...)) }

// check reports the mistakes in the graph, such as two uses of one topic.
func (p *Plan) check() error {
	errs := p.checkFirstLoads()
	owners := map[string]string{}
	claim := func(topic, owner string) {
		if first, taken := owners[topic]; taken {
			errs.addf("%s and %s both use the topic %q: give one of them another name", first, owner, topic)
		} else if !wire.ValidTopicName(topic) {
			errs.addf("%s needs the topic %q, which is no valid name: use at most %d letters, digits, '.', '_' and '-'",
				owner, topic, wire.MaxTopicName)
		}
		owners[topic] = owner
	}

	claim(p.TasksTopic(), "the application")
	for _, n := range p.nodes {
		for _, s := range n.Stores {
			claim(s.Topic, n.Label)
		}
		if f := p.reads[n.ID]; f != nil && f.Writer != nil {
			claim(n.Topic, n.Label)
		}
		if n.Problem != nil && (n.Role != Rekey || p.reads[n.ID] != nil) {
			errs.addf("%s: %w", n.Label, n.Problem)
		}
	}

	for _, f := range p.Inputs {
		if f.Topic == p.DeadLetter {
			errs.addf("the dead-letter topic %q is also an input, so a failed record would come back for ever", f.Topic)
		}
	}

	for _, topic := range appendNew(slices.Clone(p.Outputs), p.Sources...) {
		claim(topic, "From, To or DeadLetter")
	}
	for _, set := range p.Joined() {
		for _, f := range set[1:] {
			if f.readers[0].KeyFormat != set[0].readers[0].KeyFormat {
				errs.addf("the topics %q and %q meet at an operator with state, but their keys have different formats, and so "+
					"different partitions: call Repartition on the stream whose keys have a Codec of their own", set[0].Topic, f.Topic)
			}
		}
	}

	if len(p.Inputs) == 0 {
		errs.addf("the application reads no topic: call From")
	}
	if size := p.metadataSize(); size > maxMetadata {
		errs.addf("the names of the %d stores need up to %d bytes beside an offset, and brokers allow %d: "+
			"use shorter names, or split the application", len(p.Stores), size, maxMetadata)
	}
	return errors.Join(errs...)
}

// String lists the stages with their topics and formats. It leaves out operators without state.
func (p *Plan) String() string {
	b := fmt.Appendf(nil, "application %s\n", p.App)
	for i, s := range p.Stages {
		b = fmt.Appendf(b, "stage %d\n", i+1)
		for _, f := range s.Inputs {
			for _, n := range f.readers {
				b = fmt.Appendf(b, "  reads  %s (%s)\n", f.Topic, n.Formats)
			}
		}
		for _, n := range p.nodes {
			if n.Role == Source || p.above(n)[0].stage != s {
				continue
			}
			for _, store := range n.Stores {
				b = fmt.Appendf(b, "  keeps  %s (%s) as %s\n", store.Topic, store.Formats, store.Kind)
			}
			if n.Role == Sink || p.reads[n.ID] != nil {
				b = fmt.Appendf(b, "  writes %s (%s)\n", n.Topic, n.Formats)
			}
		}
	}

	for _, g := range p.Globals {
		b = fmt.Appendf(b, "global table %s (%s)\n", g.Topic, g.Formats)
	}
	if p.DeadLetter != "" {
		b = fmt.Appendf(b, "dead letters %s\n", p.DeadLetter)
	}
	return string(b)
}
