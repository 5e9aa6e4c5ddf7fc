package harness_test

import (
	"context"
	"math/rand/v2"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
)

// misfortunes are those of clients and requests, and some that need several brokers. Outages end with ctx.
func (c *several) misfortunes(ctx context.Context) []misfortune {
	list := slices.DeleteFunc(slices.Clone(all), func(m misfortune) bool {
		return strings.HasPrefix(m.name, "crash") || strings.HasPrefix(m.name, "restart") // only outages end brokers
	})
	for range 3 {
		list = append(list, misfortune{"move a partition", c.move},
			misfortune{"an outage at a request", func(_ *seededRun, r *rand.Rand) { c.atRequest(ctx, r) }})
	}
	if c.budget == processes {
		list = append(list, misfortune{"a log dir fails", func(_ *seededRun, r *rand.Rand) { c.loseDir(ctx, r) }})
	}
	return list
}

// play begins outages, unless their time is over.
func (c *several) play(ctx context.Context, s ...fakebroker.Outage) {
	if c.tr.isCalm() {
		return
	}
	c.tr.note("%s", fakebroker.Schedule(s))
	c.outages.Add(1)
	wait := c.tr.k.Play(ctx, s)
	go func() { // ends with the outages
		defer c.outages.Add(-1)
		if err := wait(); err != nil {
			c.tr.find("outages do not end: %v", err)
		}
	}()
}

// atRequest has a broker fail in the middle of a transaction.
func (c *several) atRequest(ctx context.Context, r *rand.Rand) {
	kinds := []fakebroker.Trouble{fakebroker.SplitOff, fakebroker.Paused, fakebroker.Killed}
	if c.budget == onePowerCut {
		kinds = kinds[:2]
	}
	is, lasts := kinds[r.IntN(len(kinds))], time.Duration(r.IntN(7000))*time.Millisecond
	hook := []func(fault.Rule, func(fault.Point)) fault.Rule{fault.Rule.OnArrival, fault.Rule.OnAnswer}[r.IntN(2)]
	c.tr.inject(hook(fault.On(writing...).After(r.IntN(8)).Times(1), func(p fault.Point) {
		c.play(ctx, fakebroker.Outage{For: lasts, Broker: p.Broker, Is: is})
	}))
}

// loseDir breaks the second log dir of a broker, if it has one, until the broker restarts.
func (c *several) loseDir(ctx context.Context, r *rand.Rand) {
	id := 1 + r.Int32N(int32(c.brokers))
	broken := c.tr.k.InjectDisk(fakebroker.DiskFault{Broker: id, Dir: "second", Op: fakebroker.DiskWrite, Err: syscall.EIO})
	time.Sleep(2 * time.Second)
	if broken.Heal(); broken.Hits() > 0 {
		c.reach("a log dir fails")
		c.play(ctx, fakebroker.Outage{At: 3 * time.Second, Broker: id, Is: fakebroker.Stopped})
	}
}

func (c *several) move(tr *seededRun, r *rand.Rand) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	topic, p, to := trialTopics[r.IntN(len(trialTopics))], r.Int32N(2), r.Perm(c.brokers)
	if tr.k.Reassign(ctx, topic, p, int32(to[0]+1), int32(to[1]+1), int32(to[2]+1)) == nil { // else it takes longer, or never happens
		_ = tr.k.MoveLeader(ctx, topic, p, int32(to[0]+1))
	}
}

// scratch is a topic that loses records on purpose. No invariant checker watches it, but its replicas must agree at the
// end.
const scratch = "scratch"

// janitor writes to scratch, compacts it, deletes its records, deletes it and makes it again. Any of that may fail.
func (c *several) janitor(l *life) error {
	cl, done, err := l.client()
	if err != nil {
		return err
	}
	defer done()
	p, err := producer.New(cl, eager...)
	if err != nil {
		return err
	}
	defer l.closes(p.Shutdown)
	r, adm := l.tr.random(l.id), admin.New(cl)
	for ; !l.tr.isCalm(); l.sleep(time.Duration(r.IntN(2000)) * time.Millisecond) {
		ctx, cancel := context.WithTimeout(l.ctx, 2*time.Second)
		_, _ = adm.CreateTopics(ctx, admin.NewTopic{Name: scratch, Partitions: 1, Configs: map[string]string{"cleanup.policy": "compact,delete"}})
		for range 3 {
			_ = p.Submit(ctx, producer.Record{Topic: scratch, Key: []byte{byte(r.IntN(4))}, Value: []byte("x")}, nil)
		}
		_ = p.Flush(ctx)
		switch r.IntN(6) {
		case 0:
			_, _ = adm.DeleteTopics(ctx, scratch)
		case 1, 2:
			o, _ := l.tr.k.Offsets(scratch, 0)
			_, _ = adm.DeleteRecords(ctx, map[admin.TopicPartition]int64{{Topic: scratch}: max(0, o.HighWatermark-r.Int64N(3))})
			_ = l.tr.k.ApplyRetention(ctx, scratch)
		case 3:
			_ = l.tr.k.Compact(ctx, scratch)
		}
		cancel()
	}
	return nil
}
