package serve

import (
	"cmp"
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"sync/atomic"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/hooks/schemaids"
	"github.com/ottla-kafka/ottla/fakebroker/registry"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// devState is what 'ottla dev' keeps in its cluster: the topics of KAFKA_CREATE_TOPICS, and the schema registry. A
// reset stops it and starts it again, never at the same time.
type devState struct {
	cmd     *DevCmd
	connect []client.Option
	log     *slog.Logger

	client   *client.Client                    // nil while stopped
	registry atomic.Pointer[registry.Registry] // the last one that has started
}

// Start implements control.Services. Each start has a new client, which knows no topic of the old data.
func (s *devState) Start(ctx context.Context, empty bool) error {
	cl, err := client.New(s.connect...)
	if err != nil {
		return err
	}
	if empty {
		err = s.createTopics(ctx, cl)
	}
	if err == nil && !s.cmd.NoRegistry {
		err = s.startRegistry(ctx, cl)
	}
	if err != nil {
		_ = cl.Close()
		return err
	}
	s.client = cl
	return nil
}

func (s *devState) createTopics(ctx context.Context, cl *client.Client) error {
	for _, t := range s.cmd.Setup.Topics {
		if _, err := admin.New(cl).CreateTopics(ctx, t); err != nil && !errors.Is(err, errcode.TopicAlreadyExists) {
			return cli.Usagef("KAFKA_CREATE_TOPICS: %w", err)
		}
	}
	return nil
}

func (s *devState) startRegistry(ctx context.Context, cl *client.Client) error {
	wanted := s.cmd.Setup.Registry
	r, err := registry.New(ctx, cl, registry.Logger(s.log), func(cfg *registry.Config) {
		cfg.Topic = cmp.Or(wanted.Topic, cfg.Topic)
		cfg.Compatibility = cmp.Or(wanted.Compatibility, cfg.Compatibility)
	})
	if err != nil {
		return err
	}
	if earlier := s.registry.Load(); earlier != nil {
		schemaids.Continue(r, earlier) // clients still know the earlier ids
	}
	s.registry.Store(r)
	return nil
}

// Stop implements control.Services. Its errors do not matter, because the brokers may be down.
func (s *devState) Stop() {
	if s.client == nil {
		return
	}
	if r := s.registry.Load(); r != nil {
		_ = r.Close()
	}
	_ = s.client.Close()
	s.client = nil
}

// ServeHTTP serves the current registry.
func (s *devState) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	s.registry.Load().ServeHTTP(w, q)
}

func (s *devState) writeMetrics(w io.Writer) error {
	if r := s.registry.Load(); r != nil {
		return r.WriteMetrics(w)
	}
	return nil
}
