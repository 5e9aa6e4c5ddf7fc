package ledger

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client/seam/aside"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// history is a partition whose owners follow each other. Each reads, finishes and sets aside records at random.
type history struct {
	*rand.Rand
	log      []Record // with gaps, as after compaction
	finished map[int64]bool
	offset   int64
	list     *aside.List
}

func newHistory(seed uint64) *history {
	h := &history{Rand: rand.New(rand.NewPCG(seed, 0)), finished: map[int64]bool{}}
	keys := 2 + h.IntN(30)
	for offset := int64(0); offset < 300; offset += 1 + h.Int64N(2) {
		r := Record{Offset: offset}
		if key := h.IntN(keys); key > 0 {
			r.Key = []byte{byte(key)}
		}
		h.log = append(h.log, r)
	}
	return h
}

// own lets one owner work, and returns the list of its last commit.
func (h *history) own() *aside.List {
	w, l := machine.NewWork[Record](machine.Position{Offset: h.offset}, machine.ByKey), New(&Room{Limit: 100})
	filter := NewFilter(h.list)
	unread := slices.DeleteFunc(slices.Clone(h.log), func(r Record) bool { return r.Offset < h.offset })
	var running []machine.Job[Record]
	for range h.IntN(400) {
		switch step := h.IntN(6); {
		case step < 3 && len(unread) > 0:
			r, next := unread[0], machine.Position{Offset: unread[0].Offset + 1}
			unread = unread[1:]
			if !filter.Finished(r.Offset, r.Key) {
				w.Offer(r.Key, r, 1, next)
			}
			w.Pass(next)
		case step == 3:
			if j, ok := w.Take(); ok {
				running = append(running, j)
			}
		case step == 4 && len(running) > 0:
			j := running[len(running)-1] // so that the first ones wait for long
			running = running[:len(running)-1]
			l.Finish(j.Item, j.Seq)
			w.Finish(j.Seq)
			h.finished[j.Item.Offset] = true
		case step == 5:
			w.SetAside(func(seq uint64, r *Record, _ bool) bool {
				return l.Add(*r, seq, 2, Limits{Partitions: 1, Text: aside.MaxText}) == nil
			})
		}
	}

	if h.IntN(2) == 0 {
		w.Drain()
	}
	var b Buffer
	started, end := w.Buffered(func(r *Record) { b.Unfinished = append(b.Unfinished, *r) })
	b.Started, b.Known = started, end.Offset
	h.offset = w.Frontier().Offset
	return l.List(7, h.offset, b, h.list)
}

func TestAListIsExactOrErrsTowardsRepeats(t *testing.T) {
	for _, seed := range wiretest.Seeds(t, 300) {
		h, exact := newHistory(seed), true
		room := []int{aside.MaxText, h.IntN(100)}[seed%2]
		for range 8 {
			text, whole := h.own().Text(room)
			require.LessOrEqual(t, len(text), room)
			list, err := aside.Parse(h.offset, text)
			require.NoError(t, err)
			h.list, exact = list, exact && whole

			filter := NewFilter(list)
			for _, r := range h.log {
				skipped := r.Offset < h.offset || filter.Finished(r.Offset, r.Key)
				if skipped != h.finished[r.Offset] && (skipped || exact) {
					t.Fatalf("seed %d, offset %d: skipped is %t with %+v", seed, r.Offset, skipped, list)
				}
			}
		}
	}
}

func TestAFullListTakesMoreRecordsOfItsKeys(t *testing.T) {
	l, limits := New(&Room{Limit: 1 << 20}), Limits{Partitions: 1, Text: aside.MaxText}
	n := 0
	add := func(key int) error {
		n++
		return l.Add(Record{int64(n), []byte{byte(key), byte(key >> 8)}}, uint64(n), 1, limits)
	}
	for add(n/hashFrom) == nil {
	}
	require.InDelta(t, 350, n/hashFrom, 2)
	require.ErrorIs(t, add(1000), ErrList)
	require.NoError(t, add(0))
}
