package client

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"sync"

	"github.com/ottla-kafka/ottla/client/internal/core"

	"github.com/ottla-kafka/ottla/client/machine"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// maxCoordinators bounds the cache. A full cache is cleared, which costs one lookup for each key in use.
const maxCoordinators = 10_000

type coordKey struct {
	kind CoordinatorKind
	key  string
}

// coordinators caches the broker id of each coordinator.
type coordinators struct {
	mu    sync.Mutex
	nodes map[coordKey]int32
}

func (k *coordinators) get(kind CoordinatorKind, key string) (int32, bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	id, ok := k.nodes[coordKey{kind, key}]
	return id, ok
}

func (k *coordinators) put(kind CoordinatorKind, key string, id int32) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.nodes) >= maxCoordinators {
		clear(k.nodes)
	}
	k.nodes[coordKey{kind, key}] = id
}

// forgetCoordinator removes a coordinator from the cache, after a response showed that it moved.
func (c *Client) forgetCoordinator(kind CoordinatorKind, key string) {
	c.coords.mu.Lock()
	_, known := c.coords.nodes[coordKey{kind, key}]
	delete(c.coords.nodes, coordKey{kind, key})
	c.coords.mu.Unlock()
	if known {
		c.RefreshMetadata() // the broker that named it may have left the cluster
	}
}

// coordinator returns the broker id of a coordinator, from the cache or from one FindCoordinator request. Errors are
// retriable while the coordinator is being elected or is loading.
func (c *Client) coordinator(ctx context.Context, kind CoordinatorKind, key string) (int32, error) {
	if id, ok := c.coords.get(kind, key); ok {
		if _, err := c.addrOf(id); err == nil {
			return id, nil
		}
	}
	nodes, errs, err := c.coordinatorsOnce(ctx, kind, []string{key})
	if err != nil {
		return -1, err
	}
	if err := errs[key]; err != nil {
		return -1, err
	}
	id := nodes[key].ID
	// The response has an address too. It is ignored, so that metadata is the only source of addresses.
	if _, err := c.addrOf(id); err != nil {
		c.RefreshMetadata()
		return -1, err
	}
	return id, nil
}

// Coordinators finds the coordinators of several groups or transactional ids. From Kafka 3.0 on that takes one request.
// nodes has the coordinator of each key, and errs has the error of each key without one. err is set if the request as a
// whole failed.
//
// Coordinators retries during an election, until ctx ends or default.api.timeout.ms has passed. If ctx has already
// ended, nothing is sent.
func (c *Client) Coordinators(ctx context.Context, kind CoordinatorKind, keys ...string) (nodes map[string]Node, errs map[string]error, err error) {
	if err := c.checkUsable(ctx); err != nil {
		return nil, nil, &OpError{Op: "FindCoordinator", Partition: -1, Err: err}
	}
	ctx, cancel := c.withAPITimeout(ctx, c.cfg.APITimeout)
	defer cancel()
	nodes, errs = make(map[string]Node, len(keys)), make(map[string]error)
	backoff := machine.Backoff{First: c.cfg.RetryBackoff, Most: c.cfg.RetryBackoffMax}
	var before error
	for rest, attempt := keys, 1; len(rest) > 0; attempt++ {
		found, failed, err := c.coordinatorsOnce(ctx, kind, rest)
		if err != nil && attempt > 1 && hitDeadline(ctx, err) {
			err = cmp.Or(before, errs[rest[0]], err)
		}
		before = err
		if err != nil && (!Retriable(err) || ctx.Err() != nil) {
			if Retriable(err) {
				err = endedBy(context.Cause(ctx), err)
			}
			return nil, nil, &OpError{Op: "FindCoordinator", Partition: -1, Attempts: attempt, Hint: hintOf(err), Err: err}
		}
		maps.Copy(nodes, found)
		var again []string
		for _, key := range rest {
			switch e := failed[key]; {
			case err != nil || e != nil && Retriable(e):
				again = append(again, key)
				if e != nil {
					errs[key] = e
				}
			case e != nil:
				errs[key] = e
			default:
				delete(errs, key)
			}
		}
		if rest = again; len(rest) > 0 && !c.sleep(ctx, c.jittered(backoff, attempt)) {
			cause := cmp.Or(context.Cause(ctx), ErrClosed)
			for _, key := range rest {
				errs[key] = endedBy(cause, cmp.Or(errs[key], err))
			}
			break
		}
	}
	return nodes, errs, nil
}

