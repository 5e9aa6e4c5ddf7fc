//go:build explore

package baddays

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/fakebroker/internal/days"
	"github.com/ottla-kafka/ottla/producer/partition"
)

// day is a day of the cluster or of the application.
type day struct {
	days.Day
	// call is what the database does with a record during the trouble, before it stores it.
	call         func(context.Context, *Cell, *days.Record) error
	registryDown bool
}

const (
	poisonKey = "key-1"
	hotKey    = "key-3"

	callTimeout = 10 * time.Second
)

var (
	errDown = errors.New("the database is down")
	errBad  = errors.New("the database rejects the record")
	errFull = errors.New("429 Too Many Requests")
)

var ofApplication = []day{
	{Day: handlerDay("database_down", days.All, "database"), call: databaseDown},
	{Day: handlerDay("database_slow", days.All, "database"), call: databaseSlow},
	{Day: handlerDay("poison_record", withKey(poisonKey), "database"), call: poison},
	{Day: days.Day{Name: "bad_thousandth", Trouble: rush(50), Shape: crowd, Touches: isThousandth, Errors: []string{"database"}},
		call: rejectThousandth},
	{Day: days.Day{Name: "hung_thousandth", Trouble: rush(200), Shape: crowd, Touches: isThousandth, Errors: []string{"database"},
		Timeout: callTimeout}, call: hangThousandth}, // a rebalance waits for the running calls
	{Day: handlerDay("bad_deploy", days.All, "database"), call: badDeploy},
	{Day: handlerDay("hung_call", withKey(poisonKey)), call: hang},
	{Day: days.Day{Name: "hot_key", Trouble: days.Wait, Shape: heat, Touches: withKey(hotKey)}, call: lockHotRow},
	{Day: handlerDay("limited_api", days.All, "429"), call: limitedAPI},
	{Day: handlerDay("exhausted_api", days.All, "429"), call: exhaustedAPI},
	{Day: handlerDay("registry_down", days.All, "registry"), registryDown: true},
	{Day: days.Day{Name: "backlog", Trouble: backlog, Timeout: time.Minute}},
	{Day: days.Day{Name: "large_records", Trouble: days.Wait, Shape: func(rec *days.Record) { rec.Size = 100_000 }}},
	{Day: days.Day{Name: "gradual_slowdown", AtStart: true, Trouble: slowDown, Shape: growLate}},
}

// allDays returns each day without and with a deploy.
func allDays() (all []day) {
	for _, d := range days.WithDeploys(days.OfCluster) {
		all = append(all, day{Day: d})
	}
	for _, d := range slices.Concat(ofChanges, ofApplication) {
		for _, variant := range days.WithDeploys([]days.Day{d.Day}) {
			d.Day = variant
			all = append(all, d)
		}
	}
	return all
}

// is reports whether the day has one of these troubles.
func (d *day) is(names ...string) bool {
	return matches(strings.Join(names, ","), strings.TrimSuffix(d.Name, days.AndDeploy))
}

// fits reports whether the day can happen to the program.
func (d *day) fits(p *program, s *days.Service) bool {
	switch {
	case d.registryDown:
		return p.topics[0] == topic
	case d.is("hung_thousandth"): // a costly day, for the programs that retry in memory beside other records
		return matches("run+,in_memory+,set_aside+,worker+,transform+,run_share", p.name)
	case d.call != nil && !d.is("hot_key"):
		return p.calls
	}
	return d.Fits == nil || d.Fits(s)
}

func handlerDay(name string, touches func(*days.Run, *days.Record) bool, errs ...string) days.Day {
	return days.Day{Name: name, Trouble: days.Wait, Touches: touches, Errors: errs}
}

func withKey(key string) func(*days.Run, *days.Record) bool {
	return func(_ *days.Run, rec *days.Record) bool { return rec.Key == key }
}

// everySecond selects half of the records, of all keys.
func everySecond(rec *days.Record) bool {
	n, _ := strconv.Atoi(rec.ID)
	return n%2 == 1
}

// databaseDown spares the events that the handler ignores.
func databaseDown(_ context.Context, _ *Cell, rec *days.Record) error {
	if everySecond(rec) {
		return nil
	}
	return errDown
}

