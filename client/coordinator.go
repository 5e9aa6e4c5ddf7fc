package client

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/ottla-kafka/ottla/client/internal/core"
	"github.com/ottla-kafka/ottla/client/internal/waits"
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

// Coordinators finds the coordinators of several groups or transactional ids. With Kafka 3.0 or later, this takes one
// request. nodes maps each key to its coordinator, and errs has the error for each key whose coordinator was not found.
// err is set if the request as a whole failed.
//
// While a coordinator is unavailable, for example during an election, Coordinators retries until ctx is done or
// default.api.timeout.ms has passed. If ctx is already done, nothing is sent.
func (c *Client) Coordinators(ctx context.Context, kind CoordinatorKind, keys ...string) (nodes map[string]Node, errs map[string]error, err error) {
	if err := c.checkUsable(ctx); err != nil {
		return nil, nil, &OpError{Op: "FindCoordinator", Partition: -1, Err: err}
	}
	ctx, cancel := c.withAPITimeout(ctx, c.cfg.APITimeout)
	defer cancel()
	nodes, errs = make(map[string]Node, len(keys)), make(map[string]error)
	backoff := c.retryBackoff()
	var before error
	work := c.waits.Track(waits.Wait{Role: waits.Request, Group: cmp.Or(keys...), Partition: -1})
	defer work.Moved()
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
			e := failed[key]
			if e != nil {
				errs[key] = e
			} else if err == nil {
				delete(errs, key)
			}
			if err != nil || Retriable(e) {
				again = append(again, key)
			}
		}
		rest = again
		if len(rest) == 0 {
			break
		}
		work.Waiting(cmp.Or(err, errs[rest[0]]))
		if !c.sleep(ctx, c.jittered(backoff, attempt)) {
			cause := cmp.Or(context.Cause(ctx), ErrClosed)
			for _, key := range rest {
				errs[key] = endedBy(cause, cmp.Or(errs[key], err))
			}
			break
		}
	}
	return nodes, errs, nil
}

// coordinatorsOnce looks up all keys without retries.
func (c *Client) coordinatorsOnce(ctx context.Context, kind CoordinatorKind, keys []string) (nodes map[string]Node, errs map[string]error, err error) {
	results, err := c.findCoordinators(ctx, kind, keys)
	if err != nil {
		return nil, nil, err
	}
	nodes, errs = make(map[string]Node, len(keys)), make(map[string]error)
	for _, r := range results {
		if r.ErrorCode != 0 {
			errs[r.Key] = lookupError(kind, r)
			continue
		}
		nodes[r.Key] = Node{ID: r.NodeId, Host: r.Host, Port: r.Port}
		c.coords.put(kind, r.Key, r.NodeId)
	}
	for _, key := range keys {
		if _, ok := nodes[key]; !ok && errs[key] == nil {
			errs[key] = fmt.Errorf("%w: the response does not name %q", errcode.CoordinatorNotAvailable, key)
		}
	}
	return nodes, errs, nil
}

// lookupError returns the error of a key without a coordinator.
func lookupError(kind CoordinatorKind, r message.Coordinator) error {
	code := errcode.Code(r.ErrorCode)
	err := error(code)
	if r.ErrorMessage != nil && *r.ErrorMessage != "" {
		err = fmt.Errorf("%w: %s", code, *r.ErrorMessage)
	}
	failed := &OpError{Op: "FindCoordinator", Partition: -1, Attempts: 1,
		Err: fmt.Errorf("%s coordinator of %q: %w", kind, r.Key, err)}
	if code == errcode.GroupAuthorizationFailed {
		failed.Hint = groupACLHint
	}
	return failed
}

const (
	// batchedLookup is the first version of FindCoordinator that takes several keys (KIP-699).
	batchedLookup = 4
	// maxLookups is how many FindCoordinator requests of one call are in flight to an older broker.
	maxLookups = 128
)

// findCoordinators looks up the coordinators of keys at a broker. An old broker takes one key in a request. It gets the
// requests for the other keys together, once its first response has shown that.
func (c *Client) findCoordinators(ctx context.Context, kind CoordinatorKind, keys []string) ([]message.Coordinator, error) {
	early, err := c.meta.sendWithFirst(ctx, lookupCall(kind, keys))
	if err != nil {
		return nil, err
	}
	broker, err := c.anyBroker(ctx)
	if err != nil {
		return nil, err
	}
	var all []message.Coordinator
	var version int16
	if early != nil {
		all, version, err = c.lookupResults(broker, keys[0], *early)
	} else {
		all, version, err = c.lookUp(ctx, broker, kind, keys)
	}
	if err != nil || version >= batchedLookup {
		return all, err
	}
	window := min(maxLookups, max(c.cfg.MaxQueued/2, 1))
	for some := range slices.Chunk(keys[1:], window) {
		results, errs := make([][]message.Coordinator, len(some)), make([]error, len(some))
		var wg sync.WaitGroup
		for i := range some {
			wg.Go(func() { results[i], _, errs[i] = c.lookUp(ctx, broker, kind, some[i:i+1]) }) // ends with ctx
		}
		wg.Wait()
		err = cmp.Or(errs...)
		if err != nil {
			return nil, err
		}
		all = append(all, slices.Concat(results...)...)
	}
	return all, nil
}

// lookUp sends one FindCoordinator request.
func (c *Client) lookUp(ctx context.Context, broker int32, kind CoordinatorKind, keys []string) ([]message.Coordinator, int16, error) {
	broker, reply, err := c.askAny(ctx, broker, *lookupCall(kind, keys))
	if err != nil {
		return nil, 0, err
	}
	return c.lookupResults(broker, keys[0], reply)
}

// lookupCall returns a FindCoordinator request. Before batchedLookup it has only the first key. Client.Request cannot
// send it, because the fields depend on the version, which is known only when the request is written.
func lookupCall(kind CoordinatorKind, keys []string) *core.Call {
	call := &core.Call{Key: wire.KeyFindCoordinator}
	if kind != GroupCoordinator {
		call.MinVersion = 1
	}
	call.Append = func(dst []byte, version int16) ([]byte, error) {
		req := message.NewFindCoordinatorRequest()
		req.KeyType = int8(kind)
		if version >= batchedLookup {
			req.CoordinatorKeys = keys
		} else {
			req.CoordinatorKey = keys[0]
		}
		return req.AppendTo(dst, version)
	}
	return call
}

// lookupResults decodes a FindCoordinator response, and returns its version. first is the first key of the request.
func (c *Client) lookupResults(broker int32, first string, reply core.Reply) ([]message.Coordinator, int16, error) {
	resp := new(message.FindCoordinatorResponse)
	if err := c.decode(broker, reply, resp); err != nil {
		return nil, 0, err
	}
	if reply.Version < batchedLookup {
		resp.Coordinators = []message.Coordinator{{Key: first, NodeId: resp.NodeId, Host: resp.Host, Port: resp.Port,
			ErrorCode: resp.ErrorCode, ErrorMessage: resp.ErrorMessage}}
	}
	return resp.Coordinators, reply.Version, nil
}
