package machine

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/producer"
)

// Env is the transaction in which a task works.
type Env interface {
	// Write adds a record. It does not keep the record's bytes.
	Write(producer.Record) error
	// Yield is called before each record and each row that is due. It reports whether it is time to commit.
	Yield() bool
	// Overdue is Yield for a row that fires within another item. It reports whether the commit cannot wait any longer.
	Overdue() bool
	// Decide sets the Fate of a failure.
	Decide(*Failure)
	// Succeeded is called for the first record that is processed after the task's start, or after a failure.
	Succeeded()
}

// Offsets are committed offsets, or those to commit.
type Offsets = map[client.TopicPartition]groupmember.Offset

// Task is one partition of all stages of an application.
type Task struct {
	Number     int32
	StageTasks []*StageTask
	Inputs     []*Input
	// Counts are those of the open transaction. Urgent means that it should be committed at once.
	Counts Counts
	Urgent bool
	// Responds means that the transaction has a mark for which records wait. It should be committed after the step.
	Responds bool
	// Items is how many records and due rows the open transaction has, without those that others have caused.
	Items int

	layout   *Layout
	state    *State
	env      Env
	poison   Poison
	diverted map[itemID]bool // the poison that the open transaction has sent
	succeeds bool            // Env.Succeeded was called since the last failure
	hasRead  bool            // a record or a mark has left Input.fetched in this call of take
	now      int64

	last, beforeLast begun // of Items

	shuffles []*Shuffle          // those that send marks, upstream ones first
	saved    Metadata            // of the commit from which it has started
	gone     map[string][]int64  // the notes about stores that this version of the program lacks
	kept     map[*Store][]*int64 // the operators' numbers, such as their times, which each commit saves

	hasCommitted     bool  // before it was built
	written          int64 // records
	effectsCommitted int64
}

// Partitions returns the partitions that have an offset of a task. The first is that of the tasks topic.
func (l *Layout) Partitions(task int32) []client.TopicPartition {
	list := []client.TopicPartition{{Topic: l.Plan.TasksTopic(), Partition: task}}
	for _, f := range l.Plan.Inputs {
		for q := task; q < l.Topics[f.Topic].Partitions; q += l.Tasks {
			list = append(list, client.TopicPartition{Topic: f.Topic, Partition: q})
		}
	}
	return list
}

// NewTask builds the operators of a task. state must be that of the committed offsets.
func NewTask(l *Layout, number int32, state *State, committed Offsets, poison Poison, env Env) (*Task, error) {
	t := &Task{Number: number, layout: l, state: state, env: env, poison: poison, diverted: map[itemID]bool{},
		kept: map[*Store][]*int64{}}
	t.effectsCommitted = t.effects()
	partitions := l.Partitions(number)
	var err error
	t.saved, err = ParseMetadata(committed[partitions[0]].Metadata)
	if err != nil {
		return nil, err
	}

	if rows, _ := state.Size(); rows > 0 && len(committed) == 0 {
		return nil, l.Plan.ExpiryError()
	}
	t.hasCommitted = committed[partitions[0]].Metadata != ""
	// Run has checked the types at its start, but another version may have made this commit since.
	if err := cmp.Or(l.Plan.CheckTypes(t.saved), t.checkNewStores()); err != nil {
		return nil, err
	}

	t.gone = t.saved.goneStores(l.Plan)
	for _, stage := range l.Plan.Stages {
		st := &StageTask{task: t, ordered: stage.needsOrder, built: map[any]any{}, highest: -1, hold: never}
		for _, f := range stage.Inputs {
			st.ordered = st.ordered || l.mergesPartitions(f)
			for _, tp := range partitions {
				if tp.Topic != f.Topic {
					continue
				}
				in, err := t.newInput(tp, f, committed)
				if err != nil {
					return nil, fmt.Errorf("the offset of %s: %w", tp, err)
				}
				st.inputs = append(st.inputs, in)
			}
		}
		t.StageTasks, t.Inputs = append(t.StageTasks, st), append(t.Inputs, st.inputs...)
	}

	for _, st := range t.StageTasks {
		for _, in := range st.inputs {
			for _, n := range in.feed.readers {
				in.readers = append(in.readers, n.Read(st))
			}
		}
		slices.SortStableFunc(st.schedules, func(a, b *Schedule) int { return cmp.Compare(a.Node.ID, b.Node.ID) })
		st.findEarly()
		st.findFirstLoad()
	}

	t.connectShuffles()
	for _, st := range t.StageTasks {
		st.findGroups()
		st.findEarlier()
	}
	return t, nil
}

