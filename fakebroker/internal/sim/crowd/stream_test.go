//go:build explore

package crowd

import (
	"context"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/txn/stream"
)

func startStream(l *life) []subject {
	cl, own := l.client()
	app := stream.New(newID(), stream.CommitEvery(2*time.Millisecond), stream.Workers(oneOf(1, 2)))
	counts := stream.From[string, int64](app, "a").Count("counts")
	counts.Changes().To("d")
	l.ripe = func() bool {
		return slices.ContainsFunc(app.Status(), func(s stream.Status) bool { return s.Rows > 0 })
	}
	// An App has no Close. Run ends with its context, or with the client.
	if cl == l.shared {
		ctx, cancel := context.WithCancel(context.Background())
		l.patient = ctx
		l.atEnd(func() error {
			cancel()
			return nil
		})
	}
	makes(l, func() *client.Client { return cl })
	return []subject{own, appCalls.on(app), streamTableCalls(cl).on(counts)}
}

var appCalls = table[*stream.App]{plain: "Ready Run Status String"}

func streamTableCalls(cl *client.Client) table[*stream.Table[string, int64]] {
	return table[*stream.Table[string, int64]]{
		except: map[string]string{
			"AnyOrder":  "one goroutine describes the application, before Run",
			"Changes":   "one goroutine describes the application, before Run",
			"Expire":    "one goroutine describes the application, before Run",
			"LoadFirst": "one goroutine describes the application, before Run",
		},
		calls: map[string]func(*life, *stream.Table[string, int64]) error{
			"Get": func(l *life, t *stream.Table[string, int64]) error {
				_, _, err := t.Get(l.ctx(), "k")
				return err
			},
			"View": func(l *life, t *stream.Table[string, int64]) error {
				view, err := t.View(l.ctx(), cl)
				if err != nil {
					return err
				}
				return view.Close()
			},
		},
	}
}
