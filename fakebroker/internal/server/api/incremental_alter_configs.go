package api

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/loggers"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// The operations of IncrementalAlterConfigs.
const (
	alterSet      int8 = 0
	alterDelete   int8 = 1
	alterAppend   int8 = 2
	alterSubtract int8 = 3
)

// handleIncrementalAlterConfigs checks what only this broker can know, applies logger levels, and forwards the rest to
// the controller. The response is in the order of the request.
func handleIncrementalAlterConfigs(b *Broker, r *request.Request) {
	req := r.Body.(*message.IncrementalAlterConfigsRequest)
	b.incrementalAlterConfigs(r, alterRules{repeated: repeatedAtBroker, check: func(res config.Resource, i int) *apiError {
		for j, c := range req.Resources[i].Configs {
			if why := admitConfig(r.Profile(), res.Type, c.Name, &req.Resources[i].Configs[j].Value, false); why != nil {
				return why
			}
		}
		return b.checkIncremental(res, req.Resources[i].Configs, req.ValidateOnly)
	}})
}

func (b *Node) incrementalAlterConfigs(r *request.Request, a alterRules) {
	req := r.Body.(*message.IncrementalAlterConfigsRequest)
	named := make([]config.Resource, len(req.Resources))
	for i := range req.Resources {
		named[i] = config.Resource{Type: config.ResourceType(req.Resources[i].ResourceType),
			Name: req.Resources[i].ResourceName}
	}
	forward, join := splitResources[message.IncrementalAlterConfigsResponseAlterConfigsResourceResponse](named,
		req.Resources, a)
	respond := func(controlled []message.IncrementalAlterConfigsResponseAlterConfigsResourceResponse) {
		r.Respond(&message.IncrementalAlterConfigsResponse{Responses: join(controlled)})
	}
	if len(forward) == 0 {
		respond(nil)
		return
	}
	r.Body = &message.IncrementalAlterConfigsRequest{ValidateOnly: req.ValidateOnly, Resources: forward}
	b.forward(r, func(resp message.Response) { respond(resp.(*message.IncrementalAlterConfigsResponse).Responses) })
}

// checkIncremental validates one resource before it is forwarded; see alterRules.check.
func (b *Broker) checkIncremental(r config.Resource, ops []message.IncrementalAlterConfigsRequestAlterableConfig,
	validateOnly bool) *apiError {
	if refused := checkOperations(ops); refused != nil {
		return refused
	}
	switch r.Type {
	case config.BrokerLoggerResource:
		if refused := b.checkNodeID(r.Name); refused != nil {
			return refused
		}
		return alterLoggers(loggers.Of(b.Logger), ops, validateOnly)
	case config.BrokerResource:
		if r.Name != "" {
			if refused := b.checkNodeID(r.Name); refused != nil {
				return refused
			}
		}
		props, refused := b.brokerPropsAfter(r, ops)
		if refused != nil {
			return refused
		}
		if refused := b.checkCordoned(props["cordoned.log.dirs"]); refused != nil {
			return refused
		}
		return b.checkBrokerProps(r, props)
	case config.TopicResource, config.ClientMetricsResource, config.GroupResource:
		return nil
	}
	return apiErrorf(errcode.InvalidRequest, "Unknown resource type %d", int8(r.Type))
}

// checkOperations rejects a config that is named twice, or that lacks its value.
func checkOperations(ops []message.IncrementalAlterConfigsRequestAlterableConfig) *apiError {
	seen := make(map[string]bool, len(ops))
	var null []string
	for _, op := range ops {
		if seen[op.Name] {
			return apiErrorf(errcode.InvalidRequest, "Error due to duplicate config keys")
		}
		seen[op.Name] = true
		if op.Value == nil && op.ConfigOperation != alterDelete {
			null = append(null, op.Name)
		}
	}
	if len(null) > 0 {
		return apiErrorf(errcode.InvalidRequest, "Null value not supported for : %s", strings.Join(null, ", "))
	}
	return nil
}