// coordinatorsOnce looks up all keys without retries. Old brokers need one request per key.
func (c *Client) coordinatorsOnce(ctx context.Context, kind CoordinatorKind, keys []string) (nodes map[string]Node, errs map[string]error, err error) {
	nodes, errs = make(map[string]Node, len(keys)), make(map[string]error)
	for rest := keys; len(rest) > 0; {
		resp, version, err := c.findCoordinators(ctx, kind, rest)
		if err != nil {
			return nil, nil, err
		}
		if version < 4 { // one key at a time
			c.found(kind, rest[0], resp.NodeId, resp.Host, resp.Port, resp.ErrorCode, resp.ErrorMessage, nodes, errs)
			rest = rest[1:]
			continue
		}
		for i := range resp.Coordinators {
			a := &resp.Coordinators[i]
			c.found(kind, a.Key, a.NodeId, a.Host, a.Port, a.ErrorCode, a.ErrorMessage, nodes, errs)
		}
		rest = nil
	}
	for _, key := range keys {
		if _, ok := nodes[key]; !ok && errs[key] == nil {
			errs[key] = fmt.Errorf("%w: the response does not name %q", errcode.CoordinatorNotAvailable, key)
		}
	}
	return nodes, errs, nil
}

func (c *Client) found(kind CoordinatorKind, key string, id int32, host string, port int32, code int16, text *string, nodes map[string]Node, errs map[string]error) {
	if code := errcode.Code(code); code != errcode.None {
		err := error(code)
		if text != nil && *text != "" {
			err = fmt.Errorf("%w: %s", code, *text)
		}
		failed := &OpError{Op: "FindCoordinator", Partition: -1, Attempts: 1, Err: fmt.Errorf("%s coordinator of %q: %w", kind, key, err)}
		if code == errcode.GroupAuthorizationFailed {
			failed.Hint = "the principal needs Read on the group to consume, or Describe to look at it"
		}
		errs[key] = failed
		return
	}
	nodes[key] = Node{ID: id, Host: host, Port: port}
	c.coords.put(kind, key, id)
}

// findCoordinators sends one FindCoordinator request to any broker. It cannot use Client.Request, because the fields
// depend on the version, which is known only when the request is written.
func (c *Client) findCoordinators(ctx context.Context, kind CoordinatorKind, keys []string) (*message.FindCoordinatorResponse, int16, error) {
	broker, err := c.anyBroker(ctx)
	if err != nil {
		return nil, 0, err
	}
	call := &core.Call{Key: wire.KeyFindCoordinator}
	if kind != GroupCoordinator {
		call.MinVersion = 1
	}
	call.Append = func(dst []byte, version int16) ([]byte, error) {
		req := message.NewFindCoordinatorRequest()
		req.KeyType = int8(kind)
		if version >= 4 {
			req.CoordinatorKeys = keys
		} else {
			req.CoordinatorKey = keys[0]
		}
		return req.AppendTo(dst, version)
	}
	reply, err := c.issueAndWait(ctx, broker, core.Metadata, call)
	if err != nil {
		return nil, 0, err
	}
	resp := new(message.FindCoordinatorResponse)
	if err := resp.ReadFrom(wire.NewReader(reply.Body), reply.Version); err != nil {
		return nil, 0, &OpError{Op: "FindCoordinator", Broker: c.BrokerName(broker), Partition: -1, Attempts: 1, Err: fmt.Errorf("%w: %w", ErrProtocol, err)}
	}
	return resp, reply.Version, nil
}
