package harness

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/internal/days"
	"github.com/ottla-kafka/ottla/producer"
)

// EveryDay fails the test if a service that consumes a topic loses records, or stalls, on a bad day. Each day is a
// subtest with ten minutes of one trouble, and with records before, during and after it:
//
//	brokers      a rolling restart, a crash, a black hole, a blackout, a slow broker, a quota
//	partitions   too few replicas, no leader, a full disk, a missing topic, new partitions, an open transaction
//	groups       no coordinator; a quiet week, in which offsets expire; retention deletes records that were not read
//	security     a lost right to read, or to write; an expired login, if opts have a fakebroker.User
//	the service  it is killed while it processes a record; its database fails or hangs, if it uses [CallDatabase]
//
// Each day runs again with a deploy in its middle. A new process joins while records come steadily. After a minute, the
// ctx of the old one ends while it has records in progress. The troubles of writing hit the topics that the service has
// written to before the trouble. That begins after a minute, or when the first record is done.
//
// record returns an input record that carries this id. Its topic gets three partitions, unless opts create it. opts set
// up the cluster, for example with further topics. Leave brokers, listeners, TLS and ACLs to the days.
//
// run is one process of the service, with any Go client. It must connect with client.Cluster(k), or with k.Addrs and
// k.DialContext. It must return when ctx ends. If it returns earlier, it is restarted after ten seconds. Its connections
// are cut when it returns, so processes cannot share a client. Goroutines that it leaves are listed, and fail no day.
//
// run calls done with a record's id when the work for that record is safe: in place of the write to its database, or
// right after it, and before it commits the record. If it writes idempotently, it need not call done for a record that
// it skips, unless the first attempt may still run. One call of done takes 15 s, before the kill. Hold no mutex then, or
// use the overlay: a goroutine that waits for a mutex stops virtual time.
//
// Each day logs these figures:
//
//	lost       records that were never done, although later ones of their partition were; they fail the day
//	stalled    other records that were not done when the service made no more progress; they fail the day
//	repeated   records that were done more than once
//	longest    the longest time from a record's write until it was done
//
// A slow service passes. After the traffic, a day waits until no record was done for six minutes, plus the time that the
// first record took. It waits an hour for a service that has done none.
//
// A record is neither lost nor stalled if a copy of it waits in a topic that was empty before the trouble, such as a
// dead-letter topic.
//
// A failed day also prints its records, a part of the service's log, and the command that repeats it. The log is the
// standard output and error, and t.Log. If the first day fails, which has no trouble, no other day runs.
//
// Each day has a process of its own, as each run of [Chaos] has. A service that hangs, spins or panics fails that day.
//
// The days use virtual time, so do not call EveryDay inside synctest.Test, and let run listen on no socket. Some clients
// need the overlay. fakebroker/docs/days.md has a whole service, and lists what the days do not test.
func EveryDay(
	t *testing.T,
	record func(id string) producer.Record,
	run func(ctx context.Context, k client.ClusterSource, done func(id string)) error,
	opts ...fakebroker.Option,
) {
	t.Helper()
	service := &days.Service{
		Cluster:     opts,
		Topics:      []string{record("0").Topic},
		Coordinated: true,
		Message:     func(r *days.Record) producer.Record { return record(r.ID) },
		Run: func(ctx context.Context, p *days.Process) (err error) {
			labeled(ctx, processLabel(p), func(ctx context.Context) { err = run(ctx, p, p.Done) })
			return err
		},
		Foreign: true,
		Log:     func(event string) { fmt.Fprintln(os.Stderr, "[harness]", event) },
	}
	all := days.WithDeploys(slices.Concat(days.OfCluster, days.OfForeign))
	c := nextCall(t)
	if hasJob() {
		serveJob(t, c, func(i int) outcome { return liveDay(t, all[i], *service) })
		return
	}

	for i, day := range all {
		if day.Fits != nil && !day.Fits(service) {
			continue
		}
		hopeless := false
		t.Run(day.Name, func(t *testing.T) {
			o := inProcess(t, c, i, "-test.v") // so that t.Log prints at once
			switch {
			case o.End != passed:
				hopeless = o.Unfit || i == 0
				t.Fatalf("%s%s\n%s", o.Text, o.log, repeat(t))
			case o.Skipped:
				t.Skip(o.Text)
			}
			t.Log(o.Text)
		})
		if hopeless {
			t.Logf("no day runs after %s, since each would fail in the same way", day.Name)
			return
		}
	}
}

// CallDatabase gives the database of a service to [EveryDay]. Call it before each read or write, with the ctx of that
// operation and the k that run has got. If it returns an error, return that in place of the operation:
//
//	func (s *fakeStore) Insert(ctx context.Context, o Order) error {
//		if err := harness.CallDatabase(ctx, s.k); err != nil {
//			return err
//		}
//		s.done(o.ID)
//		return nil
//	}
//
// A call takes 20 ms of virtual time, so hold no mutex during it. It returns the error of ctx if that ends first. On the
// day database_down it fails with an error that wraps syscall.ECONNREFUSED: in the first minute a third of the calls,
// and then all. On the day database_hangs it waits until ctx or the trouble ends. In a killed process it always fails.
//
// With a k that is not from EveryDay, it returns ctx.Err() at once.
func CallDatabase(ctx context.Context, k client.ClusterSource) error {
	if p, ok := k.(*days.Process); ok {
		return p.CallDatabase(ctx)
	}
	return ctx.Err()
}

// dayLabel marks the goroutines of the day's own clients.
const dayLabel = "the_day_itself"

func processLabel(p *days.Process) string { return fmt.Sprintf("process_%d_of_the_service", p.Number) }

// liveDay runs one day in this process.
func liveDay(t *testing.T, day days.Day, service days.Service) outcome {
	var logSizes sync.Map // the id of a record → the size of the output when it was made
	message := service.Message
	service.Message = func(rec *days.Record) producer.Record {
		logSizes.Store(rec.ID, sizeOf(os.Stderr))
		return message(rec)
	}

	b := &bubble{limits: limits{Still: stillLimit}}
	b.hide(dayLabel)
	reports := make(chan *dayReport, 1)
	o := b.run(t, func(t *testing.T) error {
		var report *dayReport
		labeled(t.Context(), dayLabel, func(context.Context) {
			r := days.New(t, day, &service)
			r.Live(owed)
			report = reportOf(r)
		})
		reports <- report
		if report.killed != nil {
			b.hide(dayLabel, processLabel(report.killed))
		}
		if report.firstFailed() != nil {
			return errors.New(report.String())
		}
		return nil
	})
	if len(reports) == 0 { // the day has not come to its end
		return o
	}

	report := <-reports
	if first := report.firstFailed(); first != nil {
		size, _ := logSizes.Load(first.ID)
		o.LogAt = size.(int64)
		return o
	}
	if o.End != passed && o.End != leaked {
		return o
	}
	text := report.String()
	if left := b.goroutines(); left != "" {
		text += "\n  the service has left goroutines, which the end of its process would stop" + strings.ReplaceAll(left, "\n", "\n  ")
	}
	return outcome{Text: text, Skipped: report.run.Lacking != ""}
}