func (b *Node) checkNodeID(name string) *apiError {
	id, err := strconv.ParseInt(name, 10, 32)
	switch {
	case err != nil:
		return apiErrorf(errcode.InvalidRequest, "Node id must be an integer, but it is: %s", name)
	case int32(id) != b.NodeID:
		return apiErrorf(errcode.InvalidRequest, "Unexpected broker id, expected %d, but received %s", b.NodeID, name)
	}
	return nil
}

// brokerPropsAfter returns the dynamic configs that a broker resource would have after the operations.
func (b *Broker) brokerPropsAfter(r config.Resource,
	ops []message.IncrementalAlterConfigsRequestAlterableConfig) (map[string]string, *apiError) {
	props := maps.Clone(b.Image().Configs(r))
	if props == nil {
		props = make(map[string]string)
	}
	for _, op := range ops {
		switch op.ConfigOperation {
		case alterSet:
			props[op.Name] = *op.Value
		case alterDelete:
			delete(props, op.Name)
		case alterAppend, alterSubtract:
			k, ok := config.BrokerKeys().Lookup(config.BaseName(op.Name))
			if !ok || k.Type != config.List {
				what := map[int8]string{alterAppend: "append", alterSubtract: "subtract"}[op.ConfigOperation]
				return nil, apiErrorf(errcode.InvalidConfig, "Config value %s is not allowed for config key: %s", what,
					op.Name)
			}
			props[op.Name] = editedList(props[op.Name], *op.Value, op.ConfigOperation == alterAppend)
		default:
			return nil, apiErrorf(errcode.InvalidRequest, "Unknown operations type %d", op.ConfigOperation)
		}
	}
	return props, nil
}

func editedList(old, value string, add bool) string {
	parts := config.SplitList(old)
	for _, p := range config.SplitList(value) {
		at := slices.Index(parts, p)
		switch {
		case add && at < 0:
			parts = append(parts, p)
		case !add && at >= 0:
			parts = slices.Delete(parts, at, at+1)
		}
	}
	return strings.Join(parts, ",")
}

func (b *Broker) checkBrokerProps(r config.Resource, props map[string]string) *apiError {
	if err := b.Config().CheckBroker(props, r.Name != ""); err != nil {
		return &apiError{errcode.InvalidRequest, fmt.Sprint(err)}
	}
	if r.Name == "" {
		return nil
	}
	if protocols, set := props["listener.security.protocol.map"]; set {
		for i := range b.Listeners {
			if l := &b.Listeners[i]; !slices.Contains(config.SplitList(protocols), l.Name+":"+l.Protocol().String()) {
				return apiErrorf(errcode.InvalidRequest, "Invalid value org.apache.kafka.common.config.ConfigException: "+
					"Security protocol cannot be updated for existing listener ListenerName(%s) for configuration Invalid dynamic configuration",
					l.Name)
			}
		}
	}
	if err := b.Requests.CheckKeys(props); err != nil {
		return apiErrorf(errcode.InvalidRequest, "Invalid value org.apache.kafka.common.config.ConfigException: "+
			"Validation of dynamic config update of SSLFactory failed: %s for configuration Invalid dynamic configuration", err)
	}
	return nil
}

// checkCordoned rejects a value of cordoned.log.dirs that names a log dir that this broker does not have.
func (b *Broker) checkCordoned(list string) *apiError {
	unknown := slices.DeleteFunc(config.SplitList(list), func(path string) bool {
		return path == "*" || slices.Contains(b.LogDirs, path)
	})
	if len(unknown) == 0 {
		return nil
	}
	return apiErrorf(errcode.InvalidRequest,
		"requirement failed: All entries in cordoned.log.dirs must be present in log.dirs or log.dir. Missing entries : %s",
		strings.Join(unknown, ","))
}
