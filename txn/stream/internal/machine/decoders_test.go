package machine

import (
	"bytes"
	"encoding/hex"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/txn/stream/internal/order"
)

func FuzzMark(f *testing.F) {
	good := mark{2, order.Mark{Time: -1, CaughtUp: 5, Due: 7}, 9}.record("r").Value
	for _, b := range [][]byte{good, good[:28], append(good[:29:29], 7), mark{task: 3}.record("r").Value,
		mark{task: -1}.record("r").Value, append([]byte{2}, good[1:]...), nil} {
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		m, err := decodeMark(b, 3)
		if err != nil {
			require.NotEqual(t, good, b)
			return
		}
		const size = 29 // only an earlier release reads more, and a later one may append fields
		require.Equal(t, b[:size], m.record("r").Value[:size])

		l := &Layout{Plan: &Plan{}, Tasks: 3}
		in, err := (&Task{layout: l}).newInput(client.TopicPartition{}, &Feed{Writer: &Node{}, marked: true}, nil)
		require.NoError(t, err)
		require.True(t, in.readMark(&consumer.Record{Value: b}))
		require.EqualValues(t, -1, in.marks.limit, "one task has moved the time of all")
	})
}

// Marks are stored, so these bytes must always be read.
func TestMarksAreReadFromTheirSamples(t *testing.T) {
	const short = "01" + "00000002" + "0000000000000003" + "0000000000000005" + "0000000000000009" + "0000000000000003"
	for sample, want := range map[string]mark{
		short:                      {2, order.Mark{Time: 3, CaughtUp: 5}, 9},
		short + "0000000000000007": {2, order.Mark{Time: 3, CaughtUp: 5, Due: 7}, 9},
	} {
		b, err := hex.DecodeString(sample)
		require.NoError(t, err)
		m, err := decodeMark(b, 3)
		require.NoError(t, err)
		require.Equal(t, want, m)
		require.Equal(t, b, m.record("r").Value)
	}
}

func FuzzTurn(f *testing.F) {
	good := (&StageTask{task: &Task{Number: 2, now: 9}}).appendTurn(nil, nil, 5, 3)
	released := good[:4]
	for _, b := range [][]byte{good, released, good[:1], {6, 0, 0, 0}, nil} {
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		read := front{entry: order.Entry{Entered: never}}
		read.Headers = consumer.Headers{{Key: turnHeader, Value: b}}
		ok := read.readTurn(3)
		require.Equal(t, ok, read.Headers == nil)
		require.Contains(t, []int32{0, 1, 2}, read.writer)
		if bytes.Equal(b, good) || bytes.Equal(b, released) {
			want := front{record: record{writer: 2}, entry: order.Entry{Entered: 9, Floor: 3}, hasTurn: true}
			require.Equal(t, want, read)
		}
	})
}

func FuzzMetadata(f *testing.F) {
	for _, text := range []string{"", "1", "1 a=table b=window/1/1,5,-1", "2 a=table", "1 a", "1 a=b,", "1 =,0", "AgAAAYvP",
		"1 a=delay,1,2 =rows/a,7,1 =gone/b/join,1 =read/a/0",
		"1 a=b,9223372036854775808"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		m, err := ParseMetadata(text)
		if err != nil {
			require.ErrorContains(t, err, "is not of format 1")
			return
		}
		task := &Task{layout: &Layout{Plan: &Plan{}}, kept: map[*Store][]*int64{}, state: &State{}}
		for name, saved := range m.Stores {
			s := &Store{Name: name, Kind: saved.Kind}
			task.layout.Plan.Stores = append(task.layout.Plan.Stores, s)
			for i := range saved.Numbers {
				task.kept[s] = append(task.kept[s], &saved.Numbers[i])
			}
		}
		again, err := ParseMetadata(task.metadata())
		require.NoError(t, err)
		require.Equal(t, m.Stores, again.Stores)
		require.Equal(t, len(m.Stores)+len(m.notes) > 0, strings.Contains(text, "="))
		task.layout.Plan.Stores = nil
		task.gone = m.goneStores(task.layout.Plan)
		_, err = ParseMetadata(task.metadata())
		require.NoError(t, err)
	})
}

func FuzzExtent(f *testing.F) {
	good := extent{position: 1, syncedAt: 2, newest: -1, count: 4, bytes: 5}.encode()
	for _, b := range [][]byte{good, good[1:], good[:len(good)-1], nil} {
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if e, ok := decodeExtent(b); ok {
			require.Equal(t, b, e.encode())
		} else {
			require.NotEqual(t, good, b)
		}
	})
}
