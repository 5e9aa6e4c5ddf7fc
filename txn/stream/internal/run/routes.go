package run

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/txn/stream/internal/machine"
	"github.com/ottla-kafka/ottla/txn/stream/internal/placement"
)

// sampledRows is how many of the last records of each partition of a changelog checkRoutes reads.
const sampledRows = 2000

// checkRoutes fails if a repartition was added or removed before a store, and the store's rows are not where their
// keys will now arrive. found are the topics that exist.
func checkRoutes(ctx context.Context, cl *client.Client, l *machine.Layout, found map[string]admin.Topic,
	offsets []admin.GroupOffset) error {
	dropped := slices.ContainsFunc(offsets, func(o admin.GroupOffset) bool { return namesLeft(l.Plan, o) })
	var errs []error
	for _, route := range l.Plan.Routes() {
		feed, partitions := route.Feed, l.Topics[route.Store.Topic].Partitions
		_, hasState := found[route.Store.Topic]
		isRead := slices.ContainsFunc(offsets, func(o admin.GroupOffset) bool { return o.Topic == feed.Topic })
		added, removed := feed.Writer != nil && !isRead, feed.Writer == nil && dropped
		changed := added || removed
		if !hasState || partitions == 1 || !changed {
			continue
		}
		format := route.Store.Keys
		if added {
			format = feed.Keys()
		}
		rows, whole, err := rowsOf(ctx, cl, route.Store, partitions, format)
		place := murmur2(partitions)
		if removed && err == nil {
			var keys sample
			_, keys, err = sampleOf(ctx, cl, feed, min(partitions, sampledPartitions), format)
			place = keys.place
		}
		wrong, of := 0, 0
		for _, part := range rows { // a key that has moved has rows in two partitions
			w, n := part.misplaced(place)
			wrong, of = wrong+w, of+n
		}
		certain := added && whole && wrong > 0
		if certain || placement.Systematic(wrong, of) {
			err = fmt.Errorf("the records of the store %q now come through the topic %q, which moves %d of %d sampled "+
				"keys away from their state. Reset the application with %s and start this version again, or go back to "+
				"the former way. If you keep a new Repartition, first add one to each input that is joined or merged with "+
				"its stream",
				route.Store.Name, feed.Topic, wrong, of, l.Plan.ResetCommand())
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// rowsOf returns the keys of recent rows of a store in a format, for each partition.
func rowsOf(ctx context.Context, cl *client.Client, s *machine.Store, partitions int32,
	format machine.Keys) (rows map[int32]sample, whole bool, err error) {
	type row struct {
		partition int32
		key       string
	}
	alive := map[row]bool{}
	whole, err = newest(ctx, cl, s.Topic, partitions, int(partitions), sampledRows, func(r *consumer.Record) {
		alive[row{r.Partition, string(r.Key)}] = r.Value != nil && len(r.Key) >= s.Suffix
	})

	rows = map[int32]sample{}
	for r, exists := range alive {
		if !exists {
			continue
		}
		key, ok := s.Keys.Respell(nil, []byte(r.key[:len(r.key)-s.Suffix]), format)
		if rows[r.partition] == nil {
			rows[r.partition] = sample{}
		}
		if ok {
			rows[r.partition][string(key)] = r.partition
		}
	}
	return rows, whole, err
}

// namesLeft reports whether an offset or its notes are about a repartition topic that is no longer read.
func namesLeft(plan *machine.Plan, o admin.GroupOffset) bool {
	if o.Topic != plan.TasksTopic() {
		return isLeft(plan, o.Topic)
	}
	m, _ := machine.ParseMetadata(o.Metadata) // checkHistory has reported an error
	return slices.ContainsFunc(m.Inputs(), func(topic string) bool { return isLeft(plan, topic) })
}

// isLeft reports whether a topic has the name of a repartition topic of the application, which no longer reads it.
func isLeft(plan *machine.Plan, topic string) bool {
	reads := slices.ContainsFunc(plan.Inputs, func(f *machine.Feed) bool { return f.Topic == topic })
	return !reads && strings.HasPrefix(topic, plan.App+"-") && strings.HasSuffix(topic, "-repartition")
}
