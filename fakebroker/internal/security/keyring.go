package security

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/wire/text"
)

// FetchURL reads a web address. Package fakebroker/oidc sets it, so that programs without it carry no HTTP client.
var FetchURL func(ctx context.Context, address string) ([]byte, error)

const (
	fetchTimeout = 10 * time.Second
	// minRefreshInterval limits the fetches that unknown key ids cause. Any client can send such ids before it has
	// logged in.
	minRefreshInterval = time.Second
)

// keyring caches the JWKS of an identity provider. It refreshes the keys periodically, and when a token has an unknown
// key id. A login does not wait for that: as with Apache Kafka, the client's next login may succeed.
type keyring struct {
	address string
	refresh time.Duration
	log     *slog.Logger
	life    context.Context // ends with the broker
	running *sync.WaitGroup

	mu      sync.Mutex
	keys    []Key
	fetched time.Time // the last fetch that succeeded
	tried   time.Time
	busy    bool
}

// load fetches the keys for the first time.
func (k *keyring) load(now time.Time) error {
	keys, err := k.fetch()
	k.keys = keys
	k.fetched = now
	k.tried = now
	return err
}

func (k *keyring) fetch() ([]Key, error) {
	ctx, cancel := context.WithTimeout(k.life, fetchTimeout)
	defer cancel()
	data, err := readAddress(ctx, k.address)
	if err != nil {
		return nil, err
	}
	return ParseKeys(data)
}

// readAddress reads file:///path, http://host/path or https://host/path.
func readAddress(ctx context.Context, address string) ([]byte, error) {
	u, err := url.Parse(address)
	switch {
	case err != nil:
		return nil, errors.New("the address is no URL") // the error of Parse quotes it, and it may have a password
	case u.Scheme == "file" && (u.Host == "" || u.Host == "localhost"):
		return text.ReadFile(pathOf(u))
	case u.Scheme != "http" && u.Scheme != "https":
		return nil, fmt.Errorf("%q is neither file:///PATH nor https://HOST/PATH", u.Redacted())
	case FetchURL == nil:
		return nil, errors.New(`this program cannot read web addresses: import _ "github.com/ottla-kafka/ottla/fakebroker/oidc", or use file:///PATH`)
	}
	return FetchURL(ctx, address)
}

// find returns the keys with an id; all, if the token names none.
func (k *keyring) find(id string, now time.Time) []Key {
	k.mu.Lock()
	defer k.mu.Unlock()
	found := k.keys
	if id != "" {
		found = slices.DeleteFunc(slices.Clone(k.keys), func(key Key) bool { return key.ID != id })
	}
	due := now.Sub(k.fetched) >= k.refresh || len(found) == 0
	mayFetch := !k.busy && now.Sub(k.tried) >= minRefreshInterval
	if due && mayFetch && k.life.Err() == nil {
		k.busy, k.tried = true, now
		k.running.Go(func() { k.refreshKeys(now) }) // ends with the fetch, which has a time limit
	}
	return found
}

// refreshKeys fetches the keys while the old ones stay in use.
func (k *keyring) refreshKeys(now time.Time) {
	keys, err := k.fetch()
	if err != nil && k.life.Err() == nil {
		k.log.Warn("the keys of the identity provider cannot be read; those from before stay in use", "address",
			redacted(k.address), "error", oneLine(err))
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.busy = false
	if err == nil {
		k.keys, k.fetched = keys, now
	}
}

// redacted returns a URL without its password.
func redacted(address string) string {
	if u, err := url.Parse(address); err == nil {
		return u.Redacted()
	}
	return "[hidden]"
}

// pathOf returns the file of a file URL. On Windows file:///C:/keys is C:/keys.
func pathOf(u *url.URL) string {
	if rest := strings.TrimPrefix(u.Path, "/"); filepath.VolumeName(rest) != "" {
		return rest
	}
	return u.Path
}
