package manage

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// QuotasCmd groups the commands of 'ottla quotas'.
type QuotasCmd struct {
	List   quotasListCmd   `cmd:"" aliases:"describe" help:"List quotas: all, or those with a user, a client id or an address."`
	Set    quotasSetCmd    `cmd:"" aliases:"create" help:"Set quotas of a user, a client id, both, or an address."`
	Delete quotasDeleteCmd `cmd:"" help:"Delete quotas."`
}

// entity holds the flags that name a quota entity.
type entity struct {
	User   string `placeholder:"NAME" help:"User name. <default> stands for all users without a quota of their own."`
	Client string `placeholder:"ID" help:"Client id, or <default>."`
	IP     string `name:"ip" placeholder:"ADDRESS" help:"IP address, or <default>."`
}

func (e entity) admin() admin.QuotaEntity {
	return admin.QuotaEntity{User: e.User, ClientID: e.Client, IP: e.IP}
}

// quotasListCmd prints a row for each quota.
type quotasListCmd struct {
	cli.TableCmd
	entity
}

// RunConnected lists quotas by entity.
func (c *quotasListCmd) RunConnected(ctx context.Context, s *cli.Session) error {
	return printQuotas(ctx, s, c.admin())
}

func printQuotas(ctx context.Context, s *cli.Session, filter admin.QuotaEntity) error {
	rows, err := s.Admin.DescribeQuotas(ctx, filter)
	t := cli.NewTable("user", "client", "ip", "quota", "value")
	for _, q := range rows {
		for _, key := range slices.Sorted(maps.Keys(q.Values)) {
			t.Add(cli.NilIfEmpty(q.Entity.User), cli.NilIfEmpty(q.Entity.ClientID), cli.NilIfEmpty(q.Entity.IP), key, q.Values[key])
		}
	}
	return s.Show(t, err)
}

// quotasChange is what set and delete share.
type quotasChange struct {
	cli.TableCmd
	entity
}

// apply changes the quotas of the entity, and prints all that it then has.
func (c *quotasChange) apply(ctx context.Context, io cli.Streams, command string, change admin.QuotaChange) error {
	if c.entity == (entity{}) {
		return cli.Usagef("%s: say for whom: --user, --client or --ip", command)
	}
	change.Entity = c.admin()
	return c.WithSession(ctx, io, func(s *cli.Session) error {
		_, err := s.Admin.AlterQuotas(ctx, change)
		return errors.Join(err, printQuotas(ctx, s, change.Entity))
	})
}

// quotasSetCmd sets quotas.
type quotasSetCmd struct {
	quotasChange
	Quotas map[string]float64 `arg:"" name:"quota=value" help:"Such as producer_byte_rate=1000000, consumer_byte_rate, request_percentage, controller_mutation_rate; connection_creation_rate of an address."`
}

// Run sets the quotas and prints all quotas of the entity.
func (c *quotasSetCmd) Run(ctx context.Context, io cli.Streams) error {
	return c.apply(ctx, io, "quotas set", admin.QuotaChange{Set: c.Quotas})
}

// quotasDeleteCmd deletes quotas.
type quotasDeleteCmd struct {
	quotasChange
	Quotas []string `arg:"" name:"quota" help:"Such as producer_byte_rate."`
}

// Run deletes the quotas and prints those that are left.
func (c *quotasDeleteCmd) Run(ctx context.Context, io cli.Streams) error {
	return c.apply(ctx, io, "quotas delete", admin.QuotaChange{Remove: c.Quotas})
}
