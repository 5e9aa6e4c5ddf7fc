package api

import (
	"fmt"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/loggers"
	"github.com/ottla-kafka/ottla/fakebroker/internal/raft"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/errresp"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// A controller can alter the configs of any broker, even a stopped one. It skips the checks that only that broker can
// make.

func handleAlterConfigsAtController(c *Controller, r *request.Request) {
	if err := c.checkActive(); err != nil {
		r.Respond(errresp.ForController(r.Body, r.Version, err.Code, &err.text))
		return
	}
	c.alterConfigs(r, alterRules{repeated: repeatedAtController, check: func(res config.Resource, _ int) *apiError {
		if res.Type == config.BrokerLoggerResource {
			return apiErrorf(errcode.InvalidRequest, "Unexpected resource type BROKER_LOGGER.")
		}
		return unknownResource(res)
	}})
}

func handleIncrementalAlterConfigsAtController(c *Controller, r *request.Request) {
	req := r.Body.(*message.IncrementalAlterConfigsRequest)
	resources := req.Resources
	own := 0
	for _, res := range resources {
		if config.ResourceType(res.ResourceType) == config.BrokerLoggerResource {
			own++
		}
	}
	if err := c.checkActive(); err != nil && own < len(resources) { // inactive controllers have loggers too
		r.Respond(errresp.ForController(r.Body, r.Version, err.Code, &err.text))
		return
	}
	c.incrementalAlterConfigs(r, alterRules{repeated: repeatedAtController, check: func(res config.Resource, i int) *apiError {
		if res.Type != config.BrokerLoggerResource {
			return unknownResource(res)
		}
		if refused := c.checkNodeID(res.Name); refused != nil {
			return refused
		}
		return alterLoggers(loggers.Of(c.Logger), resources[i].Configs, req.ValidateOnly)
	}})
}

func unknownResource(r config.Resource) *apiError {
	if r.Type.Known() {
		return nil
	}
	return apiErrorf(errcode.UnsupportedVersion, "Unknown resource type %d.", int8(r.Type))
}

// checkActive returns nil if this node is the active controller, and a NOT_CONTROLLER error otherwise.
func (c *Controller) checkActive() *controllerError {
	if c.raft.Leader().LeaderID == c.NodeID {
		return nil
	}
	return notController(c.raft)
}

// notController returns a NOT_CONTROLLER error whose message names the active controller, as Kafka's does.
func notController(q Quorum) *controllerError {
	text := "No controller appears to be active."
	if l := q.Leader(); l.LeaderID != raft.NoLeader {
		text = fmt.Sprintf("The active controller appears to be node %d.", l.LeaderID)
	}
	return &controllerError{errcode.NotController, text}
}
