package machine

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/wire"
)

// Notes say what a commit depends on, so that a later start does not take what is missing for new:
//
//	=plan,HASH                                   the description of the program
//	=turn/TOPIC,-1                               one of Layout.Sorted
//	=rows/STORE,ID,COUNT                         the changelog, and the rows that it has
//	=read/TOPIC/PARTITION,ID,OFFSET[,1]          an input; with 1, records above the offset are processed
//	=gone/STORE/KIND,ID,COUNT,ROUND,NUMBERS...   a store that this version of the program does not have
//
// skip.go, first_load.go, contents.go and outlines.go have more. A release ignores the notes that it does not know, and
// drops them. Notes that do not fit are left out. So any note may be missing.
const (
	planNote = "plan"
	turnNote = "turn/"
	rowsNote = "rows/"
	readNote = "read/"
	goneNote = "gone/"
)

// goneRound is the index of ROUND.
const goneRound = 2

// shortID stands for a topic id in a note. It is zero if the brokers have no ids.
func shortID(id wire.UUID) int64 {
	if id == (wire.UUID{}) {
		return 0
	}
	return int64(crc32.ChecksumIEEE(id[:])) + 1
}

// noteOf returns the name of a note about a partition.
func noteOf(kind string, tp client.TopicPartition) string {
	return kind + tp.Topic + "/" + strconv.Itoa(int(tp.Partition))
}

func appendNote(b []byte, name string, numbers []int64) []byte {
	b = append(append(b, " ="...), name...)
	for _, n := range numbers {
		b = strconv.AppendInt(append(b, ','), n, 10)
	}
	return b
}

// appendNotes adds the notes that fit. If the outlines do not, they take the room of the last notes about rows: types
// change far more often than a changelog loses rows.
func (t *Task) appendNotes(b []byte) []byte {
	forms := t.layout.Plan.outlineForms
	b, rowsBegin, rowsEnd := t.appendPlainNotes(b)
	if excess := len(b) + forms.shortest() - maxMetadata; excess > 0 && excess <= rowsEnd-rowsBegin {
		cut := bytes.LastIndexByte(b[:rowsEnd-excess+1], ' ')
		b = slices.Delete(b, cut, rowsEnd)
	}
	outlines, _ := forms.within(maxMetadata - len(b)) // see HasNoRoomForOutlines
	return append(b, outlines...)
}

