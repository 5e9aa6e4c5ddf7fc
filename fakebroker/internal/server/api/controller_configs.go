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

// Through a controller, the configurations of every broker can be altered, also of one that does not run. It checks none of the
// values that only the broker can know.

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
	for i := range resources {
		if config.ResourceType(resources[i].ResourceType) == config.BrokerLoggerResource {
			own++
		}
	}
	if err := c.checkActive(); err != nil && own < len(resources) { // every controller has loggers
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

// inactive returns nil if this node leads the quorum, and otherwise what is answered to who takes it for the active controller.
func (c *Controller) checkActive() *controllerError {
	if c.raft.Leader().LeaderID == c.NodeID {
		return nil
	}
	return notController(c.raft)
}

// notController says who is the active controller, as Apache Kafka does.
func notController(q Quorum) *controllerError {
	text := "No controller appears to be active."
	if l := q.Leader(); l.LeaderID != raft.NoLeader {
		text = fmt.Sprintf("The active controller appears to be node %d.", l.LeaderID)
	}
	return &controllerError{errcode.NotController, text}
}
