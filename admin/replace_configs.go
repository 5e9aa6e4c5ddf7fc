package admin

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/wire/message"
)

// replaceConfigs changes the configurations of a topic at a broker without IncrementalAlterConfigs. The older
// AlterConfigs replaces all of them, so it reads them first. It returns unsupported if that would lose a value.
func (a *Admin) replaceConfigs(ctx context.Context, topic Resource, changes []ConfigChange, validateOnly bool, unsupported error) error {
	described, err := a.DescribeConfigs(ctx, topic)
	if err != nil {
		return err
	}
	configs, ok := changedConfigs(described[0], changes)
	if !ok {
		return unsupported
	}
	req := message.NewAlterConfigsRequest()
	req.ValidateOnly = validateOnly
	req.Resources = []message.AlterConfigsRequestAlterConfigsResource{{ResourceType: int8(topic.Type), ResourceName: topic.Name, Configs: configs}}
	resp, err := request[*message.AlterConfigsResponse](ctx, a, topic.target(), req)
	switch {
	case err != nil:
		return err
	case len(resp.Responses) == 0:
		return leftOut("alter configs of", topic.String())
	}
	return rowError("alter configs of", topic.String(), resp.Responses[0].ErrorCode, resp.Responses[0].ErrorMessage)
}

// changedConfigs returns the topic's own configurations after the changes to it. ok is false if one has a hidden value, or if an
// operation is unknown.
func changedConfigs(has ResourceConfigs, changes []ConfigChange) (all []message.AlterConfigsRequestAlterableConfig, ok bool) {
	own := map[string]*string{}
	for _, e := range has.Entries {
		if e.Source == SourceTopic {
			own[e.Name] = e.Value
		}
	}
	for _, c := range changes {
		if c.Resource != has.Resource {
			continue
		}
		switch c.Op {
		case SetConfig:
			own[c.Name] = &c.Value
		case DeleteConfig:
			delete(own, c.Name)
		case AppendConfig, SubtractConfig:
			list, _ := has.Get(c.Name)
			own[c.Name] = new(changedList(list, c))
		default:
			return nil, false
		}
	}
	for _, name := range slices.Sorted(maps.Keys(own)) {
		if own[name] == nil {
			return nil, false
		}
		all = append(all, message.AlterConfigsRequestAlterableConfig{Name: name, Value: own[name]})
	}
	return all, true
}

// changedList appends to a list with commas, or subtracts from it.
func changedList(list string, c ConfigChange) string {
	split := func(s string) []string {
		return strings.FieldsFunc(s, func(r rune) bool { return r == ',' || r == ' ' })
	}
	items := split(list)
	for _, item := range split(c.Value) {
		if c.Op == SubtractConfig {
			items = slices.DeleteFunc(items, func(s string) bool { return s == item })
		} else if !slices.Contains(items, item) {
			items = append(items, item)
		}
	}
	return strings.Join(items, ",")
}
