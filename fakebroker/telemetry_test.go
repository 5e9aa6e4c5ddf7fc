package fakebroker_test

import (
	"io"
	"log/slog"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker"
)

// TestClientMetricsAsWithApacheKafka replays what Apache Kafka 4.4.0 answered about subscriptions of client metrics, to clients that
// ask and push, about loggers, and to commits by epoch. The pauses are those of the recording.
func TestClientMetricsAsWithApacheKafka(t *testing.T) {
	all := readExchanges(t, "testdata/telemetry.jsonl.gz")
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Config("telemetry.max.bytes", "100000"),
			fakebroker.Logger(slog.New(slog.NewTextHandler(io.Discard, &slog.HandlerOptions{Level: slog.LevelError}))))
		r := &replay{t: t, k: k, conns: make(map[int]net.Conn), m: newMapping()}
		part, began := "", time.Now()
		for i := range all {
			e := &all[i]
			if e.Part != part {
				part, began = e.Part, time.Now()
			}
			time.Sleep(time.Until(began.Add(time.Duration(e.Ms) * time.Millisecond)))
			r.one(e)
			synctest.Wait()
		}
		t.Logf("%d exchanges replayed, %d differ", r.count, r.failed)
		for _, c := range r.conns {
			_ = c.Close()
		}
	})
}
