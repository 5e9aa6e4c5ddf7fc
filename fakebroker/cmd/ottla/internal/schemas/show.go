package schemas

import (
	"context"
	"fmt"

	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/seam"
)

// subjectsCmd prints a row for each subject.
type subjectsCmd struct {
	registryAddress
	cli.OutputFlag
}

// Run lists subjects by name.
func (c *subjectsCmd) Run(ctx context.Context, io cli.Streams) error {
	var all []seam.Version
	err := c.withRegistry(io, func(r *serde.Registry) (err error) {
		all, err = seam.Wrap(r).Subjects(ctx)
		return err
	})
	if err != nil {
		return err
	}
	t := cli.NewTable("subject", "version", "id", "type")
	for _, v := range all {
		t.Add(v.Subject, v.Version, v.ID, v.Kind())
	}
	return io.PrintTable(t)
}

// schemaCmd prints one schema.
type schemaCmd struct {
	registryAddress
	Subject string `arg:"" help:"Subject, such as orders-value."`
	Version string `arg:"" optional:"" default:"latest" help:"Version, or latest."`
	Output  string `short:"o" default:"text" enum:"text,json" help:"Print the schema as text, or json with its id, version and type."`
}

// Run prints the schema in a form that can be saved as a file.
func (c *schemaCmd) Run(ctx context.Context, io cli.Streams) error {
	var v seam.Version
	if err := c.withRegistry(io, func(r *serde.Registry) (err error) {
		v, err = seam.Wrap(r).Version(ctx, c.Subject, c.Version)
		return err
	}); err != nil {
		return err
	}
	if c.Output == "json" {
		v.Type = v.Kind()
		_, err := fmt.Fprintf(io.Out, "%s\n", cli.JSON(v))
		return err
	}
	_, err := fmt.Fprintln(io.Out, v.Readable())
	return err
}
