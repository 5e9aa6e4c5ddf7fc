package seam

import (
	"context"
	"errors"
	"fmt"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// FindCoordinator looks up the coordinator of a group or a transactional id, bypassing the client's cache. It also
// fails while the metadata has no address for that broker.
func FindCoordinator(ctx context.Context, cl *client.Client, kind client.CoordinatorKind, key string) (broker int32, err error) {
	ForgetCoordinator(cl, kind, key)
	nodes, errs, err := cl.Coordinators(ctx, kind, key)
	if err == nil {
		err = errs[key]
	}
	if err != nil {
		return -1, err
	}
	broker = nodes[key].ID
	if _, known := cl.Topology().Brokers[broker]; !known {
		cl.RefreshMetadata() // addresses come only from metadata
		return -1, fmt.Errorf("%w: coordinator %d", client.ErrUnknownBroker, broker)
	}
	return broker, nil
}

// Final reports whether an error of FindCoordinator or of a request is permanent. Timeouts and outages never are,
// however long they last.
func Final(err error) bool {
	if client.Retriable(err) || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, client.ErrTimeout) {
		return false
	}
	var code errcode.Code
	return !errors.As(err, &code) || !code.Retriable()
}

// Answer decodes the response to a request that Issue sent. The error matches client.ErrProtocol.
func Answer(req message.Request, reply Reply) (message.Response, error) {
	resp := req.NewResponse()
	if err := resp.ReadFrom(wire.NewReader(reply.Body), reply.Version); err != nil {
		return nil, fmt.Errorf("%w: %w", client.ErrProtocol, err)
	}
	return resp, nil
}
