package schemas

import (
	"context"
	"fmt"

	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/seam"
	"github.com/ottla-kafka/ottla/wire/text"
)

// checkCmd checks whether the registry would accept schemas.
type checkCmd struct {
	registryAddress
	schemaFiles
	Existing bool `help:"Also fail if a subject does not exist. In a CI job, this finds a file whose name is misspelt."`
}

// Run prints a line for each file. It fails if the registry would refuse one.
func (c *checkCmd) Run(ctx context.Context, io cli.Streams) error {
	files, err := c.read(io)
	if err != nil {
		return err
	}
	return c.withRegistry(io, func(r *serde.Registry) error {
		refused := 0
		for _, f := range files {
			accepted, err := c.check(ctx, r, f, io)
			if err != nil {
				return f.explain(err)
			}
			if !accepted {
				refused++
			}
		}
		if refused > 0 {
			return fmt.Errorf("%d of %d schemas are refused", refused, len(files))
		}
		return nil
	})
}

func (c *checkCmd) check(ctx context.Context, r *serde.Registry, f schemaFile, io cli.Streams) (accepted bool, err error) {
	_, err = r.Versions(ctx, f.Subject)
	isNew := hasCode(err, subjectNotFound)
	if err != nil && !isNew {
		return false, err
	}
	verdict, err := seam.Wrap(r).Check(ctx, f.Subject, f.Schema)
	if err != nil && !(isNew && hasCode(err, subjectNotFound)) { // some registries cannot check for a new subject
		return false, err
	}
	problems := verdict.Problems
	if isNew && c.Existing {
		problems = append(problems, "the subject does not exist")
	}
	name, subject := text.Escape(f.name), text.Escape(f.Subject)
	switch {
	case len(problems) > 0:
		io.Printf("REFUSED %s: %s\n", name, subject)
		for _, p := range problems {
			io.Printf("        %s\n", text.Escape(p))
		}
	case isNew:
		io.Printf("new     %s: the subject %s does not exist yet, so nothing was compared\n", name, subject)
	default:
		io.Printf("ok      %s: %s accepts it\n", name, subject)
		for _, warning := range verdict.Warnings {
			io.Printf("        warning: %s\n", text.Escape(warning))
		}
	}
	return len(problems) == 0, nil
}
