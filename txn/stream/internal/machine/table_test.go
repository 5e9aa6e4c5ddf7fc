package machine

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

func TestTreeIsASortedSet(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	// Many keys share their first eight bytes, and some differ only by zeros at the end.
	anyKey := func() string {
		n := random.IntN(9000)
		return fmt.Sprint([]string{"", "the same start"}[n%2], n/6, "\x00\x00"[:n/2%3])
	}
	var tr tree
	var model []string
	for _, addsOfTen := range []int{9, 5, 0, 8, 0} { // three levels, then none
		for step := 0; step < 12_000 && (addsOfTen > 0 || len(model) > 0); step++ {
			key, adds := anyKey(), random.IntN(10) < addsOfTen
			if addsOfTen == 0 {
				key = model[random.IntN(min(len(model), 1+step%2*10_000))]
			}
			i, found := slices.BinarySearch(model, key)
			r, at := tr.find([]byte(key))
			if (r != nil) != found || found && r.key != key {
				t.Fatalf("find(%q) is %v", key, r)
			}
			switch {
			case adds && !found:
				tr.insertAt(at, &row{key: key})
				model = slices.Insert(model, i, key)
			case adds:
			case !found:
				tr.remove(key)
			case step%3 == 0:
				tr.remove(key)
				model = slices.Delete(model, i, i+1)
			default:
				tr.removeAt(at, r)
				model = slices.Delete(model, i, i+1)
			}
			if step%50 == 0 {
				var got []string
				to := anyKey()
				end, _ := slices.BinarySearch(model, to)
				tr.ascend(key, to, func(r *row) bool { got = append(got, r.key); return len(got) < 200 })
				if want := model[i:max(i, min(i+200, end))]; !slices.Equal(want, got) {
					t.Fatalf("from %q to %q: want %q, got %q", key, to, want, got)
				}
			}
		}
	}
	require.Empty(t, model)
	require.Empty(t, tr.entries, "empty nodes are removed")
}

// mapDisk is a Disk.
type mapDisk struct {
	rows map[string][]byte
	err  error
}

func (d *mapDisk) Get(key []byte) ([]byte, error) { return bytes.Clone(d.rows[string(key)]), d.err }

