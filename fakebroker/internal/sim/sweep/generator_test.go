//go:build explore

package sweep

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

// A generator makes requests. It fills each field by its name, with what earlier responses have said.
type generator struct {
	*rand.Rand
	mistakes float64 // the share of values that are wrong
	brokers  int
	step     int
	subject

	topicIDs     map[string]wire.UUID
	members      map[string][]*member // by group
	producers    map[string]producerID
	sequences    map[string]int32
	hmac         []byte // of the last delegation token
	fetchSession struct{ id, epoch int32 }
}

// A subject is what the fields of one request have named so far. Its later fields fit that.
type subject struct {
	api, group, topic, txn string
	config                 string
	version                int16
	partition              int32
	resource               int8
	sender                 *member
}

type member struct {
	id           string
	instance     *string
	epoch        int32
	sessionEpoch int32 // of its share session
	partitions   []message.ConsumerGroupHeartbeatRequestTopicPartitions
	tasks        []message.StreamsGroupHeartbeatRequestTaskIds
}

type producerID struct {
	id    int64
	epoch int16
}

func newGenerator(r *rand.Rand) *generator {
	g := &generator{Rand: r, topicIDs: map[string]wire.UUID{}, members: map[string][]*member{},
		producers: map[string]producerID{}, sequences: map[string]int32{}}
	g.mistakes = pick(g, 0.01, 0.04, 0.12)
	g.brokers = pick(g, 1, 1, 1, 1, 3)
	return g
}

func pick[T any](g *generator, all ...T) T { return all[g.IntN(len(all))] }

// mostly returns the right value, or sometimes one of the wrong ones.
func mostly[T any](g *generator, right T, wrong ...T) T {
	if g.Float64() < g.mistakes {
		return pick(g, wrong...)
	}
	return right
}

// next returns a request of an API, and a version that can encode it.
func (g *generator) next(api string) (message.Request, int16) {
	key := keyOf(api)
	low, high, _ := wire.BrokerVersions(key)
	high = min(high, wire.LatestStable(key))
	switch key {
	case wire.KeyProduce:
		low = 3
	case wire.KeyAddPartitionsToTxn: // later versions are for brokers
		high = 3
	}
	g.subject = subject{api: api, topic: "a", version: pick(g, high, low+int16(g.IntN(int(high-low+1))))}

	req := message.NewRequest(key)
	g.fill(reflect.ValueOf(req).Elem(), "", "")
	g.reconcile(req)
	for { // only the fields of this version stay
		_, err := req.AppendTo(nil, g.version)
		if err == nil || !resetNamedField(req, err.Error()) {
			return req, g.version
		}
	}
}

// member returns the sender of the current request. It is often a new one if the request can join a group.
func (g *generator) member() *member {
	if g.sender != nil {
		return g.sender
	}
	known := g.members[g.group]
	joins := strings.HasSuffix(g.api, "GroupHeartbeat") || g.api == "JoinGroup"
	if len(known) > 0 && (!joins || g.IntN(5) > 0) {
		g.sender = known[max(0, len(known)-1-g.IntN(3))]
		return g.sender
	}

	g.sender = &member{instance: pick(g, nil, nil, nil, nil, new("i0"), new("i1"))}
	switch {
	case strings.HasPrefix(g.api, "Share"):
		g.sender.id = wire.UUID{1, byte(g.step >> 8), byte(g.step)}.String()
	case g.api != "JoinGroup":
		g.sender.id = fmt.Sprintf("m%04d", g.step)
	}
	return g.sender
}

var (
	// untouched are the fields that only brokers set.
	untouched = []string{"ReplicaState", "HighWatermark", "ClusterId"}
	// rareLists are empty or null in most requests.
	rareLists = strings.Fields(`Assignments Configs ForgottenTopicsData AcknowledgementBatches ConfigurationKeys Deletions
		SourceTopicRegex StateChangelogTopics RepartitionSinkTopics RepartitionSourceTopics CopartitionGroups TopicConfigs
		ClientTags TaskOffsets TaskEndOffsets StatesFilter TypesFilter StateFilters ProducerIdFilters StandbyTasks WarmupTasks`)
	rareFlags = []string{"ValidateOnly", "ShutdownApplication", "Enable2Pc", "KeepPreparedTxn", "IsRenewAck", "Remove"}
)

