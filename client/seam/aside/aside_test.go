package aside

import (
	"encoding/base64"
	"encoding/binary"
	"hash/crc32"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire"
)

// sample has each kind of entry.
var sample = &List{Log: LogID("cluster", wire.UUID{1, 2, 3}, "orders", 5), Start: 1000, End: 150_000, Epoch: 7, Waiting: 7712,
	Entries: []Entry{{1000, true, 0xdeadbeef, 300}, {Offset: 1017}, {Offset: 5000, Attempts: 1}, {5001, true, 42, 0}}}

// released returns that list in version 1 of the format. Groups have stored such lists, so never edit the file.
func released(tb testing.TB) string {
	text, err := os.ReadFile("testdata/version1.txt")
	require.NoError(tb, err)
	return strings.TrimSpace(string(text))
}

func TestTheReleasedFormatStays(t *testing.T) {
	list, err := Parse(1000, released(t))
	require.NoError(t, err)
	require.Equal(t, sample, list)
	text, whole := sample.Text(MaxText)
	require.True(t, whole)
	require.Equal(t, released(t), text)
}

// Groups have stored such lists, so never edit the file.
func TestATransactionalListKeepsItsMark(t *testing.T) {
	file, err := os.ReadFile("testdata/transactional1.txt")
	require.NoError(t, err)
	stored, want := strings.TrimSpace(string(file)), *sample
	want.Transactional = true

	list, err := Parse(1000, stored)
	require.NoError(t, err)
	require.Equal(t, &want, list)
	text, _ := want.Text(MaxText)
	require.Equal(t, stored, text)
	later, _ := list.From(2000).Text(MaxText)
	require.True(t, IsTransactional(later))
	require.False(t, IsTransactional(released(t)))

	require.True(t, IsList(stored))
	_, err = base64.RawStdEncoding.DecodeString(stored[len(prefix):])
	require.Error(t, err, "so v0.6.0 warns, and drops the list")
}

// failedBatches has three batches of 2,000 consecutive records, and a key that waits.
func failedBatches() *List {
	l := &List{Log: sample.Log, Start: 1000, End: 150_000, Epoch: 7, Waiting: 6003}
	for i := range int64(6000) {
		l.Entries = append(l.Entries, Entry{Offset: 1000 + i/2000*10_000 + i%2000, Attempts: 4})
	}
	l.Entries = append(l.Entries, Entry{Offset: 100_000, Keyed: true, Hash: 42})
	return l
}

// Groups have stored such lists, so never edit the file.
func TestVersion2HoldsTheRecordsOfFailedBatches(t *testing.T) {
	file, err := os.ReadFile("testdata/version2.txt")
	require.NoError(t, err)
	stored, want := strings.TrimSpace(string(file)), failedBatches().Compact(MaxText)
	require.Equal(t, failedBatches().WithoutAttempts().Entries, want.Entries)

	text, whole := want.Text(MaxText)
	require.True(t, whole)
	require.Equal(t, stored, text)
	list, err := Parse(1000, stored)
	require.NoError(t, err)
	require.Equal(t, want, list)
	later, whole := list.From(1500).Text(MaxText)
	require.True(t, whole && IsList(later) && !IsTransactional(later))
}

func TestVersion1IsWrittenWhileItFits(t *testing.T) {
	require.Same(t, sample, sample.Compact(MaxText))
	one := failedBatches().Before(5000)
	require.Equal(t, one.WithoutAttempts(), one.Compact(MaxText))
	require.Nil(t, (*List)(nil).Compact(MaxText))
}

// Groups have stored such lists, so never edit the file.
func TestTheStateOfTheBreakerFollowsTheEntries(t *testing.T) {
	file, err := os.ReadFile("testdata/proven1.txt")
	require.NoError(t, err)
	stored, want := strings.TrimSpace(string(file)), *sample
	want.Breaker = 2

	list, err := Parse(1000, stored)
	require.NoError(t, err)
	require.Equal(t, &want, list)
	text, _ := want.Text(MaxText)
	require.Equal(t, stored, text)
	require.Equal(t, 2, list.From(1001).Breaker, "a lower number would mean an open breaker")

	text, whole := want.Text(len(stored) - 1)
	require.True(t, whole, "no entry gives way to it")
	require.Equal(t, released(t), text)

	inRuns := failedBatches().Compact(MaxText)
	inRuns.Breaker = 3
	text, _ = inRuns.Text(MaxText)
	list, err = Parse(1000, text)
	require.NoError(t, err)
	require.Equal(t, inRuns, list)
}

func TestOnlyAWholeListOfThatOffsetIsRead(t *testing.T) {
	text := released(t)
	_, err := Parse(1001, text)
	require.ErrorContains(t, err, "written for offset 1000")
	for n := range len(text) {
		list, err := Parse(1000, text[:n])
		require.Nil(t, list)
		require.Equal(t, n >= len(prefix), err != nil, "other metadata is no error")
	}
}

func TestALaterOffsetKeepsTheKeys(t *testing.T) {
	require.Equal(t, []Entry{{1018, true, 0xdeadbeef, 0}, sample.Entries[2], sample.Entries[3]}, sample.From(1018).Entries)
	require.Nil(t, sample.From(999))
	require.Nil(t, sample.From(150_000))
}

// The input gets a correct checksum, or it would never reach the reader.
func FuzzParse(f *testing.F) {
	b, err := base64.RawStdEncoding.DecodeString(released(f)[len(prefix):])
	require.NoError(f, err)
	f.Add(b[:len(b)-crcBytes], int64(1000), uint16(50), false)
	f.Add(b[:len(b)-crcBytes], int64(1000), uint16(50), true)
	f.Add(b[:len(b)-crcBytes], int64(1000), uint16(MaxText), true)
	f.Fuzz(func(t *testing.T, body []byte, offset int64, room uint16, runs bool) {
		prefix := map[bool]string{false: prefix, true: withRuns}[runs]
		signed := binary.BigEndian.AppendUint32(body[:len(body):len(body)], crc32.ChecksumIEEE(body))
		list, _ := Parse(offset, prefix+base64.RawStdEncoding.EncodeToString(signed))

		text, whole := list.Text(int(room))
		require.LessOrEqual(t, len(text), int(room))
		again, err := Parse(offset, text)
		require.NoError(t, err)
		if again != nil && again.Breaker == 0 { // it is left out if it does not fit
			list.Breaker = 0
		}
		if whole {
			require.Equal(t, list, again)
		} else if again != nil {
			list.End, list.Waiting = again.End, again.Waiting
			require.Equal(t, list.From(offset), again, "a shorter list keeps each entry before its end")
		}
	})
}