func (d *mapDisk) Scan(from, to []byte, yield func(key, value []byte) bool) error {
	var keys []string
	for key := range d.rows {
		if key >= string(from) && key < string(to) {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	for _, key := range keys {
		if !yield([]byte(key), d.rows[key]) {
			break
		}
	}
	return d.err
}

func (d *mapDisk) Apply(rows map[string][]byte) error {
	maps.Copy(d.rows, rows)
	maps.DeleteFunc(d.rows, func(_ string, value []byte) bool { return value == nil })
	return d.err
}

// oneStore returns a layout with a store whose keys end with one byte. A value's length gives its lane and time.
func oneStore(t *testing.T, scanned bool) *Layout {
	g := new(graph)
	g.state(g.from("a")).Stores[0] = &Store{Name: "s", Topic: "s", Suffix: 1, Scanned: scanned,
		Due: func(_, value []byte) (int, int64, bool) {
			return len(value) % sections, int64(len(value) / sections), true
		}}
	l, err := NewLayout(g.plan(t), map[string]Topic{"a": {Partitions: 2},
		"s": {Partitions: 2, ID: wire.UUID{1}, DeleteRetention: 1000}})
	require.NoError(t, err)
	return l
}

type modelRow struct {
	value string
	time  int64
}

func TestTableIsAMapWithTransactionsAndAnIndex(t *testing.T) {
	for _, seed := range wiretest.Seeds(t, wiretest.Effort(t, 8, 80)) {
		random := rand.New(rand.NewPCG(seed, 1))
		l := oneStore(t, seed&1 == 0)
		l.Plan.Stores[0].Numbered = seed&4 == 0
		var disk Disk
		if seed&2 == 0 {
			disk = &mapDisk{rows: map[string][]byte{}}
		}
		neighbour := NewState(l, 1, disk, 0)
		neighbour.Tables[0].Put([]byte("k1"), []byte("other"), 1)
		require.NoError(t, neighbour.Commit())
		state := NewState(l, 0, disk, 0)
		model, committed := map[string]modelRow{}, map[string]modelRow{}
		for range 1500 {
			table, record := state.Tables[0], []string{"", "k", "k1", "k\x00", "other key"}[random.IntN(5)]
			key := record + string(rune('0'+random.IntN(5)))
			switch n := random.IntN(100); {
			case n < 35:
				r := modelRow{strings.Repeat(string(rune('a'+n%26)), random.IntN(1+n*4)), random.Int64N(100)}
				table.Put([]byte(key), []byte(r.value), r.time)
				model[key] = r
			case n < 55:
				table.Put([]byte(key), nil, 0)
				delete(model, key)
			case n < 65:
				value, time := table.Get([]byte(key))
				want, exists := model[key]
				require.True(t, exists == (value != nil) && want == modelRow{string(value), time}, "seed %d: %q", seed, key)
			case n < 80:
				checkFirst(t, table, model, random.IntN(sections), random.Int64N(30))
			case n < 88 && table.store.Scanned:
				checkScan(t, table, model, record, "1", "4")
			case n < 88:
			case n < 94:
				checkChanges(t, table, committed, model)
				require.NoError(t, state.Commit())
				committed = maps.Clone(model)
			case n < 99:
				if state.RollBack(); disk != nil && n%2 == 0 {
					state = NewState(l, 0, disk, 0)
				}
				model = maps.Clone(committed)
				checkSize(t, state, model)
			default:
				state.RollBack()
				state.Clear(table, 0)
				clear(model)
				clear(committed)
			}
		}
		value, _ := NewState(l, 1, disk, 0).Tables[0].Get([]byte("k1"))
		require.True(t, disk == nil || string(value) == "other", "another partition has changed")
	}
}

// A rollback brings back rows whose nodes of the tree are gone.
func TestARollBackRestoresALargeTableThatWasEmptied(t *testing.T) {
	l := oneStore(t, true)
	l.Plan.Stores[0].Numbered = true
	state := NewState(l, 0, nil, 0)
	table, model := state.Tables[0], map[string]modelRow{}
	for i := range 6000 {
		key, value := fmt.Sprint("k", i, "2"), strings.Repeat("v", i%50)
		table.Put([]byte(key), []byte(value), 1)
		model[key] = modelRow{value, 1}
	}
	require.NoError(t, state.Commit())
	for _, value := range [][]byte{nil, []byte("returned"), nil, []byte("again")} {
		for key := range model {
			table.Put([]byte(key), value, 2)
		}
	}
	state.RollBack()
	for key := range model {
		checkScan(t, table, model, key[:len(key)-1], "1", "4")
	}
	for section := range sections {
		checkFirst(t, table, model, section, 30)
	}
	for key := range model {
		table.Put([]byte(key), nil, 0)
	}
	require.NoError(t, state.Commit())
	require.Empty(t, table.rows.sorted.entries)
	require.Empty(t, table.index.rows.sorted.entries)
}

func checkFirst(t *testing.T, table *Table, model map[string]modelRow, lane int, upTo int64) {
	due := func(key string) int64 { return int64(len(model[key].value) / sections) }
	keys := slices.DeleteFunc(slices.Collect(maps.Keys(model)), func(key string) bool {
		return len(model[key].value)%sections != lane || due(key) > upTo
	})
	first, time, ok := table.index.first(lane, upTo)
	if require.Equal(t, len(keys) > 0, ok); ok {
		want := slices.MinFunc(keys, func(a, b string) int { // by time, suffix and the record's key
			return cmp.Or(cmp.Compare(due(a), due(b)), cmp.Compare(a[len(a)-1:]+a[:len(a)-1], b[len(b)-1:]+b[:len(b)-1]))
		})
		require.Equal(t, want, string(appendRowKey(nil, table.store, first)))
		require.Equal(t, due(want), time)
	}
}

func checkScan(t *testing.T, table *Table, model map[string]modelRow, record, from, to string) {
	var want []Row
	for suffix := from[0]; suffix < to[0]; suffix++ {
		if r, ok := model[record+string(suffix)]; ok {
			want = append(want, Row{string(suffix), []byte(r.value), r.time})
		}
	}
	require.Equal(t, want, table.Scan(nil, []byte(record), []byte(from), []byte(to)))
}

// checkChanges applies the records for the changelog to the committed rows.
func checkChanges(t *testing.T, table *Table, committed, model map[string]modelRow) {
	rows, seen, ended := maps.Clone(committed), map[string]bool{}, false
	table.Changes(func(b, value []byte, time int64, last bool) {
		key := string(b)
		_, exists := rows[key]
		returned := table.store.Numbered && !exists
		require.True(t, !ended && (!seen[key] || returned) && (exists || value != nil), "%q", key)
		if seen[key], ended, rows[key] = true, last, (modelRow{string(value), time}); value == nil {
			delete(rows, key)
		}
	})
	require.Equal(t, len(seen) > 0, ended)
	require.Equal(t, model, rows)
}

func checkSize(t *testing.T, state *State, model map[string]modelRow) {
	want := 0
	for key, r := range model {
		want += len(key) + len(r.value)
	}
	rows, size := state.Size()
	require.Equal(t, []int64{int64(len(model)), int64(want)}, []int64{rows, size})
}

func TestACopyIsStaleWhenItsChangelogIsNewOrItIsTooOld(t *testing.T) {
	for _, position := range []int64{7, 0} { // a broker need not report the offset of a record that was sent twice
		l, disk := oneStore(t, false), &mapDisk{rows: map[string][]byte{}}
		state := NewState(l, 0, disk, 5000)
		require.Empty(t, state.Stale(state.Tables[0], 9000), "an empty copy misses nothing")
		state.Tables[0].Put([]byte("k1"), []byte("v"), 1)
		state.Tables[0].Reached(position)
		require.NoError(t, state.Commit())
		state = NewState(l, 0, disk, 0)
		require.Equal(t, position, state.Tables[0].Position())
		require.Empty(t, state.Stale(state.Tables[0], 6000))
		require.Contains(t, state.Stale(state.Tables[0], 6001), "delete.retention.ms")
		l.Topics["s"] = Topic{Partitions: 2, ID: wire.UUID{2}, DeleteRetention: 1000}
		require.Contains(t, state.Stale(state.Tables[0], 6000), "created again")
	}
}

func TestNothingIsWrittenToADiskAfterItHasFailed(t *testing.T) {
	disk := &mapDisk{rows: map[string][]byte{}}
	state := NewState(oneStore(t, false), 0, disk, 0)
	broken := errors.New("broken")
	disk.err = broken
	state.Tables[0].Put([]byte("k1"), []byte("v"), 1)
	disk.err = nil
	require.ErrorIs(t, state.Commit(), broken)
	require.Empty(t, disk.rows)
}
