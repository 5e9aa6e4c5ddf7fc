package stream_test

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/txn/stream/internal/machine"
)

const sampleStart = 1_700_000_000_000

// sampleApp has each kind of store and of repartition topic. Released samples need it to stay as it is.
func sampleApp(opts ...stream.Option) *stream.App {
	opts = append(opts, stream.MaxAhead(100*365*24*time.Hour)) // sampleStart is decades ahead of the clock of the rig
	app := stream.New("app", append(opts, stream.Codec(windowText[string], consumer.JSON[stream.Windowed[string]]),
		stream.Codec(textOf[int64], consumer.Int64, "regrouped"))...)
	a, b, second := texts(app, "a"), texts(app, "b"), stream.Windows{Size: time.Second, Grace: shortGrace}
	concat := func(all, v string) string { return all + v }
	initial := func(v string) string { return v[:min(len(v), 1)] }
	stream.Fold(a, "fold", concat).Changes().To("folded")
	stream.Regroup(tableOf(app, "t"), "regroup", initial, increment, decrement).Changes().To("regrouped")
	stream.Window(stream.KeyBy(a, "initial", initial), "window", second, concat).To("windows")
	stream.Sessions(a, "sessions", second, concat, concat).To("sessions")
	stream.JoinWithin(a, b, "join", second, func(l, r *string) (string, bool) {
		text, _ := json.Marshal([]*string{l, r})
		return string(text), true
	}).To("joined")
	stream.Process(a, "process", func(r textRecord, s *stream.State[[]string], emit func(string)) error {
		if s.Woke {
			emit(strings.Join(s.Value, "+"))
			s.Value = nil
		} else if s.Value = append(s.Value, r.Value); s.Wake.IsZero() {
			s.Wake = r.Time.Add(time.Second)
		}
		return nil
	}).To("woken")
	a.Delay("delay", func(r textRecord) time.Time { return time.UnixMilli(sampleStart + 3000) }).To("delayed")
	return app
}

// storedApp is all that an application has stored. Keys and values are in hex.
type storedApp struct {
	Topics  map[string][]*storedRecord // by offset; nil is a transaction marker
	Offsets map[string]storedOffset
	Disk    map[string]string
}

type storedRecord struct {
	Key, Value *string
	Time       int64
	Headers    [][2]string `json:",omitempty"`
}

type storedOffset struct {
	Offset   int64
	Metadata string `json:",omitempty"`
}

func toHex(b []byte) *string {
	if b == nil {
		return nil
	}
	return new(hex.EncodeToString(b))
}

func (r *rig) sendText(topic, key, value string, after int64) {
	r.append(consumer.Record{Topic: topic, Key: []byte(key), Value: []byte(value), Timestamp: time.UnixMilli(sampleStart + after),
		Headers: consumer.Headers{{Key: "h", Value: []byte(value)}}})
}

// writeSample stops an application with open windows, timers, and unread records and marks in its repartition topics.
func writeSample(t *testing.T) []byte {
	ahead := stream.MaxAhead(100 * 365 * 24 * time.Hour) // the rig's clock is in 1970
	r := newRig(t, sampleApp(ahead), nil, faults{disk: true}, 0)
	r.sendText("a", "k", "x0", -5000)
	r.sendText("a", "k", "x1", 100)
	r.sendText("b", "k", "b1", 150)
	r.sendText("a", "l", "x2", 200)
	r.sendText("t", "k", "p1", 200)
	r.sendText("t", "l", "p2", 200)
	r.settle()
	r.sendText("a", "k", "x3", 300)
	k := r.tasks[0]
	k.iterate() // the record waits until b is caught up
	r.sendText("t", "k", "p3", 300)
	r.sendText("t", "l", "q4", 300)
	r.now += 1000
	k.iterate()

	s := storedApp{map[string][]*storedRecord{}, map[string]storedOffset{}, map[string]string{}}
	for tp, log := range r.logs {
		if _, read := r.layout.Topics[tp.Topic]; !read {
			continue
		}
		s.Topics[tp.Topic] = make([]*storedRecord, len(log))
		for i, record := range log {
			if record.Topic != "" {
				stored := &storedRecord{Key: toHex(record.Key), Value: toHex(record.Value), Time: record.Timestamp.UnixMilli()}
				for _, h := range record.Headers {
					stored.Headers = append(stored.Headers, [2]string{h.Key, string(h.Value)})
				}
				s.Topics[tp.Topic][i] = stored
			}
		}
	}
	for tp, o := range k.committed {
		s.Offsets[tp.Topic] = storedOffset{o.At, o.Metadata}
	}
	for _, row := range k.store.rows {
		s.Disk[*toHex(row.Key)] = *toHex(row.Value)
	}
	text, err := json.Marshal(s)
	require.NoError(t, err)
	return []byte(strings.NewReplacer(`},`, "},\n", `],"app`, "],\n\"app", `","6170`, "\",\n\"6170").Replace(string(text)) + "\n")
}

