package schemas

import (
	"context"

	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// registerCmd registers schemas.
type registerCmd struct {
	registryAddress
	schemaFiles
	cli.OutputFlag
}

// Run registers the files in their order, and stops at the first that is refused. It prints those before it.
func (c *registerCmd) Run(ctx context.Context, io cli.Streams) error {
	files, err := c.read(io)
	if err != nil {
		return err
	}
	t := cli.NewTable("subject", "version", "id", "type", "file")
	err = c.withRegistry(io, func(r *serde.Registry) error {
		for _, f := range files {
			s, err := r.Register(ctx, f.Subject, f.Schema)
			if err != nil {
				return f.explain(err)
			}
			t.Add(f.Subject, s.Version, s.ID, string(f.Type), f.name)
		}
		return nil
	})
	if len(t.Rows) == 0 {
		return err
	}
	return io.Show(t, err)
}
