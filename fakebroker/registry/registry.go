package registry

import (
	"context"
	"fmt"
	"net/http"
	"sync"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker/internal/hooks/schemaids"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/catalog"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/topic"
)

// Registry is a schema registry. It is an http.Handler: serve it with net/http, at any path that http.StripPrefix removes.
type Registry struct {
	cfg            Config
	client         *client.Client
	catalog        *catalog.Catalog
	log            *topic.Log
	parsed         parsedSchemas
	routes         http.Handler
	responseCounts responseCounts
	rules          sync.Once // logs once that rules are not executed
}

func init() {
	schemaids.Continue = func(next, earlier any) { next.(*Registry).catalog.ContinueAfter(earlier.(*Registry).catalog) }
}

// New starts a registry that stores its schemas in a Kafka cluster. It creates the topic if it is missing, and returns
// when it has read all of it. The client stays open when the registry closes.
func New(ctx context.Context, cl *client.Client, opts ...Option) (*Registry, error) {
	cfg, err := newConfig(opts)
	if err != nil {
		return nil, err
	}
	r := &Registry{cfg: cfg, client: cl, catalog: catalog.New()}
	r.routes = r.mux()
	r.log, err = topic.Open(ctx, cl, cfg.Topic, r.catalog, cfg.Logger)
	if err != nil {
		return nil, fmt.Errorf("registry: %w", err)
	}
	if shared := r.catalog.SharedIDs(); len(shared) > 0 {
		cfg.Logger.Warn("the registry's topic gives one id to several schemas: records with it may be decoded wrongly. "+
			"Register those schemas again to get new ids", "topic", cfg.Topic, "ids", shared)
	}
	return r, nil
}

// Close stops reading and writing the topic. Requests get status 503 from then on.
func (r *Registry) Close() error { return r.log.Close() }
