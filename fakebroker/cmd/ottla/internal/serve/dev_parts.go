package serve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/url"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/console"
	"github.com/ottla-kafka/ottla/fakebroker/registry"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// runServices runs the registry and the console for a cluster, until ctx ends.
func (c *DevCmd) runServices(ctx context.Context, std cli.Streams, k devBrokers, page *metricsPage) error {
	if len(k.addrs) == 0 {
		return cli.UsageError(errors.New("registry and console need a broker: run a controller alone with 'ottla serve'"))
	}
	log := c.logger(std)
	running, end := context.WithCancelCause(ctx)
	defer end(nil)
	// The brokers are on this machine, so a short backoff is enough. Ctrl-C must not wait for brokers that the console
	// has stopped.
	cl, err := client.New(append(k.connect, client.ClientID("ottla-dev"), client.PushMetrics(false),
		client.RetryBackoff(2*time.Millisecond, time.Second), client.CloseTimeout(200*time.Millisecond), client.Logger(slog.New(slog.DiscardHandler)))...)
	if err != nil {
		return err
	}
	defer cl.Close()
	for _, t := range c.Setup.Topics {
		if _, err := admin.New(cl).CreateTopics(ctx, t); err != nil && !errors.Is(err, errcode.TopicAlreadyExists) {
			return cli.UsageError(fmt.Errorf("KAFKA_CREATE_TOPICS: %w", err))
		}
	}
	metrics := metricsHandler(k.metrics)
	opts := []console.Option{console.Faults(k.whole), console.Bootstrap(localName(k.addrs[0])), console.Token(c.Token), console.Logger(log)}
	if !c.NoRegistry {
		r, err := registry.New(ctx, cl, registry.Logger(log), func(cfg *registry.Config) {
			cfg.Topic, cfg.Compatibility = cmp.Or(c.Setup.Registry.Topic, cfg.Topic), cmp.Or(c.Setup.Registry.Compatibility, cfg.Compatibility)
		})
		if err != nil {
			return err
		}
		defer r.Close()
		metrics = metricsHandler(func(ctx context.Context, w io.Writer) error {
			return errors.Join(k.metrics(ctx, w), r.WriteMetrics(w))
		})
		c.registry.serve(r, metrics, log, end)
		opts = append(opts, console.Registry(c.registry.url()))
	}
	if !c.NoConsole {
		pages, err := console.New(cl, opts...)
		if err != nil {
			return err
		}
		defer pages.Close()
		c.console.serve(pages, metrics, log, end)
	}
	page.serve(metrics)
	log.Info("Transitioning from RECOVERY to RUNNING") // Apache Kafka's words, for which testcontainers waits
	fmt.Fprint(std.Out, c.summary(k.addrs, page))
	end(k.watch(running))
	if ctx.Err() != nil {
		return nil
	}
	return context.Cause(running)
}

// summary lists the addresses of Kafka, the registry and the console. Scripts can wait for its last line, which begins
// with Data.
func (c *DevCmd) summary(addrs []string, page *metricsPage) string {
	var text strings.Builder
	w := tabwriter.NewWriter(&text, 45, 0, 2, ' ', 0)
	row := func(part, where, hint string) { fmt.Fprintf(w, "%-11s%s\t%s\n", part, where, hint) }
	first, count := localName(addrs[0]), fmt.Sprintf("%d brokers", len(addrs))
	if len(addrs) == 1 {
		count = "1 broker"
	}
	row("Kafka", first+" ("+count+")", "export KAFKA_BOOTSTRAP_SERVERS="+first)
	if !c.NoRegistry {
		row("Registry", c.registry.url(), "export SCHEMA_REGISTRY_URL="+c.registry.url())
	}
	switch {
	case !c.NoConsole && c.Token != "":
		row("Console", c.console.url()+"/?token="+url.QueryEscape(c.Token), "metrics: /metrics")
	case !c.NoConsole:
		row("Console", c.console.url(), "metrics: /metrics")
	case !c.NoRegistry && page.listener == nil:
		row("Metrics", c.registry.url()+"/metrics", "for Prometheus")
	}
	if page.listener != nil {
		row("Metrics", "http://"+localName(page.listener.Addr().String())+"/metrics", "for Prometheus")
	}
	switch {
	case c.dataDirs != "":
		row("Data", c.dataDirs, "kept for the next start")
	case c.Procs:
		row("Data", "on disk, gone at the end", "keep it: --data DIR")
	default:
		row("Data", "in memory, gone at the end", "keep it: --data DIR")
	}
	w.Flush()
	return text.String()
}
