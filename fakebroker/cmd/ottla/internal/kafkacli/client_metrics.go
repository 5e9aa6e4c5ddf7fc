package kafkacli

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"slices"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/wire"
)

// ClientMetricsCmd is Apache Kafka's kafka-client-metrics, with its flags and its output.
type ClientMetricsCmd struct {
	cli.Connection
	Alter    bool `help:"Create or change a subscription."`
	Delete   bool `help:"Delete a subscription."`
	Describe bool `help:"Show subscriptions."`
	List     bool `help:"List the names of subscriptions."`

	Name         *string `placeholder:"NAME" help:"Name of the subscription."`
	GenerateName bool    `help:"Generate a random name."`
	Interval     *string `placeholder:"MS" help:"Time from one push to the next, in ms. An empty value is the default."`
	Metrics      *string `placeholder:"M1,M2" help:"Prefixes of metric names."`
	Match        *string `placeholder:"K1=V1,K2=V2" help:"Select clients by client_id, client_instance_id, client_software_name, client_software_version, client_source_address, client_source_port."`
}

func (c *ClientMetricsCmd) check() error {
	values := c.Interval != nil || c.Metrics != nil || c.Match != nil
	switch {
	case !exactlyOne(c.Alter, c.Delete, c.Describe, c.List):
		return errors.New("choose one of --alter, --delete, --describe and --list")
	case !c.Alter && (values || c.GenerateName):
		return errors.New("--generate-name, --interval, --metrics and --match belong to --alter")
	case c.List && c.Name != nil:
		return errors.New("--list takes no --name; --describe does")
	case c.Alter && (c.Name != nil) == c.GenerateName:
		return errors.New("--alter needs either --name or --generate-name")
	case c.Alter && !values:
		return errors.New("--alter needs --interval, --metrics or --match")
	case c.Delete && c.Name == nil:
		return errors.New("--delete needs the --name")
	}
	return nil
}

// Run alters, deletes, describes or lists subscriptions.
func (c *ClientMetricsCmd) Run(ctx context.Context, io cli.Streams) error {
	if err := c.check(); err != nil {
		return cli.Usagef("kafka-client-metrics: %w", err)
	}
	return c.WithSession(ctx, io, func(s *cli.Session) error {
		switch {
		case c.Alter:
			return c.alter(ctx, s)
		case c.Delete:
			if _, err := s.Admin.DeleteClientMetrics(ctx, *c.Name); err != nil {
				return err
			}
			io.Printf("Deleted client metrics config for %s.\n", *c.Name)
			return nil
		}
		all, err := s.Admin.ListConfigResources(ctx, admin.ClientMetricsResource)
		if err != nil {
			return err
		}
		if c.Name != nil {
			all = slices.DeleteFunc(all, func(r admin.Resource) bool { return r.Name != *c.Name })
		}
		if c.List {
			for _, r := range all {
				io.Println(r.Name)
			}
			if len(all) == 0 {
				io.Println()
			}
			return nil
		}
		if c.Name != nil && len(all) == 0 {
			io.Printf("The client metric resource %s doesn't exist and doesn't have dynamic config.\n", *c.Name)
			return nil
		}
		rows, err := s.Admin.DescribeConfigs(ctx, all...)
		for _, r := range rows {
			io.Printf("Client metrics configs for %s are:\n", r.Resource.Name)
			for _, e := range r.Entries {
				value, _ := r.Get(e.Name)
				io.Printf("  %s=%s\n", e.Name, value)
			}
		}
		return err
	})
}

func (c *ClientMetricsCmd) alter(ctx context.Context, s *cli.Session) error {
	name := *cmp.Or(c.Name, new(""))
	if c.GenerateName {
		id, err := wire.RandomUUID(rand.Reader)
		if err != nil {
			return err
		}
		name = id.String()
	}
	var changes []admin.ConfigChange
	for _, v := range []struct {
		key   string
		value *string
	}{{"interval.ms", c.Interval}, {"metrics", c.Metrics}, {"match", c.Match}} {
		if v.value == nil {
			continue
		}
		change := admin.ConfigChange{Resource: admin.Resource{Type: admin.ClientMetricsResource, Name: name}, Name: v.key, Value: *v.value}
		if *v.value == "" {
			change.Op = admin.DeleteConfig
		}
		changes = append(changes, change)
	}
	if _, err := s.Admin.AlterConfigs(ctx, changes...); err != nil {
		return err
	}
	s.Printf("Altered client metrics config for %s.\n", name)
	return nil
}
