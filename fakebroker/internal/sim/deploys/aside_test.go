//go:build explore

package deploys

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/ottla-kafka/ottla/client/seam/aside"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/wire/hash"
)

var errKeyIsDown = errors.New("the endpoint of this key is down")

// withSetAside gives half of the programs a key that fails in Run until the last release has had its traffic. It has dice
// of its own, so that the seeds of fixed faults keep their programs.
func (p program) withSetAside(seed uint64) program {
	d := dice{rand.New(rand.NewPCG(seed, 1))}
	// Such a release commits nothing for the new topic, so a restart skips what it has left unfinished; see limits.md.
	adopts := func(r release) bool {
		return p.Latest && r.Then == "replace" && r.has("OnTopicReplaced") && r.has("ManualCommit")
	}
	p.KeyIsDown = d.oneIn(2) && !p.shares() && !slices.ContainsFunc(p.Releases, adopts)
	if !p.KeyIsDown {
		return p
	}

	for i := range p.Releases {
		r := &p.Releases[i]
		r.Retry = "" // it would lose the order of the key
		if !r.runs() && d.oneIn(2) {
			r.Way = pick(d, "Run", "RunBatches")
		}
		if !r.has("ManualCommit") {
			r.Aside = pick(d, 0, 4<<10, 1<<20, 1<<20) // the second is soon used up
		}
		r.NoBuffer = r.Aside == 0 && (seed+uint64(i))%3 > 0
	}
	return p
}

func (w *world) hasDownKey(in *record) bool { return w.KeyIsDown && in.id%2 == 1 }

// updatesRow reports whether a record has the healthy key that many share, as the updates of one row do.
func (w *world) updatesRow(in *record) bool { return w.KeyIsDown && in.id%4 == 0 }

// noteRepeat is called when a record succeeds. If it is repeated, it has overwritten what the later records of its key
// have written, so they are due again. Deliveries keeps no order. world.mu is held.
func (w *world) noteRepeat(m *member, in *record) {
	in.overwritten = false
	if !in.everDone || in.offset < 0 || strings.Contains(m.release.Way, "Deliveries") {
		return
	}
	for _, later := range w.records[in.id+1:] {
		if later.everDone && later.TopicPartition == in.TopicPartition && bytes.Equal(w.keyOf(later), w.keyOf(in)) {
			later.overwritten = true
		}
	}
}

func (w *world) keyOf(in *record) []byte {
	if w.hasDownKey(in) {
		return []byte("down")
	}
	if w.updatesRow(in) {
		return []byte("row")
	}
	return []byte(strconv.Itoa(in.id))
}

// overtakes reports whether an earlier record of the key has never succeeded. That is right only within a batch, whose
// handler then has to fail this record too. world.mu is held.
func (w *world) overtakes(m *member, in *record) bool {
	waits := slices.ContainsFunc(w.records[:in.id], func(earlier *record) bool {
		return earlier.TopicPartition == in.TopicPartition && w.hasDownKey(earlier) && earlier.owed && !earlier.everDone
	})
	if waits && m.release.Way != "RunBatches" {
		w.failLocked("a record overtakes an earlier one of its key", "%v@%d", in.TopicPartition, in.offset)
	}
	return waits
}

// listsAsFinished reports whether the list of a commit lets the next owner skip a record. world.mu is held.
func (w *world) listsAsFinished(o consumer.Offset, in *record) bool {
	list, err := aside.Parse(o.At, o.Metadata)
	if err != nil {
		w.failLocked("a commit has a list that cannot be read", "%v: %v", in.TopicPartition, err)
	}
	covers := func(e aside.Entry) bool {
		if e.Keyed {
			return e.Offset <= in.offset && e.Hash == hash.Murmur2(w.keyOf(in))
		}
		return e.Offset == in.offset
	}
	return list != nil && in.offset < list.End && !slices.ContainsFunc(list.Entries, covers)
}
