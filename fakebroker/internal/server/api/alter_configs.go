package api

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// handleAlterConfigs replaces all dynamic configs of each resource. Configs that the request does not name are removed.
func handleAlterConfigs(b *Broker, r *request.Request) {
	configs := r.Body.(*message.AlterConfigsRequest).Resources
	b.alterConfigs(r, alterRules{repeated: repeatedAtBroker, check: func(res config.Resource, i int) *apiError {
		for j, c := range configs[i].Configs {
			if why := admitConfig(r.Profile(), res.Type, c.Name, &configs[i].Configs[j].Value, false); why != nil {
				return why
			}
		}
		return b.checkReplacement(res, configs[i].Configs)
	}})
}

func (b *Node) alterConfigs(r *request.Request, a alterRules) {
	req := r.Body.(*message.AlterConfigsRequest)
	named := make([]config.Resource, len(req.Resources))
	for i := range req.Resources {
		named[i] = config.Resource{Type: config.ResourceType(req.Resources[i].ResourceType),
			Name: req.Resources[i].ResourceName}
	}
	forward, join := splitResources[message.AlterConfigsResponseAlterConfigsResourceResponse](named, req.Resources, a)
	respond := func(controlled []message.AlterConfigsResponseAlterConfigsResourceResponse) {
		r.Respond(&message.AlterConfigsResponse{Responses: join(controlled)})
	}
	if len(forward) == 0 {
		respond(nil)
		return
	}
	r.Body = &message.AlterConfigsRequest{ValidateOnly: req.ValidateOnly, Resources: forward}
	b.forward(r, func(resp message.Response) { respond(resp.(*message.AlterConfigsResponse).Responses) })
}

func (b *Broker) checkReplacement(r config.Resource, configs []message.AlterConfigsRequestAlterableConfig) *apiError {
	props := make(map[string]string, len(configs))
	var ops []message.IncrementalAlterConfigsRequestAlterableConfig
	for _, c := range configs {
		props[c.Name] = request.OrEmpty(c.Value)
		ops = append(ops, message.IncrementalAlterConfigsRequestAlterableConfig{Name: c.Name, Value: c.Value})
	}
	if refused := checkOperations(ops); refused != nil {
		return refused
	}
	switch r.Type {
	case config.BrokerResource:
		if r.Name != "" {
			if refused := b.checkNodeID(r.Name); refused != nil {
				return refused
			}
		}
		return b.checkBrokerProps(r, props)
	case config.TopicResource, config.ClientMetricsResource, config.GroupResource:
		return nil
	}
	return apiErrorf(errcode.InvalidRequest, "Unknown resource type %d", int8(r.Type))
}
