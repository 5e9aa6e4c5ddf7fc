package admin

import (
	"context"
	"slices"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire/message"
)

// ConfigChange changes one configuration of one resource. Other configurations stay unchanged.
type ConfigChange struct {
	Resource Resource
	Op       ConfigOp
	Name     string
	Value    string // ignored by DeleteConfig
}

// AlteredConfigs is a row of AlterConfigs. The broker makes all changes of a resource, or none.
type AlteredConfigs struct {
	Resource Resource
	Err      error
}

// AlterConfigs changes configurations. It returns a row for each resource.
//
// For resources other than topics it needs brokers from 2.3 on. Older brokers and some services, such as WarpStream,
// can only replace all configurations of a topic. There AlterConfigs reads them first, so a concurrent change by
// another program can be lost.
func (a *Admin) AlterConfigs(ctx context.Context, changes ...ConfigChange) ([]AlteredConfigs, error) {
	return a.alterConfigs(ctx, changes, false)
}

// ValidateConfigs checks whether AlterConfigs would succeed. It changes nothing. For resources other than topics it
// needs brokers from 2.3 on.
func (a *Admin) ValidateConfigs(ctx context.Context, changes ...ConfigChange) ([]AlteredConfigs, error) {
	return a.alterConfigs(ctx, changes, true)
}

func (a *Admin) alterConfigs(ctx context.Context, changes []ConfigChange, validateOnly bool) ([]AlteredConfigs, error) {
	entries := map[Resource][]message.IncrementalAlterConfigsRequestAlterableConfig{}
	var resources []Resource
	for _, c := range changes {
		if _, seen := entries[c.Resource]; !seen {
			resources = append(resources, c.Resource)
		}
		entries[c.Resource] = append(entries[c.Resource], c.alterable())
	}
	errs := a.rounds(ctx, len(resources), throttled, func(ctx context.Context, left []int, errs []error) {
		a.atTargets(resources, left, func(target client.Target, some []int) {
			req := message.NewIncrementalAlterConfigsRequest()
			req.ValidateOnly = validateOnly
			for _, i := range some {
				req.Resources = append(req.Resources, message.IncrementalAlterConfigsRequestAlterConfigsResource{
					ResourceType: int8(resources[i].Type), ResourceName: resources[i].Name, Configs: entries[resources[i]]})
			}
			resp, err := request[*message.IncrementalAlterConfigsResponse](ctx, a, target, req)
			if err != nil {
				setAll(errs, some, err)
				if unsupported(err) {
					a.replaceConfigs(ctx, resources, some, changes, validateOnly, errs)
				}
				return
			}
			results := byName(resp.Responses, func(r message.IncrementalAlterConfigsResponseAlterConfigsResourceResponse) Resource {
				return Resource{ResourceType(r.ResourceType), r.ResourceName}
			})
			for _, i := range some {
				r, ok := results[resources[i]]
				errs[i] = resultError("alter configs of", resources[i].String(), ok, r.ErrorCode, r.ErrorMessage)
			}
		})
	})
	rows := make([]AlteredConfigs, len(resources))
	for i, err := range errs {
		rows[i] = AlteredConfigs{resources[i], err}
	}
	queues := slices.DeleteFunc(slices.Clone(changes), func(c ConfigChange) bool {
		setsTopic := c.Resource.Type == GroupResource && c.Name == deadLetterTopic && c.Op == SetConfig && c.Value != ""
		return !setsTopic || errs[slices.Index(resources, c.Resource)] != nil
	})
	a.sideBySide(len(queues), func(i int) {
		why := a.checkDeadLetterTopic(ctx, queues[i].Value)
		if why != "" {
			a.cl.Logger().Warn("kafka admin: the share group will lose the records that it gives up: "+why,
				"group", queues[i].Resource.Name)
		}
	})
	return rows, outcome(ctx, errs)
}

// alterable converts the change for the protocol. A deletion has a null value.
func (c ConfigChange) alterable() message.IncrementalAlterConfigsRequestAlterableConfig {
	out := message.IncrementalAlterConfigsRequestAlterableConfig{Name: c.Name, ConfigOperation: int8(c.Op)}
	if c.Op != DeleteConfig {
		out.Value = new(c.Value)
	}
	return out
}
