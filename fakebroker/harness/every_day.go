package harness

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/internal/days"
	"github.com/ottla-kafka/ottla/producer"
)

// EveryDay fails the test if a service that consumes a topic loses records, or stalls, on a bad day of its cluster.
// Each day is a subtest with ten minutes of one trouble, and with records before, during and after it:
//
//	brokers      a rolling restart, a crash, a black hole, a blackout, a slow broker, a quota
//	partitions   too few replicas, no leader, a full disk, a missing topic, new partitions, an open transaction
//	groups       no coordinator; a quiet week, in which offsets expire; retention deletes records that were not read
//	security     a lost right; an expired login, if opts have a fakebroker.User
//	the service  it is killed while it processes a record
//
// Each day runs again with a deploy in its middle, in which two processes overlap for a minute.
//
// record returns an input record that carries this id. Its topic gets three partitions, unless opts create it. opts set
// up the cluster, for example with further topics. Leave brokers, listeners, TLS and ACLs to the days.
//
// run is one process of the service, with any Go client. It must connect with client.Cluster(k), or with k.Addrs and
// k.DialContext. It calls done with a record's id when the work for that record is safe, for example in place of the
// write to its database. It must return when ctx ends, and leave no goroutine running. If it returns earlier, it is
// restarted after ten seconds. One call of done takes 15 s, before the kill. Hold no mutex then, or use the overlay:
// a goroutine that waits for a mutex stops virtual time.
//
// Each day logs these figures. If it fails, it also prints the command that repeats it.
//
//	lost       records that were never done, although later ones of their partition were; they fail the day
//	stalled    other records that were not done eight minutes after the trouble; they fail the day
//	repeated   records that were done more than once
//	longest    the longest time from a record's write until it was done
//
// Each day has a process of its own, as each run of [Chaos] has. A service that hangs, spins or panics fails that day.
//
// The days use virtual time, so do not call EveryDay inside synctest.Test. Some clients need the overlay for that:
// see fakebroker/docs/other-clients.md.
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
		Run:         func(ctx context.Context, p *days.Process) error { return run(ctx, p, p.Done) },
	}
	all := days.WithDeploys(days.OfCluster)
	c := nextCall(t)
	if hasJob() {
		serveJob(t, c, func(i int) outcome { return liveDay(t, all[i], service) })
		return
	}

	for i, day := range all {
		if day.Fits != nil && !day.Fits(service) {
			continue
		}
		t.Run(day.Name, func(t *testing.T) {
			o := inProcess(t, c, i)
			if o.End != passed {
				t.Fatalf("%s\n%s", o.Text, repeat(t))
			}
			t.Log(o.Text)
		})
	}
}

// liveDay runs one day in this process.
func liveDay(t *testing.T, day days.Day, service *days.Service) outcome {
	var report dayReport
	b := &bubble{limits: limits{Still: stillLimit}}
	o := b.run(t, func(t *testing.T) error {
		r := days.New(t, day, service)
		r.Live(days.Unfinished)
		report = reportOf(r)
		if len(report.lost)+len(report.stalled) > 0 {
			return errors.New(report.String())
		}
		return nil
	})
	if o.End == passed {
		o.Text = report.String()
	}
	return o
}

// dayReport is what a service has made of a day.
type dayReport struct {
	records, repeated int
	lost, stalled     []*days.Record
	longest           time.Duration
	ends              []error // of the processes that returned before their ctx ended
}

func reportOf(r *days.Run) (report dayReport) {
	movedOn := map[int32]bool{} // partitions in which a later record is done
	for _, rec := range slices.Backward(r.Select(func(rec *days.Record) bool { return !rec.Deleted })) {
		report.records++
		switch {
		case rec.Times > 0:
			movedOn[rec.Partition] = true
			report.longest = max(report.longest, rec.Done-rec.Due)
		case movedOn[rec.Partition]:
			report.lost = append(report.lost, rec)
		default:
			report.stalled = append(report.stalled, rec)
		}
		if rec.Times > 1 {
			report.repeated++
		}
	}
	for _, p := range r.Processes {
		if p.Err != nil {
			report.ends = append(report.ends, p.Err)
		}
	}
	return report
}

// String returns the figures, the first records that failed, and the last error of the service.
func (r dayReport) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "records %d · lost %d · stalled %d · repeated %d · longest %s",
		r.records, len(r.lost), len(r.stalled), r.repeated, r.longest.Round(time.Second))
	describeOldest := func(what string, newestFirst []*days.Record) {
		if n := len(newestFirst); n > 0 {
			rec := newestFirst[n-1]
			fmt.Fprintf(&b, "\n  first %s: id %s in %s-%d, made %s after the start",
				what, rec.ID, rec.Topic, rec.Partition, rec.Made.Round(time.Second))
		}
	}
	describeOldest("lost", r.lost)
	describeOldest("stalled", r.stalled)
	if n := len(r.ends); n > 0 {
		fmt.Fprintf(&b, "\n  processes that ended with an error: %d, the last one with: %v", n, r.ends[n-1])
	}
	return b.String()
}
