package machine

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/txn/stream/internal/format"
)

// A program whose types have changed may decode old data without an error, and get zeros. So each commit has a note for
// each changelog and repartition topic, with the outlines of its key and its values:
//
//	=outline/1/TOPIC/KEY/VALUE...
//
// A note of another version is unknown, so it checks nothing.
const outlineNote = "outline/1/"

// Outlines are those of the types in an internal topic; see package format. An empty one is not compared.
type Outlines struct {
	Key    string
	Values []string
}

// change says how some outlines would misread the data of old, or returns "".
func (o Outlines) change(old Outlines) (change string) {
	if o.Key != "" && old.Key != "" {
		change = format.KeyChange(old.Key, o.Key)
	}
	for i := range min(len(o.Values), len(old.Values)) {
		change = cmp.Or(change, format.ValueChange(old.Values[i], o.Values[i]))
	}
	return change
}

// after returns the outlines to note for a store that has rows of the old ones.
func (o Outlines) after(old Outlines) Outlines {
	o.Key, o.Values = format.After(old.Key, o.Key), slices.Clone(o.Values)
	for i := range min(len(o.Values), len(old.Values)) {
		o.Values[i] = format.After(old.Values[i], o.Values[i])
	}
	return o
}

// FindOutlineNotes prepares the notes for all further commits, from the last one of each task. No task may run.
func (p *Plan) FindOutlineNotes(commits []Metadata) {
	var notes [][]string
	add := func(topic string, o Outlines) {
		if o.Key != "" || len(o.Values) > 0 {
			notes = append(notes, slices.Concat([]string{outlineNote + topic, o.Key}, o.Values))
		}
	}
	for _, s := range p.Stores {
		o := s.Outlines
		for _, m := range commits {
			o = o.after(m.outlinesOfRows(s))
		}
		add(s.Topic, o)
	}
	for _, f := range p.Inputs {
		if f.Writer != nil {
			add(f.Topic, f.Writer.Outlines)
		}
	}
	p.outlineForms = outlineFormsOf(notes)
}

// HasNoRoomForOutlines reports whether a commit lacks the program's outlines, and they would not have fitted.
func (p *Plan) HasNoRoomForOutlines(m Metadata) bool {
	room := maxMetadata - m.size
	for note, numbers := range m.notes {
		if strings.HasPrefix(note, outlineNote) {
			return false
		}
		if strings.HasPrefix(note, rowsNote) { // it would have made room
			room += len(appendNote(nil, note, numbers))
		}
	}
	return p.outlineForms.shortest() > room
}

// outlinesOf returns the outlines with which a commit has written a topic. ok is false if it does not say.
func (m Metadata) outlinesOf(topic string) (o Outlines, ok bool) {
	prefix := outlineNote + topic + "/"
	for note := range m.notes {
		if rest, ok := strings.CutPrefix(note, prefix); ok {
			parts := strings.Split(rest, "/")
			return Outlines{Key: parts[0], Values: parts[1:]}, true
		}
	}
	return o, false
}

// outlinesOfRows returns the outlines of the rows that a commit has for a store. They are empty if there are none.
func (m Metadata) outlinesOfRows(s *Store) Outlines {
	rows := m.notes[rowsNote+s.Name]
	// Without rows, nothing is lost. The rows of another kind must be deleted anyway; see CheckStores.
	if (len(rows) >= 2 && rows[1] == 0) || m.Stores[s.Name].Kind != s.Kind {
		return Outlines{}
	}
	o, _ := m.outlinesOf(s.Topic)
	return o
}

// CheckTypes fails if the program would misread the rows of a task's commit.
func (p *Plan) CheckTypes(m Metadata) error {
	for _, s := range p.Stores {
		if change := s.Outlines.change(m.outlinesOfRows(s)); change != "" {
			return fmt.Errorf("the store %q has rows that this program would lose or misread: %s. Or reset the "+
				"application with %s", s.Name, change, p.ResetCommand())
		}
	}
	return nil
}

// Misreads says how the program would misread the records that some commits have written to a repartition topic. It
// returns "" if one of them has the program's types: that instance has found the topic drained.
func (f *Feed) Misreads(commits []Metadata) (change string) {
	for _, m := range commits {
		old, ok := m.outlinesOf(f.Topic)
		if !ok || f.Writer == nil {
			continue
		}
		change = f.Writer.Outlines.change(old)
		if change == "" {
			break
		}
	}
	return change
}
