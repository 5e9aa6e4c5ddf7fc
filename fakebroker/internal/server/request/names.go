package request

import (
	"reflect"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/cluster"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

// requestNames are the names in a request that fault rules can match.
type requestNames struct {
	topicByID func(wire.UUID) *image.Topic

	topics, groups, transactionalIDs []string
	partitions                       map[string][]int32 // by topic
	current                          string             // the topic that the next partitions belong to; empty if it is unknown
}

// namesOf finds the topics, groups and transactional ids in any request. It looks at Kafka's field names by reflection,
// so a new API needs no code here. A test checks it for every API. It runs only for rules that match on names.
func namesOf(topicByID func(wire.UUID) *image.Topic, req message.Request) requestNames {
	n := requestNames{topicByID: topicByID}
	switch req := req.(type) {
	case *message.FindCoordinatorRequest:
		keys := req.CoordinatorKeys
		if req.CoordinatorKey != "" {
			keys = append(slices.Clip(keys), req.CoordinatorKey)
		}
		switch req.KeyType {
		case cluster.GroupKey:
			n.groups = keys
		case cluster.TransactionKey:
			n.transactionalIDs = keys
		}
	case *message.DescribeConfigsRequest:
		for _, res := range req.Resources {
			n.resource(res.ResourceType, res.ResourceName)
		}
	case *message.AlterConfigsRequest:
		for _, res := range req.Resources {
			n.resource(res.ResourceType, res.ResourceName)
		}
	case *message.IncrementalAlterConfigsRequest:
		for _, res := range req.Resources {
			n.resource(res.ResourceType, res.ResourceName)
		}
	default:
		n.find(reflect.ValueOf(req).Elem(), false)
	}
	return n
}

// Naming says which kinds of names a request has.
type Naming struct{ Topics, Partitions, Groups, TransactionalIDs bool }

// CanName reports whether a request of an API can have all the wanted kinds of names.
func CanName(key wire.Key, wanted Naming) bool {
	anyTopic := func(wire.UUID) *image.Topic { return &image.Topic{Name: sampleName} }
	for _, kind := range []int8{cluster.GroupKey, cluster.TransactionKey, int8(config.TopicResource),
		int8(config.GroupResource)} {
		req := message.NewRequest(key)
		fillRequest(reflect.ValueOf(req).Elem(), kind)
		n := namesOf(anyTopic, req)
		wanted.Topics = wanted.Topics && n.topics == nil
		wanted.Partitions = wanted.Partitions && n.partitions[sampleName] == nil
		wanted.Groups = wanted.Groups && n.groups == nil
		wanted.TransactionalIDs = wanted.TransactionalIDs && n.transactionalIDs == nil
	}
	return wanted == Naming{}
}

const sampleName = "some-name"

// fillRequest puts one element into every list, and sampleName into every string. kind is the type of a coordinator's
// key or of a config resource.
func fillRequest(v reflect.Value, kind int8) {
	switch v.Kind() {
	case reflect.String:
		v.SetString(sampleName)
	case reflect.Int8:
		v.SetInt(int64(kind))
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fillRequest(v.Elem(), kind)
	case reflect.Struct:
		for i := range v.NumField() {
			fillRequest(v.Field(i), kind)
		}
	case reflect.Slice:
		if v.Type() != reflect.TypeFor[wire.Tags]() {
			v.Set(reflect.MakeSlice(v.Type(), 1, 1))
			fillRequest(v.Index(0), kind)
		}
	}
}

// resource adds the name of a config resource.
func (n *requestNames) resource(kind int8, name string) {
	switch config.ResourceType(kind) {
	case config.TopicResource:
		n.topics = append(n.topics, name)
	case config.GroupResource:
		n.groups = append(n.groups, name)
	}
}

// find adds the names in the fields of struct v. topic is true if v is an element of a list of topics.
func (n *requestNames) find(v reflect.Value, topic bool) {
	defer func(outer string) { n.current = outer }(n.current)
	for i := range v.NumField() {
		field, name := v.Field(i), v.Type().Field(i).Name
		switch f := field.Interface().(type) {
		case string:
			n.take(name, f, topic)
		case *string:
			if f != nil {
				n.take(name, *f, topic)
			}
		case []string:
			n.takeAll(name, f)
		case wire.UUID:
			if t := n.topicByID(f); t != nil && name == "TopicId" {
				n.topics, n.current = append(n.topics, t.Name), t.Name
			}
		case int32:
			n.takePartitions(name, f)
		case []int32:
			n.takePartitions(name, f...)
		default:
			if name == "ForgottenTopicsData" || name == "UnknownTags" { // not what the request is about
				continue
			}
			n.descend(field, strings.Contains(name, "Topic"))
		}
	}
}

func (n *requestNames) descend(v reflect.Value, topics bool) {
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			n.descend(v.Elem(), topics)
		}
	case reflect.Struct:
		n.find(v, topics)
	case reflect.Slice:
		if v.Type().Elem().Kind() == reflect.Struct {
			for i := range v.Len() {
				n.find(v.Index(i), topics)
			}
		}
	}
}

func (n *requestNames) take(field, value string, topic bool) {
	switch {
	case value == "":
	case field == "Topic", field == "TopicName", topic && field == "Name":
		n.topics, n.current = append(n.topics, value), value
	case field == "GroupId":
		n.groups = append(n.groups, value)
	case strings.HasSuffix(field, "TransactionalId"):
		n.transactionalIDs = append(n.transactionalIDs, value)
	}
}

func (n *requestNames) takeAll(field string, values []string) {
	switch field {
	case "TopicNames", "SubscribedTopicNames":
		n.topics = append(n.topics, values...)
	case "Groups", "GroupIds", "GroupsNames":
		n.groups = append(n.groups, values...)
	case "TransactionalIds":
		n.transactionalIDs = append(n.transactionalIDs, values...)
	}
}

func (n *requestNames) takePartitions(field string, indexes ...int32) {
	switch field {
	case "Index", "Partition", "PartitionIndex", "PartitionIndexes", "Partitions":
		if n.partitions == nil {
			n.partitions = map[string][]int32{}
		}
		n.partitions[n.current] = append(n.partitions[n.current], indexes...)
	}
}
