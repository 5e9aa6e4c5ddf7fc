package scenario

import (
	"encoding/json"
	"log/slog"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/draw"
	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/service"
	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/streams"
)

// TestScenario is the process that Scenario.Run starts. It is a test because only a test can have virtual time.
func TestScenario(t *testing.T) {
	text, ok := os.LookupEnv(requestVariable)
	if !ok {
		t.Skip("Scenario.Run starts this test")
	}
	var r request
	if err := json.Unmarshal([]byte(text), &r); err != nil {
		panic(err)
	}
	source, err := r.Source(r.Rerun)
	if err != nil {
		panic(err)
	}
	draw.Start(source)

	slog.SetDefault(slog.New(slog.DiscardHandler))
	if r.Log {
		slog.SetDefault(slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{ReplaceAttr: withoutDate})))
	}
	synctest.Test(t, func(*testing.T) {
		if r.Area == "streams" {
			streams.Run().Exit()
		}
		service.Run(r.Area).Exit()
	})
}

func withoutDate(_ []string, a slog.Attr) slog.Attr {
	if at, ok := a.Value.Any().(time.Time); ok && a.Key == slog.TimeKey {
		return slog.String(a.Key, at.UTC().Format("15:04:05.000"))
	}
	return a
}
