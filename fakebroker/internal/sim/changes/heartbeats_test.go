package changes

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/wire"
)

func TestHeartbeatsInAMinuteAtRest(t *testing.T) {
	group, classic := consumer.Group("g"), consumer.GroupProtocol("classic")
	keys := []wire.Key{wire.KeyHeartbeat, wire.KeyConsumerGroupHeartbeat, wire.KeyShareGroupHeartbeat}
	for name, c := range map[string]struct {
		opts    []consumer.Option
		cluster []fakebroker.Option
		takes   time.Duration
		want    int
	}{
		"KIP-848":     {opts: []consumer.Option{group}, want: 60},
		"classic":     {opts: []consumer.Option{group, classic}, want: 60},
		"share group": {opts: []consumer.Option{consumer.ShareGroup("g")}, want: 60},
		"the coordinator asks for 15 s": {opts: []consumer.Option{group}, want: 20,
			cluster: []fakebroker.Option{fakebroker.Config("group.consumer.heartbeat.interval.ms", "15000")}},
		"own interval": {opts: []consumer.Option{group, classic, consumer.HeartbeatInterval(3 * time.Second)}, want: 20},
		"own property": {want: 20,
			opts: []consumer.Option{group, classic, consumer.Properties(map[string]string{"heartbeat.interval.ms": "3000"})}},
		"slow coordinator": {opts: []consumer.Option{group}, takes: 2 * time.Second, want: 12},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, c.cluster, func(w *world) {
				if c.takes > 0 {
					w.k.Inject(fault.On(keys...).Delay(c.takes))
				}
				member, err := consumer.New(w.client(), append(c.opts, consumer.Topics("t"))...)
				require.NoError(w, err)
				go member.Run(w.ctx, func(context.Context, consumer.Record) error { return nil }, consumer.DeadLettersPerMinute(10))
				sent := func() (n int64) {
					for _, key := range keys {
						n += w.k.Requests(key)
					}
					return n
				}
				time.Sleep(90 * time.Second)
				before := sent()
				time.Sleep(time.Minute)
				require.EqualValues(w, c.want, sent()-before)
			})
		})
	}
}
