package run

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/txn/stream/internal/machine"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// internalTopics returns the topics of an application with the configs that they need. No retention may delete from
// them, however old the event times are.
func internalTopics(plan *machine.Plan) (topics []admin.NewTopic) {
	add := func(name string, configs map[string]string) {
		configs["message.timestamp.type"] = "CreateTime"
		maps.Copy(configs, plan.Configs)
		maps.DeleteFunc(configs, func(_, value string) bool { return value == "" })
		topics = append(topics, admin.NewTopic{Name: name, Configs: configs})
	}
	topics = append(topics, admin.NewTopic{Name: plan.TasksTopic()})
	for _, f := range plan.Inputs {
		if f.Writer != nil {
			add(f.Topic, map[string]string{"cleanup.policy": "delete", "retention.ms": "-1", "retention.bytes": "-1"})
		}
	}
	for _, s := range plan.Stores {
		add(s.Topic, map[string]string{"cleanup.policy": "compact"})
	}
	return topics
}

// laidOut returns the topics of a layout: the inputs and the internal ones.
func laidOut(plan *machine.Plan) (names []string) {
	for _, t := range internalTopics(plan) {
		names = append(names, t.Name)
	}
	return append(names, plan.Sources...)
}

// describe returns those of some topics that exist.
func describe(ctx context.Context, adm *admin.Admin, names ...string) (map[string]admin.Topic, error) {
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	rows, err := adm.DescribeTopics(ctx, names...)
	if len(rows) != len(names) {
		return nil, fmt.Errorf("looking up the topics: %w", err)
	}
	found := map[string]admin.Topic{}
	for _, t := range rows {
		if t.Err == nil {
			found[t.Name] = t
		} else if !errors.Is(t.Err, errcode.UnknownTopicOrPartition) {
			return nil, fmt.Errorf("looking up the topics: %w", t.Err)
		}
	}
	return found, nil
}

// Exists reports whether a topic with state exists. From then on the client does not auto-create it.
func Exists(ctx context.Context, cl *client.Client, topic string) (bool, error) {
	seam.NeverCreate(cl, topic)
	found, err := describe(ctx, admin.New(cl), topic)
	return len(found) > 0, err
}

// defaultDeleteRetention is Kafka's default of delete.retention.ms.
const defaultDeleteRetention = 24 * 60 * 60 * 1000

func layoutOf(plan *machine.Plan, found map[string]admin.Topic) (*machine.Layout, error) {
	existing := map[string]machine.Topic{}
	for name, t := range found {
		existing[name] = machine.Topic{Partitions: int32(len(t.Partitions)), ID: t.ID, DeleteRetention: defaultDeleteRetention}
	}
	return machine.NewLayout(plan, existing)
}

// Prepare checks that an application fits its topics and its last commits. Then it creates the missing internal topics.
// It also returns the group's offsets.
func Prepare(ctx context.Context, cl *client.Client, plan *machine.Plan) (*machine.Layout, []admin.GroupOffset, error) {
	for _, t := range internalTopics(plan) { // an empty one with the brokers' defaults would hide that it was deleted
		seam.NeverCreate(cl, t.Name)
	}
	adm := admin.New(cl)
	// The offsets come first. Then a store that they name has its topic, also if another instance is just starting.
	offsets, err := adm.ListGroupOffsetsNow(ctx, plan.App)
	if err != nil {
		return nil, nil, fmt.Errorf("reading the offsets of group %q: %w", plan.App, err)
	}
	if err := checkTakeover(ctx, cl, plan, offsets); err != nil {
		return nil, nil, err
	}

	found, err := describe(ctx, adm, laidOut(plan)...)
	if err != nil {
		return nil, nil, err
	}
	layout, err := checkLayout(ctx, cl, plan, found, offsets)
	if err = errors.Join(err, checkHistory(ctx, cl, plan, offsets), checkOutputs(ctx, cl, plan)); err != nil {
		return nil, nil, err
	}
	if err := checkExpiry(ctx, cl, layout, found, offsets); err != nil {
		return nil, nil, err
	}
	if err := checkRoutes(ctx, cl, layout, found, offsets); err != nil {
		return nil, nil, err
	}

	found, err = create(ctx, cl, layout, found)
	if err != nil {
		return nil, nil, err
	}
	layout, err = layoutOf(plan, found)
	if err != nil {
		return nil, nil, err
	}
	configure(ctx, cl, layout)
	return layout, offsets, nil
}

