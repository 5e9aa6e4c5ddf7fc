package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/ottla-kafka/ottla/wire/errcode"
)

// EnsureOption is an option of EnsureTopics.
type EnsureOption func(*ensuring)

// DryRun changes nothing. The brokers check the changes, and the rows report what EnsureTopics would do.
func DryRun() EnsureOption { return func(e *ensuring) { e.dryRun = true } }

// EnsuredTopic is a row of EnsureTopics.
type EnsuredTopic struct {
	Name    string
	Created bool              // the topic was missing and was created
	Changed []TopicDifference // the settings that were changed; all settings of a new topic
	Left    []TopicDifference // the settings that differ and were not changed
	DryRun  bool              // nothing was done: Created and Changed report what would happen
	Err     error             // nil if all changes were made; Changed lists those made before the error
}

// TopicDifference is one setting in which a topic differs from its NewTopic.
type TopicDifference struct {
	Name  string // "partitions", "replicas", or the name of a configuration
	Found string // the value of the topic; empty if it had none
	Asked string // the value of the NewTopic; empty if it has none
}

// String returns one line with the changes, the differences that remain, and the error.
func (t EnsuredTopic) String() string {
	var parts []string
	switch {
	case t.Created:
		parts = append(parts, t.verb("created", "would be created")+" with "+
			differences(t.Changed, func(d TopicDifference) string { return d.Name + "=" + d.Asked }))
	case len(t.Changed) > 0:
		parts = append(parts, t.verb("changed ", "would change ")+differences(t.Changed, func(d TopicDifference) string {
			return fmt.Sprintf("%s from %s to %s", d.Name, cmp.Or(d.Found, "nothing"), d.Asked)
		}))
	case t.Err == nil:
		parts = append(parts, "nothing to change")
	}
	if len(t.Left) > 0 {
		parts = append(parts, "left alone: "+differences(t.Left, func(d TopicDifference) string {
			if d.Asked == "" {
				return fmt.Sprintf("%s=%s (not requested)", d.Name, d.Found)
			}
			return fmt.Sprintf("%s=%s (requested %s)", d.Name, d.Found, d.Asked)
		}))
	}
	if t.Err != nil {
		parts = append(parts, t.Err.Error())
	}
	return t.Name + ": " + strings.Join(parts, "; ")
}

func (t EnsuredTopic) verb(done, would string) string {
	if t.DryRun {
		return would
	}
	return done
}

func differences(list []TopicDifference, words func(TopicDifference) string) string {
	out := make([]string, len(list))
	for i, d := range list {
		out[i] = words(d)
	}
	return strings.Join(out, ", ")
}

// EnsureTopics creates missing topics, adds missing partitions, and sets the configurations that have another value. Call it
// when a service starts. If nothing differs, it changes nothing. Several instances may call it at the same time.
//
// EnsureTopics never removes partitions, never changes the number of replicas, and never resets a configuration that Configs
// does not name. It reports these differences in Left. If Partitions or Replicas is zero, any number is right. Assignment
// places new partitions only.
//
// After partitions are added, new records of a key may go to another partition than the older ones.
//
// The result has one row for each topic, in the same order. Configurations are changed as by AlterConfigs.
func (a *Admin) EnsureTopics(ctx context.Context, topics []NewTopic, opts ...EnsureOption) ([]EnsuredTopic, error) {
	e := &ensuring{a: a, topics: topics, rows: make([]EnsuredTopic, len(topics))}
	for _, o := range opts {
		if o != nil {
			o(e)
		}
	}
	times := map[string]int{}
	for i, t := range topics {
		e.rows[i] = EnsuredTopic{Name: t.Name, DryRun: e.dryRun}
		times[t.Name]++
	}
	e.errs = a.rounds(ctx, len(topics), e.retriable, func(ctx context.Context, left []int, errs []error) {
		e.errs = errs
		setAll(errs, left, nil)
		for _, i := range left {
			if name := topics[i].Name; times[name] > 1 {
				errs[i] = &Error{Op: "ensure topic", What: name, Code: errcode.InvalidRequest,
					Message: fmt.Sprintf("the topic is in the list %d times", times[name])}
			}
		}
		missing, existing := e.find(ctx, e.withoutError(left))
		a.together(func() { e.create(ctx, missing) }, func() {
			e.grow(ctx, existing)
			e.configure(ctx, existing)
		})
	})
	for i, err := range e.errs {
		e.rows[i].Err = err
	}
	return e.rows, outcome(ctx, e.errs)
}

