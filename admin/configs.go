package admin

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire/message"
)

// ConfigSource says where a value comes from. The numbers are Kafka's.
type ConfigSource int8

// Where a value comes from.
const (
	SourceTopic                ConfigSource = 1 // set for the topic
	SourceDynamicBroker        ConfigSource = 2 // set for one broker while it runs
	SourceDynamicBrokerDefault ConfigSource = 3 // set for all brokers while they run
	SourceStaticBroker         ConfigSource = 4 // server.properties
	SourceDefault              ConfigSource = 5
	SourceDynamicBrokerLogger  ConfigSource = 6
	SourceClientMetrics        ConfigSource = 7
	SourceGroup                ConfigSource = 8
)

// String returns Kafka's name of the source.
func (s ConfigSource) String() string {
	names := [...]string{1: "DYNAMIC_TOPIC_CONFIG", 2: "DYNAMIC_BROKER_CONFIG", 3: "DYNAMIC_DEFAULT_BROKER_CONFIG",
		4: "STATIC_BROKER_CONFIG", 5: "DEFAULT_CONFIG", 6: "DYNAMIC_BROKER_LOGGER_CONFIG", 7: "DYNAMIC_CLIENT_METRICS_CONFIG",
		8: "DYNAMIC_GROUP_CONFIG"}
	if s < 1 || int(s) >= len(names) {
		return "UNKNOWN"
	}
	return names[s]
}

// ConfigType is the type of a value, such as INT or LIST. The numbers are Kafka's.
type ConfigType int8

// String returns Kafka's name of the type. It is "UNKNOWN" with brokers before 2.6.
func (t ConfigType) String() string {
	names := [...]string{"UNKNOWN", "BOOLEAN", "STRING", "INT", "SHORT", "LONG", "DOUBLE", "LIST", "CLASS", "PASSWORD"}
	if t < 0 || int(t) >= len(names) {
		return names[0]
	}
	return names[t]
}

// ConfigEntry is one configuration of a resource.
type ConfigEntry struct {
	Name      string
	Value     *string // nil if it is not set or sensitive
	Source    ConfigSource
	ReadOnly  bool
	Sensitive bool
	Type      ConfigType
	Synonyms  []ConfigSynonym // where the value can be set, in order of precedence
	Doc       string          // Kafka's documentation; empty with brokers before 2.6
}

// IsDefault reports whether the value is Kafka's default.
func (e ConfigEntry) IsDefault() bool { return e.Source == SourceDefault }

// String returns name=value, and hides sensitive values.
func (e ConfigEntry) String() string {
	switch {
	case e.Sensitive:
		return e.Name + "=[hidden]"
	case e.Value == nil:
		return e.Name + "=null"
	}
	return e.Name + "=" + *e.Value
}

// ConfigSynonym is another place where a value can be set, such as the broker's log.retention.ms for the topic's
// retention.ms.
type ConfigSynonym struct {
	Name   string
	Value  *string
	Source ConfigSource
}

// ResourceConfigs is a row of DescribeConfigs. Entries are sorted by name.
type ResourceConfigs struct {
	Resource Resource
	Entries  []ConfigEntry
	Err      error
}

// Get returns the value of one configuration. ok is false if it does not exist or has no value.
func (r ResourceConfigs) Get(name string) (value string, ok bool) {
	if e, found := r.Entry(name); found && e.Value != nil {
		return *e.Value, true
	}
	return "", false
}

// Entry returns one configuration.
func (r ResourceConfigs) Entry(name string) (ConfigEntry, bool) {
	i, ok := slices.BinarySearchFunc(r.Entries, name, func(e ConfigEntry, n string) int { return strings.Compare(e.Name, n) })
	if !ok {
		return ConfigEntry{}, false
	}
	return r.Entries[i], true
}

// DescribeConfigs returns all configurations of the resources, in the order of the arguments.
func (a *Admin) DescribeConfigs(ctx context.Context, resources ...Resource) ([]ResourceConfigs, error) {
	resources = unique(resources)
	rows := make([]ResourceConfigs, len(resources))

	errs := a.rounds(ctx, len(resources), throttled, func(ctx context.Context, left []int, errs []error) {
		a.atTargets(resources, left, func(target client.Target, some []int) {
			req := message.NewDescribeConfigsRequest()
			req.IncludeSynonyms = true
			for _, i := range some {
				req.Resources = append(req.Resources, message.DescribeConfigsResource{ResourceType: int8(resources[i].Type), ResourceName: resources[i].Name})
			}
			resp, err := request[*message.DescribeConfigsResponse](ctx, a, target, adapt(req, adaptDescribeConfigs))
			if err != nil {
				setAll(errs, some, err)
				return
			}
			results := byName(resp.Results, func(r message.DescribeConfigsResult) Resource {
				return Resource{ResourceType(r.ResourceType), r.ResourceName}
			})
			for _, i := range some {
				r, ok := results[resources[i]]
				errs[i] = resultError("describe configs of", resources[i].String(), ok, r.ErrorCode, r.ErrorMessage)
				if ok {
					rows[i].Entries = configEntries(r.Configs)
				}
			}
		})
	})
	for i, err := range errs {
		rows[i].Resource, rows[i].Err = resources[i], err
	}
	return rows, outcome(ctx, errs)
}

func configEntries(configs []message.DescribeConfigsResourceResult) []ConfigEntry {
	entries := make([]ConfigEntry, 0, len(configs))
	for _, c := range configs {
		e := ConfigEntry{Name: c.Name, Value: c.Value, Source: ConfigSource(c.ConfigSource), ReadOnly: c.ReadOnly,
			Sensitive: c.IsSensitive, Type: ConfigType(c.ConfigType), Doc: text(c.Documentation)}
		for _, s := range c.Synonyms {
			e.Synonyms = append(e.Synonyms, ConfigSynonym{s.Name, s.Value, ConfigSource(s.Source)})
		}
		entries = append(entries, e)
	}
	sortBy(entries, func(e ConfigEntry) string { return e.Name })
	return entries
}

// ConfigOp is the operation of a ConfigChange. The zero value sets the value.
type ConfigOp int8

// Operations on a configuration.
const (
	SetConfig      ConfigOp = 0
	DeleteConfig   ConfigOp = 1 // resets it to the default
	AppendConfig   ConfigOp = 2 // adds to a list
	SubtractConfig ConfigOp = 3 // removes from a list
)

// String returns Kafka's name of the operation.
func (o ConfigOp) String() string {
	names := [...]string{"SET", "DELETE", "APPEND", "SUBTRACT"}
	if o < 0 || int(o) >= len(names) {
		return fmt.Sprintf("operation %d", int8(o))
	}
	return names[o]
}