// smallSegment is the segment.bytes that Kafka Streams gives to repartition topics, so that deleted records soon free their
// disk space. Changelogs need it too: brokers never compact the active segment, and each restore reads all of it.
const smallSegment = 50 << 20

// getsSmallSegments reports whether a new internal topic should have them.
func getsSmallSegments(plan *machine.Plan, topic string) bool {
	if _, chosen := plan.Configs["segment.bytes"]; chosen {
		return false
	}
	if strings.HasSuffix(topic, "-changelog") { // brokers refuse a row that is larger than a segment
		largest, _ := strconv.Atoi(plan.Configs["max.message.bytes"])
		return largest <= smallSegment
	}
	return topic != plan.TasksTopic()
}

// usualReplicas returns how many replicas most partitions of a topic have. A partition that is being moved lists more.
func usualReplicas(t admin.Topic) (usual int) {
	counts := map[int]int{}
	for _, p := range t.Partitions {
		counts[len(p.Replicas)]++
	}
	for _, replicas := range slices.Sorted(maps.Keys(counts)) {
		if counts[replicas] > counts[usual] {
			usual = replicas
		}
	}
	return usual
}

// missingTopics returns the internal topics that are not among found. Unless the user has chosen, they get as many
// replicas as the topic that has the most.
func missingTopics(l *machine.Layout, found map[string]admin.Topic) (missing []admin.NewTopic) {
	replicas := 0
	for _, t := range found {
		replicas = max(replicas, usualReplicas(t))
	}
	for _, t := range internalTopics(l.Plan) {
		if _, ok := found[t.Name]; !ok {
			t.Partitions, t.Replicas = int(l.Topics[t.Name].Partitions), cmp.Or(l.Plan.Replicas, replicas)
			missing = append(missing, t)
		}
	}
	return missing
}

// createOnce creates topics, unless they exist. They get small segments if the cluster allows that.
func createOnce(ctx context.Context, adm *admin.Admin, plan *machine.Plan, topics []admin.NewTopic) error {
	try := func(topics []admin.NewTopic) error {
		rows, err := adm.CreateTopics(ctx, topics...)
		if len(rows) == len(topics) {
			err = nil
		}
		for _, t := range rows {
			if !errors.Is(t.Err, errcode.TopicAlreadyExists) {
				err = errors.Join(err, t.Err)
			}
		}
		return err
	}

	tuned := slices.Clone(topics)
	for i, t := range tuned {
		if getsSmallSegments(plan, t.Name) {
			tuned[i].Configs = maps.Clone(t.Configs)
			tuned[i].Configs["segment.bytes"] = strconv.Itoa(smallSegment)
		}
	}

	err := try(tuned)
	// Services refuse a config with various codes. Too few brokers have nothing to do with it.
	if err != nil && seam.Final(err) && !errors.Is(err, errcode.InvalidReplicationFactor) {
		return try(topics)
	}
	return err
}

// create creates the internal topics that are not among found, and returns all topics.
func create(ctx context.Context, cl *client.Client, l *machine.Layout,
	found map[string]admin.Topic) (map[string]admin.Topic, error) {
	missing := missingTopics(l, found)
	if len(missing) == 0 {
		return found, nil
	}
	adm := admin.New(cl)
	ctx, cancel := context.WithTimeout(ctx, cl.Config().APITimeout)
	defer cancel()
	for {
		err := createOnce(ctx, adm, l.Plan, missing)
		if err == nil {
			break
		}
		// A broker that restarts cannot take replicas for a moment.
		final := !errors.Is(err, errcode.InvalidReplicationFactor) && seam.Final(err)
		if final || wait.Sleep(ctx, time.Second) != nil {
			return nil, fmt.Errorf("creating the internal topics (InternalTopics sets their replicas and configs, and "+
				"App.String lists them, if you must create them yourself): %w", err)
		}
	}

	for names := laidOut(l.Plan); ; { // a broker may not know them yet
		found, err := describe(ctx, adm, names...)
		if err == nil && len(found) == len(names) {
			return found, nil
		}
		if err != nil && seam.Final(err) {
			return nil, fmt.Errorf("waiting for the new internal topics: %w", err)
		}
		if waited := wait.Sleep(ctx, 50*time.Millisecond); waited != nil {
			return nil, fmt.Errorf("waiting for the new internal topics: %w", errors.Join(err, waited))
		}
	}
}