func databaseSlow(ctx context.Context, _ *Cell, rec *days.Record) error {
	if everySecond(rec) {
		return nil
	}
	days.Sleep(ctx, 30*time.Second)
	return fmt.Errorf("%w: timeout", errDown)
}

// limitedAPI takes half of the traffic, in bursts of up to five records. All processes share that limit.
func limitedAPI(ctx context.Context, c *Cell, rec *days.Record) (err error) {
	const burst = 5
	each := 2 * time.Hour / time.Duration(days.PerHour)
	c.locked(func() {
		now := c.Run.Now()
		if c.fates[rec].admitted { // with a batch that was refused at a later record
			return
		}
		if c.apiFreeAt-now > (burst-1)*each {
			err = exhaustedAPI(ctx, c, rec)
			return
		}
		c.apiFreeAt = max(c.apiFreeAt, now) + each
	})
	c.note(rec, func(f *fate) { f.admitted = err == nil })
	return err
}

func exhaustedAPI(context.Context, *Cell, *days.Record) error {
	return consumer.Busy(consumer.RetryAfter(errFull, time.Second))
}

func poison(_ context.Context, c *Cell, rec *days.Record) error {
	if rec.Key != poisonKey {
		return nil
	}
	c.note(rec, func(f *fate) { f.bad = true })
	return errBad
}

// rush makes so many records a second that those after a bad one fill a buffer of 1,000 before its attempts are used up.
func rush(rate int) func(*days.Run) {
	return func(r *days.Run) {
		const each = 5
		for range days.Length / (each * time.Second) {
			r.Feed(each * rate)
			time.Sleep(each * time.Second)
		}
	}
}

// crowd gives each record a key of its own, all in one partition.
func crowd(rec *days.Record) {
	topic := &partition.Topic{Partitions: 3}
	for rec.Key = "key-" + rec.ID; partition.Default.Partition(topic, []byte(rec.Key), nil) > 0; {
		rec.Key += "x"
	}
}

func isThousandth(_ *days.Run, rec *days.Record) bool { return strings.HasSuffix(rec.ID, "000") }

func rejectThousandth(_ context.Context, c *Cell, rec *days.Record) error {
	if !isThousandth(c.Run, rec) {
		return nil
	}
	c.note(rec, func(f *fate) { f.bad = true })
	return errBad
}

// hangThousandth makes each attempt of those records run into a timeout. All their attempts need 20 workers.
func hangThousandth(ctx context.Context, c *Cell, rec *days.Record) error {
	if isThousandth(c.Run, rec) {
		days.Sleep(ctx, callTimeout)
	}
	return rejectThousandth(ctx, c, rec)
}

// badDeploy takes each record for invalid. Plain errors for all records are the day database_down.
func badDeploy(_ context.Context, c *Cell, rec *days.Record) error {
	c.note(rec, func(f *fate) { f.bad = true })
	return consumer.Permanent(errBad)
}

// hang makes one call return only when its ctx ends.
func hang(ctx context.Context, c *Cell, rec *days.Record) error {
	if rec.Key != poisonKey || c.hung.Swap(true) {
		return nil
	}
	<-ctx.Done()
	return ctx.Err()
}

func heat(rec *days.Record) {
	if everySecond(rec) {
		rec.Key = hotKey
	}
}

// lockHotRow makes the calls for the hot key a little slower than its records come. A batch locks the row only once.
func lockHotRow(ctx context.Context, c *Cell, rec *days.Record) error {
	if rec.Key == hotKey && !matches("sink+,rows+,files+", c.Program) {
		days.Sleep(ctx, 2*time.Second)
	}
	return ctx.Err()
}

// slowDown raises the time of each Produce request to 1.5 s, within two minutes.
func slowDown(r *days.Run) {
	began := time.Now()
	delay := func(fault.Point) { time.Sleep(min(time.Since(began), 2*time.Minute) / 80) }
	defer r.Cluster.Inject(fault.Produce().OnArrival(delay)).Remove()
	days.Wait(r)
}

// growLate makes records large once the broker is slow. So no earlier burst has shown what the link carries.
func growLate(rec *days.Record) {
	if rec.Made > days.Length/2 {
		rec.Size = 50_000
	}
}

func backlog(r *days.Run) {
	r.Feed(days.PerHour)
	days.Wait(r)
}