// newInput returns an input at its committed offset.
func (t *Task) newInput(tp client.TopicPartition, f *Feed, committed Offsets) (*Input, error) {
	in := &Input{TopicPartition: tp, task: t, feed: f, read: consumer.Position{Offset: -1, Epoch: -1}, wanted: never,
		lead: lead{least: never, from: never}}
	if o, ok := committed[tp]; ok {
		in.read = consumer.Position{Offset: o.At, Epoch: o.Epoch()}
		in.metadata = o.Metadata
	}
	in.committed = in.read.Offset
	in.received = in.read.Offset
	in.recallFailures()
	if t.layout.marked(f) {
		in.marks = &marks{wanted: make([]int64, t.layout.Tasks), limit: -1, goal: -1, due: never}
	}

	err := in.openQueues(in.committed, in.metadata)
	in.keep()
	return in, err
}

// connectShuffles finds the writers of marks. A task sends marks also if it has no partition of the writing stage.
func (t *Task) connectShuffles() {
	plan := t.layout.Plan
	for _, f := range plan.Inputs {
		if f.Writer == nil {
			continue
		}
		st := t.StageTasks[slices.Index(plan.Stages, plan.writerOf(f))]
		s := st.Shuffle(f.Writer)
		if i := slices.IndexFunc(t.Inputs, func(in *Input) bool { return in.feed == f }); i >= 0 {
			s.reader = t.Inputs[i]
		}
		if !t.layout.marked(f) {
			if s.reader != nil {
				st.markless = append(st.markless, s)
			}
			continue
		}
		// A mark has one time for all inputs. Those may be partitions of one topic, if it has more than there are tasks.
		st.ordered = st.ordered || len(s.inputs) > 1
		st.shuffles, t.shuffles = append(st.shuffles, s), append(t.shuffles, s)
	}
}

// Start returns where the consumer begins to read.
func (in *Input) Start() consumer.Where {
	if in.read.Offset < 0 {
		return consumer.Earliest
	}
	return consumer.AtPosition(in.read)
}

// yield reports whether the step must end, so that the driver can commit.
func (t *Task) yield() bool { return t.Urgent || t.env.Yield() }

// effects counts the records that were written and the rows that were changed. Only differences of it matter.
func (t *Task) effects() int64 { return t.written + t.state.puts }

// Changed reports whether the task has something to commit.
func (t *Task) Changed() bool {
	return t.effects() != t.effectsCommitted || slices.ContainsFunc(t.Inputs, (*Input).moved)
}

// Offsets returns the offsets that have moved, or all. That of the tasks topic is always among them: the group fences
// a former owner only by an offset, and timers can change state without any input. tasksEnd is that offset.
func (t *Task) Offsets(all bool, tasksEnd int64) Offsets {
	offsets := Offsets{{Topic: t.layout.Plan.TasksTopic(), Partition: t.Number}: {At: tasksEnd, Metadata: t.metadata()}}
	for _, in := range t.Inputs {
		if next := in.unprocessed(); next.Offset >= 0 && (all || in.moved()) {
			o := groupmember.Offset{At: next.Offset}
			o.Metadata, _ = in.queues.Metadata(next.Offset)
			offsets[in.TopicPartition] = o.WithEpoch(next.Epoch).WithTopicID(t.layout.Topics[in.Topic].ID)
		}
	}
	return offsets
}

// Committed ends the transaction, and keeps the changes of the state.
func (t *Task) Committed(now int64) error {
	for _, in := range t.Inputs {
		in.committed = in.unprocessed().Offset
		in.queues.Commit(in.committed)
		in.keep()
	}
	for _, table := range t.state.Tables {
		table.Synced(now)
	}
	maps.DeleteFunc(t.poison, func(id itemID, _ *Failure) bool { return t.diverted[id] })
	clear(t.diverted)
	t.Counts = Counts{}
	t.Urgent = false
	t.Responds = false
	t.Items = 0
	t.eachCount(func(_ Origin, n *int) { *n = 0 })
	t.effectsCommitted = t.effects()
	return t.state.Commit()
}

// Changelogs returns the partitions that have the state of a task.
func (l *Layout) Changelogs(task int32) (list []client.TopicPartition) {
	for _, s := range l.Plan.Stores {
		if task < l.Topics[s.Topic].Partitions {
			list = append(list, client.TopicPartition{Topic: s.Topic, Partition: task})
		}
	}
	return list
}
