package schemas

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"

	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// compatibilityCmd shows or sets the compatibility level of a subject.
type compatibilityCmd struct {
	registryAddress
	cli.OutputFlag
	Subject string `arg:"" help:"Subject, such as orders-value. It need not exist yet."`
	Level   string `arg:"" optional:"" help:"NONE, BACKWARD, FORWARD, FULL, or one of the last three with _TRANSITIVE."`
}

var levels = []string{"NONE", "BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL",
	"FULL_TRANSITIVE"}

// Run sets the level if there is one, and prints the level that applies.
func (c *compatibilityCmd) Run(ctx context.Context, io cli.Streams) error {
	level, err := cli.OneOf("the level", c.Level, levels)
	if c.Level != "" && err != nil {
		return cli.UsageError(err)
	}
	return c.withRegistry(io, func(r *serde.Registry) error {
		if target := aliasFor(ctx, r, c.Subject); target != "" {
			return fmt.Errorf("%q is an alias for %q: name that subject", c.Subject, target)
		}
		if _, err := r.Versions(ctx, c.Subject); hasCode(err, subjectNotFound) {
			io.Notef("the subject %q has no schema yet; see 'ottla registry subjects'", c.Subject)
		}
		path := "/config/" + url.PathEscape(c.Subject)
		var config struct{ CompatibilityLevel string }
		if err := r.Request(ctx, http.MethodGet, path+"?defaultToGlobal=true", nil, &config); err != nil {
			return err
		}
		if level != "" {
			if err := r.Request(ctx, http.MethodPut, path, map[string]string{"compatibility": level}, nil); err != nil {
				return err
			}
			io.Notef("the level was %s", config.CompatibilityLevel)
		}

		t := cli.NewTable("subject", "compatibility")
		t.Add(c.Subject, cmp.Or(level, config.CompatibilityLevel))
		return io.PrintTable(t)
	})
}