// fill sets a field. parent is the name of the field that holds its struct.
func (g *generator) fill(v reflect.Value, name, parent string) {
	switch v.Kind() {
	case reflect.Struct:
		g.fillStruct(v, name)
	case reflect.Pointer:
		g.fillPointer(v, name, parent)
	case reflect.Slice:
		g.fillSlice(v, name, parent)
	case reflect.Array:
		if name == "TopicId" {
			v.Set(reflect.ValueOf(mostly(g, g.topicIDs[g.topic], wire.UUID{}, wire.UUID{9, 9})))
		}
	case reflect.String:
		v.SetString(g.text(name, parent))
	case reflect.Bool:
		v.SetBool(g.IntN(2) == 0 && (!slices.Contains(rareFlags, name) || g.IntN(8) == 0))
	case reflect.Float64:
		v.SetFloat(mostly(g, pick(g, 1e6, 1000, 10), 0, -1, 0.5, 1e300, 1))
	case reflect.Uint16:
		v.SetUint(1)
	default:
		v.SetInt(g.number(name, parent))
	}
}

func setDefaults(v reflect.Value) {
	if d, ok := v.Addr().Interface().(interface{ SetDefaults() }); ok {
		d.SetDefaults()
	}
}

func (g *generator) fillStruct(v reflect.Value, name string) {
	setDefaults(v)
	hasTopic := false
	for i := range v.NumField() {
		f := v.Type().Field(i)
		if !f.IsExported() || f.Type == reflect.TypeFor[wire.Tags]() || slices.Contains(untouched, f.Name) {
			continue
		}
		if f.Name == "TopicId" && !hasTopic {
			g.pickTopic()
		}
		g.fill(v.Field(i), f.Name, name)
		hasTopic = hasTopic || f.Name == "Name" || f.Name == "Topic"
	}
}

func (g *generator) fillPointer(v reflect.Value, name, parent string) {
	if strings.HasSuffix(name, "InstanceId") {
		v.Set(reflect.ValueOf(mostly(g, g.member().instance, nil, new("i0"), new("i1"))))
		return
	}
	null := g.IntN(2) == 0
	if slices.Contains([]string{"GroupId", "MemberId", "Value", "Name"}, name) {
		null = mostly(g, false, true)
	}
	v.SetZero()
	if !null {
		v.Set(reflect.New(v.Type().Elem()))
		g.fill(v.Elem(), name, parent)
	}
}

func (g *generator) fillSlice(v reflect.Value, name, parent string) {
	switch v.Type().Elem().Kind() {
	case reflect.Uint8:
		v.SetBytes(g.bytes(name))
		return
	case reflect.Struct:
		parent = name
	}

	const null = -1
	n := mostly(g, pick(g, 1, 1, 1, 2), 0, null, 3)
	if slices.Contains(rareLists, name) && !strings.HasSuffix(g.api, "AlterConfigs") && g.api != "SyncGroup" {
		n = pick(g, n, 0, null, null)
	}
	if n == null {
		v.SetZero()
		return
	}

	v.Set(reflect.MakeSlice(v.Type(), n, n))
	namesOthers := g.api == "SyncGroup" || g.api == "LeaveGroup"
	if sender := g.sender; namesOthers {
		defer func() { g.sender = sender }()
	}
	for i := range n {
		if namesOthers {
			g.sender = nil
		}
		g.fill(v.Index(i), name, parent)
	}
}

var fieldName = regexp.MustCompile(`[A-Z]\w+`)

// resetNamedField mends the field that an error of encoding names, and reports whether that has changed anything.
func resetNamedField(req message.Request, text string) bool {
	for _, name := range slices.Backward(fieldName.FindAllString(text, -1)) {
		if resetField(reflect.ValueOf(req), name, strings.Contains(text, "null")) {
			return true
		}
	}
	return false
}

// resetField gives all fields of a name their default. With notNull, it makes those that are null empty.
func resetField(v reflect.Value, name string, notNull bool) (changed bool) {
	switch v.Kind() {
	case reflect.Pointer:
		return !v.IsNil() && resetField(v.Elem(), name, notNull)
	case reflect.Slice:
		for i := range v.Len() {
			changed = resetField(v.Index(i), name, notNull) || changed
		}
	case reflect.Struct:
		defaults := reflect.New(v.Type()).Elem()
		setDefaults(defaults)
		for i := range v.NumField() {
			if f := v.Field(i); v.Type().Field(i).Name == name {
				changed = reset(f, defaults.Field(i), notNull) || changed
			} else if f.CanSet() {
				changed = resetField(f, name, notNull) || changed
			}
		}
	}
	return changed
}

func reset(field, usual reflect.Value, notNull bool) (changed bool) {
	switch {
	case notNull && !field.IsZero():
		return false
	case notNull && field.Kind() == reflect.Pointer:
		usual = reflect.New(field.Type().Elem())
	case notNull && field.Kind() == reflect.Slice:
		usual = reflect.MakeSlice(field.Type(), 0, 0)
	}
	changed = !reflect.DeepEqual(field.Interface(), usual.Interface())
	field.Set(usual)
	return changed
}