// configure sets the configs of internal topics that another program has created, and reads delete.retention.ms. The
// application may lack the rights for that, so a failure is only a warning.
func configure(ctx context.Context, cl *client.Client, l *machine.Layout) {
	topics := internalTopics(l.Plan)[1:]
	var resources []admin.Resource
	for _, t := range topics {
		resources = append(resources, admin.TopicConfigs(t.Name))
	}
	if len(resources) == 0 {
		return
	}

	adm := admin.New(cl)
	rows, err := adm.DescribeConfigs(ctx, resources...)
	var wrong []admin.NewTopic
	for i, row := range rows {
		if text, ok := row.Get("delete.retention.ms"); ok {
			t := l.Topics[topics[i].Name]
			t.DeleteRetention, _ = strconv.ParseInt(text, 10, 64)
			if t.DeleteRetention < 0 { // Redpanda's "never"
				t.DeleteRetention = math.MaxInt64
			}
			l.Topics[topics[i].Name] = t
		}
		differs := func(key string) bool { have, ok := row.Get(key); return ok && have != topics[i].Configs[key] }
		if slices.ContainsFunc(slices.Collect(maps.Keys(topics[i].Configs)), differs) {
			wrong = append(wrong, topics[i])
		}
	}

	if len(wrong) > 0 {
		changed, failed := adm.EnsureTopics(ctx, wrong)
		cl.Logger().Info("kafka streams: setting the configs of internal topics", "application", l.Plan.App, "topics", changed)
		err = errors.Join(err, failed)
	}
	if err != nil && ctx.Err() == nil && !errors.Is(err, errcode.UnknownTopicOrPartition) {
		cl.Logger().Warn("kafka streams: cannot check the configs of the internal topics. Changelogs need cleanup.policy=compact, "+
			"and repartition topics retention.ms=-1", "application", l.Plan.App, "error", err)
	}
}

// autoCreateWait is how long a missing output may take to be created by the brokers.
const autoCreateWait = 5 * time.Second

func checkOutputs(ctx context.Context, cl *client.Client, plan *machine.Plan) error {
	if len(plan.Outputs) == 0 {
		return nil
	}
	found, err := describe(ctx, admin.New(cl), plan.Outputs...)
	missing := slices.DeleteFunc(slices.Clone(plan.Outputs), func(name string) bool { _, ok := found[name]; return ok })
	if err != nil || len(missing) == 0 {
		return err
	}
	seam.AddTopics(cl, missing...)
	defer seam.RemoveTopics(cl, missing...)
	seam.NeedTopics(cl, missing...)
	limited, cancel := context.WithTimeout(ctx, autoCreateWait)
	defer cancel()
	if _, err := cl.AwaitTopics(limited, missing...); err != nil {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		return fmt.Errorf("the output topics %q do not exist: create them", missing)
	}
	return nil
}

// checkTopics fails if a topic of the layout was replaced, or has more partitions.
func (i *instance) checkTopics(ctx context.Context) error {
	names := laidOut(i.layout.Plan)
	found, err := describe(ctx, i.adm, names...)
	if err != nil {
		return err
	}
	for _, name := range names {
		switch now, exists := found[name]; {
		case !exists: // a broker that has just started may not know it
			i.log.Warn("kafka streams: a topic of the application does not exist any more", "topic", name)
		case now.ID != i.layout.Topics[name].ID:
			return fmt.Errorf("the topic %q was deleted and created again", name)
		default:
			err = cmp.Or(err, i.checkGrowth(name, now))
		}
	}
	return err
}

func (i *instance) checkGrowth(name string, now admin.Topic) error {
	if int32(len(now.Partitions)) > i.layout.Topics[name].Partitions {
		return fmt.Errorf("%w: %q has %d", errGrown, name, len(now.Partitions))
	}
	return nil
}
