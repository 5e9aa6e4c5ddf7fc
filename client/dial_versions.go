package client

import (
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client/machine"
	"github.com/ottla-kafka/ottla/wire"
)

// A broker should refuse a version of ApiVersions that it does not know (KIP-511). Azure Event Hubs hangs up instead. So a
// hang-up there is followed by a new connection with an older version.

// helloVersions are the versions of ApiVersions to try, in order.
var helloVersions = []int16{wire.LatestStable(wire.KeyApiVersions), 3, 0}

const (
	// helloAge is how long the result of a search is used. During this time a hang-up is only a failure.
	helloAge = 10 * time.Minute
	// mostHellos is how many results are kept.
	mostHellos = 1000
)

// hellos remembers the version of ApiVersions that works, by address.
type hellos struct {
	mu    sync.Mutex
	found map[string]helloResult
}

type helloResult struct {
	version  int16
	searched time.Time
}

// get returns the version for an address, unless a search is due.
func (h *hellos) get(now time.Time, addr string) (version int16, ok bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	r, ok := h.found[addr]
	return r.version, ok && now.Sub(r.searched) < helloAge
}

// put notes the end of a search. If no version has worked, the broker is down, and an earlier result stays.
func (h *hellos) put(now time.Time, addr string, version int16, worked bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	before, known := h.found[addr]
	if !worked && !known {
		return
	}
	if !worked {
		version = before.version
	}
	if h.found == nil || !known && len(h.found) >= mostHellos {
		h.found = map[string]helloResult{}
	}
	h.found[addr] = helloResult{version, now}
}

// greet calls try until a connection has got past ApiVersions, or has failed for another reason than a hang-up there. It returns
// the result of the last call. try opens a connection, after closing its previous one. Its handshake is nil if none began.
func (c *Client) greet(addr string, try func(version int16) (h *machine.Handshake, stage string, err error)) (stage string, err error) {
	if version, ok := c.hellos.get(time.Now(), addr); ok {
		_, stage, err = try(version)
		return stage, err
	}
	for i, checked := 0, false; ; i++ {
		version := helloVersions[i]
		h, stage, err := try(version)
		if h == nil {
			return stage, err
		}
		worked := h.Versions() != nil
		if !worked && hangUp(err) && i+1 < len(helloVersions) {
			continue
		}
		// If the broker lists a newer version, the hang-up was probably an accident. Older versions cost the cluster's features and
		// the check of the broker's identity, so search once more.
		if _, listed := h.Versions().Range(wire.KeyApiVersions); i > 0 && listed > version && !checked {
			i, checked = -1, true
			continue
		}
		c.hellos.put(time.Now(), addr, version, worked)
		return stage, err
	}
}
