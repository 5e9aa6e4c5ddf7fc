package admin

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire/message"
)

// replaceConfigs changes the configurations of the topics among some, at a broker without IncrementalAlterConfigs. The
// older AlterConfigs replaces all of a topic's, so it reads them first. If that would lose a value, the topic keeps its
// error in errs, as do other resources.
func (a *Admin) replaceConfigs(ctx context.Context, resources []Resource, some []int, changes []ConfigChange, validateOnly bool, errs []error) {
	topics := slices.DeleteFunc(slices.Clone(some), func(i int) bool { return resources[i].Type != TopicResource })
	described, _ := a.DescribeConfigs(ctx, at(resources, topics)...) // errors are in the rows
	req := message.NewAlterConfigsRequest()
	req.ValidateOnly = validateOnly
	var sent []int
	for n, i := range topics {
		if described[n].Err != nil {
			errs[i] = described[n].Err
			continue
		}
		configs, ok := changedConfigs(described[n], changes)
		if ok {
			sent = append(sent, i)
			req.Resources = append(req.Resources, message.AlterConfigsRequestAlterConfigsResource{
				ResourceType: int8(TopicResource), ResourceName: resources[i].Name, Configs: configs})
		}
	}
	if len(sent) == 0 {
		return
	}
	resp, err := request[*message.AlterConfigsResponse](ctx, a, client.AnyBroker(), req)
	if err != nil {
		setAll(errs, sent, err)
		return
	}
	results := byName(resp.Responses, func(r message.AlterConfigsResponseAlterConfigsResourceResponse) string { return r.ResourceName })
	for _, i := range sent {
		r, ok := results[resources[i].Name]
		errs[i] = resultError("alter configs of", resources[i].String(), ok, r.ErrorCode, r.ErrorMessage)
	}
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