// .ci/compat baseline runs this test.
func TestWriteReleasedStreams(t *testing.T) {
	sample := writeSample(t)
	continueSample(t, sample)
	if to := os.Getenv("OTTLA_WRITE_RELEASED"); to != "" {
		require.NoError(t, os.MkdirAll(filepath.Join(to, "samples"), 0o755))
		require.NoError(t, os.WriteFile(filepath.Join(to, "samples", "stream.json"), sample, 0o644))
	}
}

func TestReleasedStreamsContinue(t *testing.T) {
	files, err := filepath.Glob("../../fakebroker/testdata/released/*/stream.json")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, file := range files {
		t.Run(filepath.Base(filepath.Dir(file)), func(t *testing.T) {
			text, err := os.ReadFile(file)
			require.NoError(t, err)
			continueSample(t, text)
		})
	}
}

// load puts a sample into a rig. With a disk the changelogs have only their offsets, so all rows must come from it.
func (r *rig) load(s storedApp) {
	k := r.tasks[0]
	for topic, log := range s.Topics {
		tp := client.TopicPartition{Topic: topic}
		r.logs[tp] = make([]consumer.Record, len(log))
		for i, stored := range log {
			if stored == nil || r.disk && strings.HasSuffix(topic, "-changelog") {
				continue
			}
			record := &r.logs[tp][i]
			*record = consumer.Record{Topic: topic, Offset: int64(i), Key: fromHex(stored.Key), Value: fromHex(stored.Value),
				Timestamp: time.UnixMilli(stored.Time)}
			for _, h := range stored.Headers {
				record.Headers = append(record.Headers, producer.Header{Key: h[0], Value: []byte(h[1])})
			}
		}
	}
	for topic, o := range s.Offsets {
		k.committed[client.TopicPartition{Topic: topic}] = groupmember.Offset{At: o.Offset, Metadata: o.Metadata}
	}
	for _, key := range slices.Sorted(maps.Keys(s.Disk)) {
		if r.disk {
			k.store.rows = append(k.store.rows, storedRow{fromHex(&key), fromHex(new(s.Disk[key]))})
		}
	}
	last, err := machine.ParseMetadata(s.Offsets["app-tasks"].Metadata)
	require.NoError(r.t, err)
	unused, errs := r.layout.Plan.CheckStores(last.Stores, func(topic string) bool { return s.Topics[topic] != nil })
	require.Empty(r.t, unused)
	require.Empty(r.t, errs)
}

func continueSample(t *testing.T, text []byte) {
	var s storedApp
	require.NoError(t, json.Unmarshal(text, &s))
	for _, disk := range []bool{false, true} {
		r := newRig(t, sampleApp(), nil, faults{disk: disk}, 0)
		r.load(s)
		r.now += time.Minute.Milliseconds()
		r.tasks[0].takeOver()
		r.sendText("a", "m", "x9", -4500) // late only for operators that know their time
		r.sendText("a", "k", "x4", 400)
		r.sendText("b", "k", "b2", 500)
		r.sendText("t", "k", "q5", 500)
		r.sendText("a", "n", "y5", 9000)
		r.settle()
		got := map[string][]string{}
		for _, topic := range r.layout.Plan.Outputs {
			for _, record := range r.read(topic, 0) {
				line := fmt.Sprintf("%s %s @%d", record.Key, record.Value, record.Timestamp.UnixMilli()-sampleStart)
				if topic == "delayed" {
					line += fmt.Sprintf(" %s=%s", record.Headers[0].Key, record.Headers[0].Value)
				}
				got[topic] = append(got[topic], strings.ReplaceAll(line, "1700000000", ""))
			}
		}
		require.EqualValues(t, 2, r.late)
		require.Equal(t, map[string][]string{
			"folded":    {"m x9 @-4500", "k x0x1x3x4 @400", "n y5 @9000"},
			"regrouped": {"p 2 @300", "p 1 @300", "q 1 @300", "p 0 @500", "q 2 @500"},
			"windows":   {"x 000 1700000001000 x1x2x3x4 @400"},
			"sessions":  {"l 200 200 x2 @200", "k 100 400 x1x3x4 @400"},
			"joined": {`m ["x9",null] @-4500`, `k ["x4","b1"] @400`, `k ["x1","b2"] @500`, `k ["x3","b2"] @500`,
				`k ["x4","b2"] @500`, `l ["x2",null] @200`},
			"woken": {"m x9 @-3500", "k x1+x3+x4 @1100", "l x2 @1200"},
			"delayed": {"k x0 @3000 h=x0", "k x1 @3000 h=x1", "l x2 @3000 h=x2", "k x3 @3000 h=x3", "m x9 @3000 h=x9",
				"k x4 @3000 h=x4", "n y5 @9000 h=y5"},
		}, got, "from disk: %v", disk)
	}
}
