package client

import (
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client/internal/machine"
	"github.com/ottla-kafka/ottla/wire"
)

// A broker should respond with UNSUPPORTED_VERSION to a version of ApiVersions that it does not know (KIP-511). Azure
// Event Hubs closes the connection instead. So if that happens, the client reconnects with an older version.

// apiVersionsFallbacks are the versions of ApiVersions to try, in order.
var apiVersionsFallbacks = []int16{wire.LatestStable(wire.KeyApiVersions), 3, 0}

const (
	// apiVersionsCacheAge is how long a version that worked is reused. During that time a closed connection causes no
	// fallback.
	apiVersionsCacheAge = 10 * time.Minute
	// maxAPIVersionsCache is how many addresses are remembered.
	maxAPIVersionsCache = 1000
)

// apiVersionsCache remembers the version of ApiVersions that works, by address.
type apiVersionsCache struct {
	mu    sync.Mutex
	found map[string]apiVersionsResult
}

type apiVersionsResult struct {
	version  int16
	searched time.Time
}

// get returns the cached version for an address, unless it is missing or too old.
func (h *apiVersionsCache) get(now time.Time, addr string) (version int16, ok bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	r, ok := h.found[addr]
	return r.version, ok && now.Sub(r.searched) < apiVersionsCacheAge
}

// put stores the result of trying the versions. If none worked, the broker is probably down, so an earlier result is
// kept.
func (h *apiVersionsCache) put(now time.Time, addr string, version int16, worked bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	before, known := h.found[addr]
	if !worked && !known {
		return
	}
	if !worked {
		version = before.version
	}
	if h.found == nil || (!known && len(h.found) >= maxAPIVersionsCache) {
		h.found = map[string]apiVersionsResult{}
	}
	h.found[addr] = apiVersionsResult{version, now}
}

// withVersionFallback calls try with ever older versions of ApiVersions, as long as the broker closes the connection at
// that request. It returns the result of the last call. try must close its previous connection and open a new one. It
// returns a nil handshake if it failed before ApiVersions.
func (c *Client) withVersionFallback(addr string, try func(version int16) (h *machine.Handshake, stage string, err error)) (stage string, err error) {
	if version, ok := c.apiVersions.get(time.Now(), addr); ok {
		_, stage, err = try(version)
		return stage, err
	}
	for i, checked := 0, false; ; i++ {
		version := apiVersionsFallbacks[i]
		h, stage, err := try(version)
		if h == nil {
			return stage, err
		}
		worked := h.Versions() != nil
		if !worked && hangUp(err) && i+1 < len(apiVersionsFallbacks) {
			continue
		}
		// If the broker lists a newer version, the closed connection was probably an accident. Older versions lack the
		// feature levels and the check of the broker's identity, so start over once.
		if _, listed := h.Versions().Range(wire.KeyApiVersions); i > 0 && listed > version && !checked {
			i, checked = -1, true
			continue
		}
		c.apiVersions.put(time.Now(), addr, version, worked)
		return stage, err
	}
}