// retriable reports whether another round may succeed. Another instance may have just created the topic or added
// partitions, which the describing broker does not know yet. INVALID_PARTITIONS has other causes too, so it is retried
// only a few times.
func (e *ensuring) retriable(err error, round int) bool {
	return errors.Is(err, errcode.TopicAlreadyExists) || (errors.Is(err, errcode.InvalidPartitions) && e.grown < unknownRounds) || transient(err, round)
}

// ensuring is the state of one call of EnsureTopics. Its methods take indexes of topics, and write to rows and errs.
type ensuring struct {
	a      *Admin
	dryRun bool
	topics []NewTopic
	rows   []EnsuredTopic
	errs   []error
	grown  int // number of requests for more partitions
}

// found holds the existing topics by index.
type found map[int]foundTopic

type foundTopic struct {
	Topic
	configs ResourceConfigs
}

func (f found) indexes() []int { return slices.Sorted(maps.Keys(f)) }

// withoutError returns the indexes in some that have no error.
func (e *ensuring) withoutError(some []int) []int {
	return slices.DeleteFunc(slices.Clone(some), func(i int) bool { return e.errs[i] != nil })
}

// find looks up which topics exist, and their configurations.
func (e *ensuring) find(ctx context.Context, some []int) (missing []int, existing found) {
	names, resources := make([]string, len(some)), make([]Resource, len(some))
	for n, i := range some {
		names[n], resources[n] = e.topics[i].Name, TopicConfigs(e.topics[i].Name)
	}
	var described []Topic
	var configs []ResourceConfigs
	e.a.together( // errors are in the rows
		func() { described, _ = e.a.DescribeTopics(ctx, names...) },
		func() { configs, _ = e.a.DescribeConfigs(ctx, resources...) })
	existing = found{}
	for n, i := range some {
		switch err := described[n].Err; {
		case errors.Is(err, errcode.UnknownTopicOrPartition):
			missing = append(missing, i)
		case err != nil:
			e.errs[i] = err
		default:
			existing[i] = foundTopic{described[n], configs[n]}
		}
	}
	return missing, existing
}

// create creates topics.
func (e *ensuring) create(ctx context.Context, missing []int) {
	if len(missing) == 0 {
		return
	}
	created, _ := e.a.createTopics(ctx, at(e.topics, missing), e.dryRun) // errors are in the rows
	for n, i := range missing {
		e.errs[i] = created[n].Err
		if e.errs[i] != nil {
			continue
		}
		row, t := &e.rows[i], e.topics[i]
		row.Created = true
		// Brokers before 2.4 do not return the numbers, but they require them in the request.
		row.Changed = []TopicDifference{
			{Name: "partitions", Asked: strconv.Itoa(cmp.Or(max(created[n].Partitions, 0), t.partitions()))},
			{Name: "replicas", Asked: strconv.Itoa(cmp.Or(max(created[n].Replicas, 0), t.replicas()))},
		}
		for _, name := range slices.Sorted(maps.Keys(t.Configs)) {
			row.Changed = append(row.Changed, TopicDifference{Name: name, Asked: t.Configs[name]})
		}
	}
}

// partitions is the wanted number of partitions. 0 leaves it to the broker.
func (t NewTopic) partitions() int { return max(t.Partitions, len(t.Assignment)) }

// replicas is the wanted number of replicas. 0 leaves it to the broker.
func (t NewTopic) replicas() int {
	n := t.Replicas
	for _, brokers := range t.Assignment {
		n = max(n, len(brokers))
	}
	return n
}

