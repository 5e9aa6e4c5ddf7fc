package machine

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
)

// graph builds nodes as package stream does.
type graph struct{ nodes []*Node }

func (g *graph) add(n Node, parents ...*Node) *Node {
	n.ID, n.Parents, n.Label = len(g.nodes), parents, fmt.Sprint("node ", len(g.nodes))
	g.nodes = append(g.nodes, &n)
	return &n
}

func (g *graph) from(topic string) *Node           { return g.add(Node{Role: Source, Topic: topic}) }
func (g *graph) pass(parents ...*Node) *Node       { return g.add(Node{}, parents...) }
func (g *graph) keyBy(topic string, p *Node) *Node { return g.add(Node{Role: Rekey, Topic: topic}, p) }

func (g *graph) shuffle(topic string, p *Node) *Node {
	return g.add(Node{Role: Repartition, Topic: topic}, p)
}

// state adds a node with a store. The topics of the stores are s1, s2 and so on.
func (g *graph) state(parents ...*Node) *Node {
	count := 1
	for _, n := range g.nodes {
		count += len(n.Stores)
	}
	name := fmt.Sprint("s", count)
	return g.add(Node{Keyed: true, Stores: []*Store{{Name: name, Topic: name}}}, parents...)
}

func (g *graph) window(parents ...*Node) *Node {
	n := g.state(parents...)
	n.Timed = true
	return n
}

func (g *graph) join(s, table *Node) *Node { return g.add(Node{Keyed: true, Lookup: table}, s, table) }

func (g *graph) plan(t *testing.T) *Plan {
	p, err := NewPlan("app", "", g.nodes)
	require.NoError(t, err)
	return p
}

// outline lists the stages with their inputs, and then the sets of joined inputs.
func outline(p *Plan) string {
	var parts []string
	flag := func(on bool, name string) string {
		if on {
			return ":" + name
		}
		return ""
	}
	for _, s := range p.Stages {
		var inputs []string
		for _, f := range s.Inputs {
			inputs = append(inputs, f.Topic+flag(f.marked, "marks")+flag(f.table, "table")+flag(f.loop, "loop"))
		}
		parts = append(parts, fmt.Sprint(inputs)+flag(s.Ordered, "ordered"))
	}
	for _, set := range p.Joined() {
		var topics []string
		for _, f := range set {
			topics = append(topics, f.Topic)
		}
		parts = append(parts, strings.Join(topics, "="))
	}
	return strings.Join(parts, " ")
}

func TestPlanCutsOddGraphs(t *testing.T) {
	for _, c := range []struct {
		name, want string
		build      func(g *graph)
	}{
		{"a topic that is read twice", "[a:table]", func(g *graph) { g.join(g.from("a"), g.state(g.from("a"))) }},
		{"a diamond", "[a]", func(g *graph) { a := g.from("a"); g.window(g.pass(g.pass(a), g.pass(a))) }},
		{"a diamond of repartitions", "[a] [l:marks r:marks]:ordered l=r", func(g *graph) {
			a := g.from("a")
			g.state(g.keyBy("l", a), g.keyBy("r", a))
		}},
		{"a merge without state", "[a b]", func(g *graph) { g.pass(g.from("a"), g.from("b")) }},
		{"a merge before a repartition", "[a b]:ordered [r:marks]", func(g *graph) {
			g.window(g.keyBy("r", g.pass(g.from("a"), g.from("b"))))
		}},
		{"a new key without state", "[a]", func(g *graph) { g.pass(g.keyBy("r", g.from("a"))) }},
		{"two new keys in a row", "[a] [r2]", func(g *graph) { g.state(g.keyBy("r2", g.keyBy("r1", g.from("a")))) }},
		{"two repartitions in a row", "[a] [r1:marks] [r2:marks]", func(g *graph) {
			g.window(g.shuffle("r2", g.shuffle("r1", g.from("a"))))
		}},
		{"a repartition after the last window", "[a] [r]", func(g *graph) { g.state(g.keyBy("r", g.window(g.from("a")))) }},
		{"a stage that reads its own repartition", "[a r:marks:table:loop]:ordered a=r", func(g *graph) {
			a := g.from("a")
			g.join(a, g.state(g.keyBy("r", a)))
		}},
		{"two stages that read each other", "[a rb:marks:loop]:ordered [b ra:marks:loop]:ordered a=rb b=ra", func(g *graph) {
			a, b := g.from("a"), g.from("b")
			ra, rb := g.shuffle("ra", a), g.shuffle("rb", b)
			g.state(a, rb)
			g.state(b, ra)
		}},
		{"joins that share a table", "[a b t:table]:ordered b=a=t", func(g *graph) {
			a, b, table := g.from("a"), g.from("b"), g.state(g.from("t"))
			g.join(a, table)
			g.join(b, table)
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			g := new(graph)
			c.build(g)
			got := outline(g.plan(t))
			require.Equal(t, c.want, got)
		})
	}
}

