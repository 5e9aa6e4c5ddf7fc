package stream_test

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/txn/stream/internal/machine"
)

// The sample of this file has the note type/ for each kind of repartition topic, and an unread record in one of them.
// The note matters only to a changed program, so several versions of the application start on the sample. Released
// samples need the version that writes it to stay as it is.

const (
	typedSampleFile = "stream-types.json"
	typedTopic      = "app-side-repartition"
)

// A sampleSale has each kind of field that the hash of a type depends on.
type sampleSale struct {
	sampleTicket
	Cents int32 `json:"cents"`
	Lines []*struct{ Share float32 }
	Tags  map[string]bool
	At    time.Time
}

// typedVersion describes a version of the application.
type typedVersion struct {
	before, after int  // operators without state on each side of typedTopic
	direct        bool // the store and the output are fed without typedTopic
	store, output bool
}

var typedOriginal = typedVersion{before: 2, after: 1, store: true, output: true}

// typedSampleApp sends a V for each record of "in" through typedTopic.
func typedSampleApp[V any](version typedVersion) *stream.App {
	app := stream.New("app", stream.Codec(textOf[float64], consumer.JSON[float64]))
	rows := tableOf(app, "rows")
	length := func(v string) int64 { return int64(len(v)) }
	stream.Regroup(rows, "lengths", length, increment, decrement)
	pair := func(row string, _ *float64) (string, bool) { return row, true }
	stream.JoinForeign(rows, stream.From[string, float64](app, "rates").Table("rates"), "rated", ownerOf, pair)

	keep := func(_ string, v V) (V, bool) { return v, true }
	s := stream.MapValues(texts(app, "in"), func(string, string) (v V, ok bool) { return v, true })
	for range version.before - 1 {
		s = stream.MapValues(s, keep)
	}
	if !version.direct {
		s = s.Repartition("side")
	}
	for range version.after {
		s = stream.MapValues(s, keep)
	}
	if version.store {
		s.Count("sums")
	}
	if version.output {
		s.To("out")
	}
	return app
}

func writeTypedSample(t *testing.T) []byte {
	r := newRig(t, typedSampleApp[sampleSale](typedOriginal), nil, faults{disk: true}, 0)
	r.now = sampleStart
	k := r.tasks[0]
	k.takeOver()
	k.sendTo("in", "k", "v", 0)
	r.workForASecondOn("in")

	s := k.save()
	for topic := range r.layout.Topics { // the reader creates the empty ones too
		if s.Topics[topic] == nil {
			s.Topics[topic] = []*storedRecord{}
		}
	}
	text, err := json.MarshalIndent(s, "", "\t")
	require.NoError(t, err)
	return append(text, '\n')
}

// .ci/compat baseline runs this test.
func TestWriteReleasedTypedStreams(t *testing.T) {
	sample := writeTypedSample(t)
	continueTypedSample(t, sample)
	if to := os.Getenv("OTTLA_WRITE_RELEASED"); to != "" {
		require.NoError(t, os.MkdirAll(filepath.Join(to, "samples"), 0o755))
		require.NoError(t, os.WriteFile(filepath.Join(to, "samples", typedSampleFile), sample, 0o644))
	}
}

func TestReleasedTypedStreamsContinue(t *testing.T) {
	files, err := filepath.Glob("../../fakebroker/testdata/released/*/" + typedSampleFile)
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, file := range files {
		t.Run(filepath.Base(filepath.Dir(file)), func(t *testing.T) {
			text, err := os.ReadFile(file)
			require.NoError(t, err)
			continueTypedSample(t, text)
		})
	}
}

func continueTypedSample(t *testing.T, text []byte) {
	var s storedTask
	require.NoError(t, json.Unmarshal(text, &s))
	requireSameTypes(t, s.Offsets["app-tasks"].Metadata)

	const moved, needed = "moved to its other side", `"` + typedTopic + `", which has unprocessed records`
	for name, test := range map[string]struct {
		app              *stream.App
		warning, refusal string
		results          int
	}{
		"unchanged":    {app: typedSampleApp[sampleSale](typedOriginal), results: 1},
		"another type": {app: typedSampleApp[sampleTicket](typedOriginal), warning: "have another type", results: 1},
		"an operator moves behind the topic": {warning: moved, results: 1,
			app: typedSampleApp[sampleSale](typedVersion{before: 1, after: 2, store: true, output: true})},
		"an operator moves before the topic": {warning: moved, results: 1,
			app: typedSampleApp[sampleSale](typedVersion{before: 3, after: 0, store: true, output: true})},
		"the branch is removed": {warning: "its last records stay unprocessed",
			app: typedSampleApp[sampleSale](typedVersion{direct: true})},
		"its store stays": {refusal: needed,
			app: typedSampleApp[sampleSale](typedVersion{direct: true, store: true})},
		"its output stays": {refusal: needed,
			app: typedSampleApp[sampleSale](typedVersion{direct: true, output: true})},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, 1, func(t *testing.T, c *cluster) {
				c.loadSaved(s)
				if test.refusal != "" {
					require.ErrorContains(t, c.run(test.app).failure(t), test.refusal)
					return
				}

				c.runFor(test.app, time.Second)
				require.Len(t, c.read("out"), test.results)
				if test.warning == "" {
					require.Empty(t, c.warnings())
				} else {
					require.Len(t, c.log.Lines("level=WARN", test.warning, "topic="+typedTopic), 1)
				}
			})
		})
	}
}

// requireSameTypes fails if the unchanged program seems changed. Run compares only the topics with unread records.
func requireSameTypes(t *testing.T, metadata string) {
	for _, name := range []string{"side", "lengths", "rated-requests", "rated-responses"} {
		require.Regexp(t, ` =type/app-`+name+`-repartition(,\d+){4}`, metadata)
	}
	last, err := machine.ParseMetadata(metadata)
	require.NoError(t, err)
	r := newRig(t, typedSampleApp[sampleSale](typedOriginal), nil, faults{}, 0)
	for _, f := range r.layout.Plan.Inputs {
		require.Empty(t, f.Change(last), f.Topic)
	}
}

// loadSaved gives a cluster the topics, records and offsets of a task. In an input, an empty record stands in for each
// processed one. Transaction markers are left out, which is safe only because no offset has passed one.
func (c *cluster) loadSaved(s storedTask) {
	for _, topic := range slices.Sorted(maps.Keys(s.Topics)) {
		spec := fakebroker.TopicSpec{Name: topic, Partitions: 1}
		switch {
		case strings.HasSuffix(topic, "-changelog"):
			spec.Configs = map[string]string{"cleanup.policy": "compact"}
		case strings.HasSuffix(topic, "-repartition"):
			spec.Configs = map[string]string{"retention.ms": "-1"}
		}
		if topic != "in" && topic != "rows" { // inCluster has created those
			require.NoError(c.t, c.CreateTopic(c.t.Context(), spec))
		}
		for _, r := range s.records(client.TopicPartition{Topic: topic}) {
			if r.Topic != "" || !strings.HasPrefix(topic, "app-") {
				c.submit(producer.Record{Topic: topic, Key: r.Key, Value: r.Value, Headers: r.Headers})
			}
		}
	}

	offsets := map[admin.TopicPartition]admin.NewOffset{}
	for topic, o := range s.Offsets {
		offsets[admin.TopicPartition{Topic: topic}] = admin.NewOffset{Offset: o.Offset, Metadata: o.Metadata}
	}
	_, err := admin.New(c.cl).AlterGroupOffsets(c.t.Context(), "app", offsets)
	require.NoError(c.t, err)
}