// grow adds missing partitions. It reports extra partitions and other numbers of replicas in Left.
func (e *ensuring) grow(ctx context.Context, existing found) {
	var small []int
	var more []MorePartitions
	for _, i := range existing.indexes() {
		e.rows[i].Left = nil // drop the result of the previous round
		t, has := e.topics[i], len(existing[i].Partitions)
		switch wanted := t.partitions(); {
		case wanted > has:
			m := MorePartitions{Topic: t.Name, Total: wanted}
			for p := has; len(t.Assignment) > 0 && p < wanted; p++ {
				m.Assignment = append(m.Assignment, t.Assignment[int32(p)])
			}
			small, more = append(small, i), append(more, m)
		case wanted > 0 && wanted < has:
			e.leave(i, "partitions", strconv.Itoa(has), strconv.Itoa(wanted))
		}
		if wanted, has := t.replicas(), existing[i].Replicas(); wanted > 0 && wanted != has {
			e.leave(i, "replicas", strconv.Itoa(has), strconv.Itoa(wanted))
		}
	}
	if len(small) == 0 {
		return
	}
	e.grown++
	grown, _ := e.a.createPartitions(ctx, more, e.dryRun) // errors are in the rows
	for n, i := range small {
		e.errs[i] = grown[n].Err
		if e.errs[i] == nil {
			e.rows[i].Changed = append(e.rows[i].Changed, TopicDifference{"partitions", strconv.Itoa(len(existing[i].Partitions)), strconv.Itoa(more[n].Total)})
		}
	}
}

func (e *ensuring) leave(i int, name, found, wanted string) {
	e.rows[i].Left = append(e.rows[i].Left, TopicDifference{name, found, wanted})
}

// configure sets configurations that differ. It reports those that Configs does not name in Left.
func (e *ensuring) configure(ctx context.Context, existing found) {
	some := e.withoutError(existing.indexes())
	var changes []ConfigChange
	differ := map[Resource][]TopicDifference{}
	for _, i := range some {
		t, has := e.topics[i], existing[i].configs
		if has.Err != nil {
			if len(t.Configs) > 0 || !errors.Is(has.Err, errcode.TopicAuthorizationFailed) { // without Configs there is nothing to check
				e.errs[i] = has.Err
			}
			continue
		}
		for _, name := range slices.Sorted(maps.Keys(t.Configs)) {
			if value, set := has.Get(name); !set || !sameValue(value, t.Configs[name]) {
				differ[has.Resource] = append(differ[has.Resource], TopicDifference{name, value, t.Configs[name]})
				changes = append(changes, ConfigChange{Resource: has.Resource, Name: name, Value: t.Configs[name]})
			}
		}
		for _, c := range has.Entries {
			if _, wanted := t.Configs[c.Name]; !wanted && c.Source == SourceTopic {
				e.leave(i, c.Name, text(c.Value), "")
			}
		}
	}
	if len(changes) == 0 {
		return
	}
	altered, _ := e.a.alterConfigs(ctx, changes, e.dryRun) // errors are in the rows
	errs := byName(altered, func(r AlteredConfigs) Resource { return r.Resource })
	for _, i := range some {
		topic := existing[i].configs.Resource
		if differ[topic] == nil {
			continue
		}
		e.errs[i] = errs[topic].Err
		if e.errs[i] == nil {
			e.rows[i].Changed = append(e.rows[i].Changed, differ[topic]...)
		}
	}
}

// sameValue reports whether two values of a configuration mean the same to a broker, which may return a value in another form
// than it was set: "TRUE" and "true", "1e3" and "1000.0", "compact, delete" and "compact,delete".
func sameValue(x, y string) bool {
	xs, ys := strings.Split(x, ","), strings.Split(y, ",")
	return slices.EqualFunc(xs, ys, func(x, y string) bool {
		x, y = strings.TrimSpace(x), strings.TrimSpace(y)
		isBool := strings.EqualFold(x, "true") || strings.EqualFold(x, "false")
		if x == y || (strings.EqualFold(x, y) && isBool) {
			return true
		}
		if m, err := strconv.ParseInt(x, 10, 64); err == nil { // a float cannot hold every int64
			if n, err := strconv.ParseInt(y, 10, 64); err == nil {
				return m == n
			}
		}
		m, err1 := strconv.ParseFloat(x, 64)
		n, err2 := strconv.ParseFloat(y, 64)
		return err1 == nil && err2 == nil && m == n
	})
}