func TestLayoutChoosesPartitions(t *testing.T) {
	join := func(g *graph) { g.join(g.from("a"), g.state(g.from("t"))) }
	shuffledJoin := func(g *graph) { g.join(g.shuffle("r", g.from("a")), g.state(g.from("t"))) }
	count := func(g *graph) { g.state(g.from("a")) }
	shuffledCount := func(g *graph) { g.state(g.keyBy("r", g.from("a"))) }
	type counts = map[string]int32
	for _, c := range []struct {
		name       string
		build      func(g *graph)
		have, adds counts
		err        string
	}{
		{"a repartition fits its table", shuffledJoin, counts{"a": 6, "t": 2}, counts{"app-tasks": 6, "r": 2, "s1": 2}, ""},
		{"a repartition fits its state", shuffledCount, counts{"a": 6, "s1": 4}, counts{"app-tasks": 6, "r": 4}, ""},
		{"an input has grown before a repartition", shuffledCount, counts{"a": 6, "app-tasks": 2}, counts{"r": 2, "s1": 2}, ""},
		{"stages differ", func(g *graph) { count(g); g.state(g.from("b")) }, counts{"a": 1, "b": 3},
			counts{"app-tasks": 3, "s1": 1, "s2": 3}, ""},
		{"a takeover has more partitions than the input", shuffledCount, counts{"a": 2, "r": 4, "s1": 4}, counts{"app-tasks": 4}, ""},
		{"only the state is left of a larger input", shuffledCount, counts{"a": 2, "s1": 4}, counts{"app-tasks": 4, "r": 4}, ""},
		{"unequal sides", join, counts{"a": 6, "t": 2}, nil, "they have 6 and 2 partitions"},
		{"an input of state has grown", count, counts{"a": 6, "s1": 2, "app-tasks": 2}, nil, "was built from 2"},
		{"new state has more partitions than tasks", count, counts{"a": 6, "app-tasks": 2}, nil, "number of tasks at 2"},
		{"a missing input", join, counts{"a": 6}, nil, `"t" does not exist`},
	} {
		t.Run(c.name, func(t *testing.T) {
			g, existing := new(graph), map[string]Topic{}
			for topic, n := range c.have {
				existing[topic] = Topic{Partitions: n}
			}
			c.build(g)
			l, err := NewLayout(g.plan(t), existing)
			if c.err != "" {
				require.ErrorContains(t, err, c.err)
				return
			}
			require.NoError(t, err)
			added, left := counts{}, map[client.TopicPartition]bool{}
			for name, topic := range l.Topics {
				if c.have[name] == 0 {
					added[name] = topic.Partitions
				}
				for p := range topic.Partitions {
					left[client.TopicPartition{Topic: name, Partition: p}] = true
				}
			}
			require.Equal(t, c.adds, added)
			for task := range l.Tasks {
				for _, tp := range append(l.Partitions(task), l.Changelogs(task)...) {
					require.True(t, left[tp], "%s is in two tasks", tp)
					delete(left, tp)
				}
			}
			require.Empty(t, left, "these are in no task")
		})
	}
}

// The start of the topic would be wrong: it still has processed records.
func TestTheAdviceForALostOffsetOfARepartitionNamesThatOffset(t *testing.T) {
	g, topic := new(graph), Topic{Partitions: 1, ID: [16]byte{1}}
	g.state(g.keyBy("r", g.from("a")))
	l, err := NewLayout(g.plan(t), map[string]Topic{"a": topic, "r": topic})
	require.NoError(t, err)
	_, err = l.Recover(0, Offsets{}, Metadata{notes: map[string][]int64{"read/r/0": {shortID(topic.ID), 70, 1}}})
	require.ErrorContains(t, err, "the offset of r-0 was deleted. It was 70")
}
