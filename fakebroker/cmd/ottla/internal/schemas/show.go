package schemas

import (
	"context"
	"fmt"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/registry/seam"
)

// registrySubjectsCmd prints a row for each subject.
type registrySubjectsCmd struct {
	registryAddress
	cli.OutputFlag
}

// Run lists subjects by name.
func (c *registrySubjectsCmd) Run(ctx context.Context, io cli.Streams) error {
	var all []seam.Version
	if err := c.ask(func(r *seam.Client) (err error) { all, err = r.Subjects(ctx); return err }); err != nil {
		return err
	}
	t := cli.NewTable("subject", "version", "id", "type")
	for _, v := range all {
		t.Add(v.Subject, v.Version, v.ID, v.Kind())
	}
	return t.Print(io.Out, c.Output)
}

// registrySchemaCmd prints one schema.
type registrySchemaCmd struct {
	registryAddress
	Subject string `arg:"" help:"Subject, such as orders-value."`
	Version string `arg:"" optional:"" default:"latest" help:"Version, or latest."`
	Output  string `short:"o" default:"text" enum:"text,json" help:"Print the schema as text, or json with its id, version and type."`
}

// Run prints the schema, as it can be written to a file.
func (c *registrySchemaCmd) Run(ctx context.Context, io cli.Streams) error {
	var v seam.Version
	if err := c.ask(func(r *seam.Client) (err error) { v, err = r.Version(ctx, c.Subject, c.Version); return err }); err != nil {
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
