package fakebroker_test

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"encoding/hex"
	"encoding/json"
	"net"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
)

// streamsRecording are the properties of the broker that answered the recorded requests of streams groups.
var streamsRecording = map[string]string{
	"auto.create.topics.enable":                       "false",
	"offsets.topic.num.partitions":                    "1",
	"group.initial.rebalance.delay.ms":                "0",
	"group.streams.min.session.timeout.ms":            "1000",
	"group.streams.min.heartbeat.interval.ms":         "500",
	"group.streams.initial.rebalance.delay.ms":        "0",
	"group.streams.assignment.interval.ms":            "0",
	"group.streams.min.task.offset.interval.ms":       "1000",
	"group.streams.topology.description.plugin.class": "org.apache.kafka.server.streams.InMemoryTopologyDescriptionPlugin",
}

// streamsDiffer are the cases whose answers differ, and why.
var streamsDiffer = map[string]string{
	"join with topology with a negative epoch": "INVALID_REQUEST here, an unknown error there",
	"join with the same tag twice":             "likewise",
	"join with empty process id":               "Apache Kafka was still making the topics of the group before, which has the same",
	"list":                                     "so that group was not ready",
	"endpoint of a process":                    "a filter by the state NotReady finds nothing there",
}

// streamsRecordedAt is when the recording was made, for the timestamps in it.
var streamsRecordedAt = time.UnixMilli(1_797_518_316_000)

// TestStreamsExchangesOfApacheKafka replays what a fresh Apache Kafka 4.4.0 was asked about streams groups, at the recorded
// times. The answers have to be the same, and the records that the coordinator writes.
func TestStreamsExchangesOfApacheKafka(t *testing.T) {
	type timed struct {
		exchange
		Ms int
	}
	var all []timed
	readLines(t, "testdata/streams_exchanges.jsonl.gz", func(line []byte) {
		var e timed
		require.NoError(t, json.Unmarshal(line, &e))
		all = append(all, e)
	})
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(streamsRecordedAt))
		k := fakebroker.Start(t, fakebroker.Properties(streamsRecording))
		r := &replay{t: t, k: k, conns: make(map[int]net.Conn), m: newMapping()}
		part, began := "", time.Now()
		for i := range all {
			e := &all[i]
			if e.Part != part {
				part, began = e.Part, time.Now()
			}
			time.Sleep(time.Until(began.Add(time.Duration(e.Ms) * time.Millisecond)))
			if streamsDiffer[e.Case] != "" {
				continue
			}
			r.one(&e.exchange)
			synctest.Wait()
		}
		t.Logf("%d exchanges replayed, %d differ", r.count, r.failed)
		for _, c := range r.conns {
			_ = c.Close()
		}
		compareStreamsRecords(t, k)
	})
}

func readLines(t *testing.T, path string, f func(line []byte)) {
	file, err := os.Open(path)
	require.NoError(t, err)
	defer file.Close()
	z, err := gzip.NewReader(file)
	require.NoError(t, err)
	lines := bufio.NewScanner(z)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		f(lines.Bytes())
	}
	require.NoError(t, lines.Err())
}

// A streamsRecord is a record of the coordinators' log; value is nil for a tombstone.
type streamsRecord struct{ key, value logrecord.Record }

func readStreamsRecord(t *testing.T, key, value []byte) (r streamsRecord, ok bool) {
	var err error
	r.key, err = logrecord.ReadKey(logrecord.GroupLog, key)
	require.NoError(t, err)
	if k := r.key.APIKey(); k < 17 || k > 23 {
		return r, false
	}
	if value != nil {
		r.value, _, err = logrecord.ReadValue(logrecord.GroupLog, r.key.APIKey(), value)
		require.NoError(t, err)
	}
	return r, true
}

// compareStreamsRecords compares the log with the recorded one, byte for byte but for what is made up: times, and the hashes of
// topics, which have their random ids in them. The targets of an epoch come in the order of a Java hash map.
func compareStreamsRecords(t *testing.T, k *fakebroker.Cluster) {
	var want, got []streamsRecord
	readLines(t, "testdata/streams_records.jsonl.gz", func(line []byte) {
		var e struct{ KeyHex, ValueHex *string }
		require.NoError(t, json.Unmarshal(line, &e))
		key, err := hex.DecodeString(*e.KeyHex)
		require.NoError(t, err)
		var value []byte
		if e.ValueHex != nil {
			value, err = hex.DecodeString(*e.ValueHex)
			require.NoError(t, err)
		}
		if r, _ := readStreamsRecord(t, key, value); !bytes.Contains(key, []byte("s0-5")) { // join with empty process id
			want = append(want, r)
		}
	})
	records, err := k.Records("__consumer_offsets", 0, 0)
	require.NoError(t, err)
	for _, rec := range records {
		if r, ok := readStreamsRecord(t, rec.Key, rec.Value); ok {
			got = append(got, r)
		}
	}
	sortTargets(want)
	sortTargets(got)
	for i := range min(len(want), len(got)) {
		sameMadeUp(want[i].value, got[i].value)
		require.Equal(t, streamsBytes(t, want[i]), streamsBytes(t, got[i]), "record %d: Kafka wrote %+v %+v, we %+v %+v", i, want[i].key, want[i].value, got[i].key, got[i].value)
	}
	require.Len(t, got, len(want))
}

func streamsBytes(t *testing.T, r streamsRecord) []byte {
	b, err := logrecord.AppendKey(nil, r.key)
	require.NoError(t, err)
	if r.value != nil {
		b, err = logrecord.AppendValue(b, r.value, 0)
		require.NoError(t, err)
	}
	return b
}

func sameMadeUp(want, got logrecord.Record) {
	switch w := want.(type) {
	case *logrecord.StreamsGroupMetadataValue:
		if g, ok := got.(*logrecord.StreamsGroupMetadataValue); ok && (w.MetadataHash == 0) == (g.MetadataHash == 0) {
			w.MetadataHash = g.MetadataHash
		}
	case *logrecord.StreamsGroupTargetAssignmentMetadataValue:
		if g, ok := got.(*logrecord.StreamsGroupTargetAssignmentMetadataValue); ok && (w.AssignmentTimestamp == 0) == (g.AssignmentTimestamp == 0) {
			w.AssignmentTimestamp = g.AssignmentTimestamp
		}
	}
}

// sortTargets orders neighbours that are targets of members.
func sortTargets(all []streamsRecord) {
	target := func(r streamsRecord) (string, bool) {
		k, ok := r.key.(*logrecord.StreamsGroupTargetAssignmentMemberKey)
		if !ok || r.value == nil {
			return "", false
		}
		return k.GroupId + k.MemberId, true
	}
	for from := 0; from < len(all); from++ {
		to := from
		for ; to < len(all); to++ {
			if _, ok := target(all[to]); !ok {
				break
			}
		}
		slices.SortFunc(all[from:to], func(a, b streamsRecord) int {
			x, _ := target(a)
			y, _ := target(b)
			if x < y {
				return -1
			}
			return 1
		})
		from = to
	}
}
