package manage

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// ClientMetricsCmd groups the commands for subscriptions to metrics that clients push to the cluster (KIP-714).
type ClientMetricsCmd struct {
	List   clientMetricsListCmd   `cmd:"" aliases:"describe" help:"List the subscriptions: which metrics which clients push."`
	Set    clientMetricsSetCmd    `cmd:"" aliases:"alter,create,add" help:"Subscribe to metrics of clients, or replace a subscription."`
	Delete clientMetricsDeleteCmd `cmd:"" help:"Delete subscriptions."`
}

// clientMetricsListCmd prints a row for each subscription.
type clientMetricsListCmd struct {
	cli.TableCmd
	Names []string `arg:"" optional:"" name:"name" help:"Names of subscriptions. Default: all."`
}

// RunConnected lists subscriptions by name.
func (c *clientMetricsListCmd) RunConnected(ctx context.Context, s *cli.Session) error {
	return printClientMetrics(ctx, s, c.Names...)
}

func printClientMetrics(ctx context.Context, s *cli.Session, names ...string) error {
	rows, err := s.Admin.DescribeClientMetrics(ctx, names...)
	t := cli.NewTable("name", "interval", "metrics", "match")
	for _, r := range rows {
		var match []string
		for _, key := range slices.Sorted(maps.Keys(r.Match)) {
			match = append(match, key+"="+r.Match[key])
		}
		if r.Err == nil {
			t.Add(r.Name, r.Interval.String(), r.Metrics, match)
		}
	}
	return s.Show(t, err)
}

// clientMetricsSetCmd sets a subscription.
type clientMetricsSetCmd struct {
	cli.TableCmd
	Name     string            `arg:"" help:"Name of the subscription."`
	Metrics  []string          `required:"" placeholder:"PREFIX,..." help:"Prefixes of metric names, such as org.apache.kafka.producer. or '*' for all."`
	Interval time.Duration     `default:"5m" help:"Time from one push to the next, from 100ms to 1h."`
	Match    map[string]string `placeholder:"KEY=REGEX" mapsep:"," help:"Only clients that match: client_id, client_instance_id, client_software_name, client_software_version, client_source_address, client_source_port (may be repeated)."`
}

// RunConnected sets the subscription and prints it.
func (c *clientMetricsSetCmd) RunConnected(ctx context.Context, s *cli.Session) error {
	err := s.Admin.SetClientMetrics(ctx, admin.ClientMetrics{Name: c.Name, Metrics: c.Metrics, Interval: c.Interval, Match: c.Match})
	if err != nil {
		return err
	}
	return printClientMetrics(ctx, s, c.Name)
}

// clientMetricsDeleteCmd deletes subscriptions.
type clientMetricsDeleteCmd struct {
	cli.TableCmd
	Names []string `arg:"" name:"name" help:"Names of subscriptions."`
}

// RunConnected deletes subscriptions and prints those that are left.
func (c *clientMetricsDeleteCmd) RunConnected(ctx context.Context, s *cli.Session) error {
	err := checkSubscriptionsExist(ctx, s, c.Names)
	if err == nil {
		_, err = s.Admin.DeleteClientMetrics(ctx, c.Names...)
	}
	return errors.Join(err, printClientMetrics(ctx, s))
}

// checkSubscriptionsExist returns an error for an unknown subscription. Brokers report success when deleting one.
func checkSubscriptionsExist(ctx context.Context, s *cli.Session, names []string) error {
	all, err := s.Admin.ListConfigResources(ctx, admin.ClientMetricsResource)
	if err != nil {
		return err
	}
	var known []string
	for _, r := range all {
		known = append(known, r.Name)
	}
	for _, name := range names {
		if !slices.Contains(known, name) {
			return cli.NotFound("subscription", name, known, "see 'ottla client-metrics list'", nil)
		}
	}
	return nil
}
