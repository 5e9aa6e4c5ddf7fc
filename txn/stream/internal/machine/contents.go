package machine

import (
	"hash/crc32"
	"slices"
)

// Even a clean stop leaves records in repartition topics. So what passes one is a stored format, and each commit has a
// note that lets the next version of the program compare:
//
//	=type/TOPIC,HASH,BEFORE,AFTER,STORES...
//
// HASH is Node.Shape. BEFORE and AFTER count the operators without state on each side of the topic. STORES are the
// hashes of the names of the first stores that its records reach.
const typeNote = "type/"

// The indexes of its numbers.
const (
	typeHash = iota
	typeBefore
	typeAfter
	typeStores
)

func hashOf(text string) int64 { return int64(crc32.ChecksumIEEE([]byte(text))) }

// findContents finds the numbers of each typeNote.
func (p *Plan) findContents() {
	for _, f := range p.Inputs {
		if f.Writer == nil {
			continue
		}
		f.contents = []int64{typeHash: hashOf(f.Writer.Shape), typeBefore: 0, typeAfter: 0}
		for _, n := range p.nodes {
			isIt := func(other *Node) bool { return other == n }
			isBehindState := func(other *Node) bool { return other != n && len(other.Stores) > 0 }
			switch {
			case len(n.Stores) > 0 && p.follows(f.Writer, isIt, isBehindState):
				f.contents = append(f.contents, hashOf(n.Stores[0].Name))
			case len(n.Stores) > 0 || n.Role != Operator: // only operators without state can move
				continue
			case p.follows(f.Writer, isIt, nil):
				f.contents[typeAfter]++
			case p.follows(n, func(other *Node) bool { return other == f.Writer }, nil):
				f.contents[typeBefore]++
			}
		}
	}
}

// Change says how the records of a repartition topic differ from those of the program that has made a commit. It
// returns "" if they seem not to, or if the commit does not say.
func (f *Feed) Change(m Metadata) string {
	old := m.notes[typeNote+f.Topic]
	if f.Writer == nil || len(old) < typeStores {
		return ""
	}
	if old[typeHash] != f.contents[typeHash] {
		return "its keys or values have another type"
	}
	gainedBefore, gainedAfter := f.contents[typeBefore]-old[typeBefore], f.contents[typeAfter]-old[typeAfter]
	if gainedBefore*gainedAfter < 0 {
		return "an operator seems to have moved to its other side"
	}
	return ""
}

// HasRemovedBranch reports whether a repartition topic that the plan lacks has led only to stores that it lacks too. m
// is a commit of the program that has read the topic. One without a typeNote only shows that some store was removed.
func (p *Plan) HasRemovedBranch(topic string, m Metadata) bool {
	note := m.notes[typeNote+topic]
	fed := note[min(len(note), typeStores):]
	hasLostFeed := func(s *Store) bool { return slices.Contains(fed, hashOf(s.Name)) }
	if slices.ContainsFunc(p.Stores, hasLostFeed) {
		return false
	}

	for name := range m.Stores {
		if !p.hasStore(name) && (note == nil || slices.Contains(fed, hashOf(name))) {
			return true
		}
	}
	return false
}
