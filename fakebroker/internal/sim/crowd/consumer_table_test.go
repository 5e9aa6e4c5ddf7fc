//go:build explore

package crowd

import (
	"context"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
)

func startTable(l *life) []subject {
	cl, own := l.client()
	t, err := consumer.NewTable(context.Background(), cl, "a", consumer.String, consumer.JSON[int64])
	l.must(err)
	l.atEnd(t.Close)
	p, err := producer.New(l.shared)
	l.must(err)
	l.atEnd(p.Close)
	write := call{name: "a write to the table's topic", do: func(l *life) error {
		r := producer.Record{Topic: "a", Key: []byte(oneOf(names...)), Value: oneOf(nil, []byte("1"))}
		_, err := p.Send(l.ctx(), r)
		return err
	}}
	return []subject{own, tableCalls.on(t), {calls: []call{write}}}
}

type countTable = *consumer.Table[string, int64]

var tableCalls = table[countTable]{
	plain:   "CaughtUp Err Get Len",
	closers: "Close Shutdown",
	calls: map[string]func(*life, countTable) error{
		"All": func(_ *life, t countTable) error {
			for range t.All() {
			}
			return nil
		},
	},
}
