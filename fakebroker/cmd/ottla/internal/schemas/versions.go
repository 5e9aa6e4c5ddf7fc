package schemas

import (
	"cmp"
	"context"

	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// versionsCmd prints a row for each version of a subject.
type versionsCmd struct {
	registryAddress
	cli.OutputFlag
	Subject string `arg:"" help:"Subject, such as orders-value."`
}

// Run lists the versions that are not deleted, the oldest first.
func (c *versionsCmd) Run(ctx context.Context, io cli.Streams) error {
	return c.withRegistry(io, func(r *serde.Registry) error {
		versions, err := r.Versions(ctx, c.Subject)
		if err != nil {
			return err
		}
		schemas, errs := cli.SideBySide(versions, func(v int) (serde.Schema, error) {
			return r.Version(ctx, c.Subject, v)
		})
		if err := cmp.Or(errs...); err != nil {
			return err
		}
		t := cli.NewTable("subject", "version", "id", "type")
		for i, s := range schemas {
			t.Add(c.Subject, versions[i], s.ID, string(cmp.Or(s.Type, serde.Avro)))
		}
		return io.PrintTable(t)
	})
}
