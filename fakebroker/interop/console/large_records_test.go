package console

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/console"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/datatypes"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/schemajson"
	"github.com/ottla-kafka/ottla/producer"
)

// spansSchema nests as OpenTelemetry's traces do, which makes a record slow to decode.
const spansSchema = `syntax = "proto3"; message Batch { repeated Span spans = 1; }
	message Span { repeated Attribute attributes = 1; } message Attribute { string key = 1; Value value = 2; }
	message Value { oneof kind { string text = 1; int64 number = 2; } }`

func TestTheFirstPageHasTheNewestLargeRecords(t *testing.T) {
	s := newShop(t, fakebroker.Topic("spans", 3), fakebroker.Topic("registered", 3))
	s.register("registered-value", "PROTOBUF", spansSchema)
	file := filepath.Join(t.TempDir(), "spans.proto")
	require.NoError(t, os.WriteFile(file, []byte(spansSchema), 0o644))
	types, err := datatypes.Names{Files: []string{file},
		Types: map[datatypes.Place]string{{Topic: "spans", Side: schemajson.Value}: "Batch"}}.Load()
	require.NoError(t, err)
	server := console.Start(t, s.k, console.Registry(s.registry))
	datatypes.UseInConsole(server.Console, types)
	s.tab = newTab(t, server.URL)
	s.do(chromedp.EmulateViewport(1280, 800))

	list := func(n int, element string) string { return "[" + strings.Repeat(element+",", n-1) + element + "]" }
	span := `{"attributes":` + list(12, `{"key":"http.route","value":{"text":"/id"}}`) + `}`
	batch, err := types.Of("spans", schemajson.Value).Encode([]byte(`{"spans":` + list(512, span) + `}`))
	require.NoError(t, err)
	random, noise := rand.NewChaCha8([32]byte{}), make([]byte, 25_000)
	each := 3
	if *full {
		each = 120
	}
	for _, c := range []struct {
		topic                 string
		partitions, bandwidth int
		value                 func() []byte
	}{
		{"spans", 3, 1 << 30, func() []byte { return batch }},
		{"registered", 3, 1 << 30, func() []byte { return slices.Concat([]byte{0, 0, 0, 0, 1, 0}, batch) }},
		{"orders", 6, 20_000_000 / 8, func() []byte {
			_, _ = random.Read(noise)
			return fmt.Appendf(nil, `{"spans":"%x"}`, noise)
		}},
	} {
		total, began := each*c.partitions, time.Now()
		for i := range total {
			r := producer.Record{Topic: c.topic, Key: fmt.Append(nil, "key-", i+1), Value: c.value(),
				Timestamp: began.Add(time.Duration(i) * time.Millisecond)}
			require.NoError(t, s.p.Submit(t.Context(), r.To(int32(i%c.partitions)), nil))
		}
		require.NoError(t, s.p.Flush(t.Context()))
		s.k.Net().Bandwidth(c.bandwidth, fakebroker.Clients)

		began = time.Now()
		s.open("/topics/" + c.topic)
		s.sees("#rows tr", "spans")
		took := time.Since(began)
		t.Logf("%s: %d records of %d bytes after %v", c.topic, eval[int](s.tab, `$('#rows').rows.length`), len(c.value()), took)
		s.picture("large-" + c.topic)
		if *full {
			require.Less(t, took, 5*time.Second)
			s.sees("#rows tr", fmt.Sprint("key-", total))
			s.open(fmt.Sprint("/topics/", c.topic, "?filter=key:key-", total))
			s.sees("#rows tr", fmt.Sprint("key-", total))
		}
	}
}