// appendPlainNotes adds the other notes that fit, the most important first. It also returns where those about rows are.
func (t *Task) appendPlainNotes(b []byte) (_ []byte, rowsBegin, rowsEnd int) {
	note := func(name string, numbers ...int64) {
		if longer := appendNote(b, name, numbers); len(longer) <= maxMetadata {
			b = longer
		}
	}

	note(planNote, t.layout.Description)
	for _, name := range t.loadedNotes() {
		note(name)
	}
	for _, topic := range t.layout.Sorted() {
		note(turnNote+topic, -1)
	}

	rowsBegin = len(b)
	for _, table := range t.state.Tables {
		note(rowsNote+table.store.Name, shortID(t.layout.Topics[table.Topic].ID), table.count)
	}
	rowsEnd = len(b)

	for _, in := range t.Inputs {
		id, offset := shortID(t.layout.Topics[in.Topic].ID), in.unprocessed().Offset
		if scattered, _ := in.queues.Metadata(offset); scattered != "" {
			note(noteOf(readNote, in.TopicPartition), id, offset, 1)
		} else if offset >= 0 {
			note(noteOf(readNote, in.TopicPartition), id, offset)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(t.gone)) {
		note(name, t.gone[name]...)
	}

	for _, in := range t.Inputs {
		in.noteFailures(note)
	}
	for _, f := range t.layout.Plan.Inputs {
		if f.Writer != nil {
			note(typeNote+f.Topic, f.contents...)
		}
	}
	return b, rowsBegin, rowsEnd
}

// Description returns the hash of the program that has made the commit. ok is false for the first release.
func (m Metadata) Description() (hash int64, ok bool) {
	if numbers := m.notes[planNote]; len(numbers) > 0 {
		return numbers[0], true
	}
	return 0, false
}

// Inputs returns the topics that the commit has notes about. The group loses the offsets of a topic that is deleted.
func (m Metadata) Inputs() (topics []string) {
	for note := range m.notes {
		if rest, ok := strings.CutPrefix(note, readNote); ok {
			topic, _, _ := strings.Cut(rest, "/")
			topics = append(topics, topic)
		}
	}
	return topics
}

// goneStores returns the notes about the stores that a plan does not have. An older or newer version may come back.
// Stores that go at the same time get the same round.
func (m Metadata) goneStores(p *Plan) map[string][]int64 {
	gone, round := map[string][]int64{}, int64(0)
	for note, numbers := range m.notes {
		rest, ok := strings.CutPrefix(note, goneNote)
		name, _, _ := strings.Cut(rest, "/")
		if ok && len(numbers) > goneRound {
			round = max(round, numbers[goneRound]+1)
		}
		if ok && !p.hasStore(name) {
			gone[note] = numbers
		}
	}
	for name, saved := range m.Stores {
		if rows := m.notes[rowsNote+name]; len(rows) >= 2 && !p.hasStore(name) {
			gone[goneNote+name+"/"+saved.Kind] = slices.Concat(rows[:2], []int64{round}, saved.Numbers)
		}
	}
	return gone
}

func (p *Plan) hasStore(name string) bool {
	return slices.ContainsFunc(p.Stores, func(s *Store) bool { return s.Name == name })
}

// FormerStores returns the names of the stores that the commit has, or remembers from an earlier version.
func (m Metadata) FormerStores() []string {
	names := slices.Collect(maps.Keys(m.Stores))
	for note := range m.notes {
		if rest, ok := strings.CutPrefix(note, goneNote); ok {
			name, _, _ := strings.Cut(rest, "/")
			names = append(names, name)
		}
	}
	return names
}

// numbersOf returns the last numbers of a store, also from before a version of the program that lacked it.
func (t *Task) numbersOf(s *Store) []int64 {
	if saved := t.saved.Stores[s.Name]; saved.Kind == s.Kind {
		return saved.Numbers
	}
	if gone := t.goneNoteOf(s); gone != nil {
		return gone[goneRound+1:]
	}
	return nil
}

// goneNoteOf returns the note of a store that has come back. It is nil if the changelog was deleted meanwhile.
func (t *Task) goneNoteOf(s *Store) []int64 {
	gone := t.saved.notes[goneNote+s.Name+"/"+s.Kind]
	if len(gone) > goneRound && gone[0] == shortID(t.layout.Topics[s.Topic].ID) {
		return gone
	}
	return nil
}

// Shortfall is a changelog that has fewer rows than its task has committed.
type Shortfall struct {
	*Table
	committed, id int64
}

// Shortfalls compares restored state with the metadata of its commit.
func (s *State) Shortfalls(m Metadata) (list []Shortfall) {
	for _, t := range s.Tables {
		rows := m.notes[rowsNote+t.store.Name]
		if len(rows) >= 2 && m.Stores[t.store.Name].Kind == t.store.Kind && t.count < rows[1] {
			list = append(list, Shortfall{t, rows[1], rows[0]})
		}
	}
	return list
}

// Check fails if the rows were lost. id and start are those of the changelog now. If it is whole and the same, the
// rows have tombstones, and so were deleted on purpose.
func (s Shortfall) Check(id wire.UUID, start int64) error {
	cause := "the topic was deleted and created again"
	switch {
	case shortID(id) != s.id || s.position == 0: // without topic ids, only an empty changelog shows that
	case start > 0:
		cause = fmt.Sprintf("all below offset %d was deleted", start)
	default:
		return nil
	}
	return fmt.Errorf("the changelog %s has %d of the %d rows that were committed: %s. Reset the application with %s "+
		"to build the state again. To go on with empty state, delete the topic and give the store another name",
		s.TopicPartition, s.count, s.committed, cause, s.rows.state.layout.Plan.ResetCommand())
}

// Recover adds the offsets that the group has lost, from the notes of a task's commit. It returns their partitions. An
// input that was replaced is new, and is read from its start.
func (l *Layout) Recover(task int32, committed Offsets, m Metadata) (recovered []client.TopicPartition, err error) {
	for _, tp := range l.Partitions(task)[1:] {
		note := m.notes[noteOf(readNote, tp)]
		if _, has := committed[tp]; has || len(note) < 2 {
			continue
		}
		switch isSame := note[0] != 0 && note[0] == shortID(l.Topics[tp.Topic].ID); {
		case isSame && len(note) == 2:
			committed[tp], recovered = groupmember.Offset{At: note[1]}, append(recovered, tp)
		case isSame:
			return nil, fmt.Errorf("the offset of %s was deleted. It was %d, and some later records were processed. "+
				"Reset the application with %s. To process those twice, set that offset",
				tp, note[1], l.Plan.ResetCommand())
		case !slices.Contains(l.Plan.Sources, tp.Topic):
			return nil, fmt.Errorf("the repartition topic %q or its offset was deleted, so records that were on their "+
				"way may be lost. Reset the application with %s. If the topic was deleted, you can go on without them: "+
				"set the group's offsets of that topic to its start", tp.Topic, l.Plan.ResetCommand())
		}
	}
	return recovered, nil
}

// wentTogether reports whether two stores come back from the same absence, so that both have missed the same records.
func (t *Task) wentTogether(a, b *Store) bool {
	first, second := t.goneNoteOf(a), t.goneNoteOf(b)
	return first != nil && second != nil && first[goneRound] == second[goneRound]
}

// checkNewStores fails if a store follows a table, and has missed the changes that made its rows.
func (t *Task) checkNewStores() error {
	for _, s := range t.layout.Plan.Stores {
		if _, known := t.saved.Stores[s.Name]; known || !t.hasCommitted {
			continue
		}
		followed := s.From
		if slices.ContainsFunc(t.state.Tables, func(own *Table) bool { return own.store == s && own.count > 0 }) {
			followed = slices.Concat(s.From, s.Watches)
		}
		for _, table := range t.state.Tables {
			if table.count > 0 && slices.Contains(followed, table.store) && !t.wentTogether(s, table.store) {
				return fmt.Errorf("the store %q is new, and follows the table %q, which already has rows that it "+
					"would miss. Reset the application with %s, or give the application another name, so that both "+
					"are built from the inputs",
					s.Name, table.store.Name, t.layout.Plan.ResetCommand())
			}
		}
	}
	return nil
}
