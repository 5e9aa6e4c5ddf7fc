package schemas

import (
	"context"
	"fmt"
	"net/url"
	"slices"

	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// deleteCmd deletes a subject or one of its versions.
type deleteCmd struct {
	registryAddress
	cli.OutputFlag
	Subject   string  `arg:"" help:"Subject, such as orders-value."`
	Version   *string `arg:"" optional:"" help:"A version, or latest. Default: all versions."`
	Permanent bool    `help:"Hard delete: records that were written with these schemas can no longer be decoded. A soft delete keeps the schemas for their ids."`
	Yes       bool    `short:"y" aliases:"execute" help:"Delete them. Without it, the command only shows what it would delete."`
}

// Run prints the versions, and deletes them if --yes is given.
func (c *deleteCmd) Run(ctx context.Context, io cli.Streams) error {
	wanted := 0 // all
	if c.Version != nil {
		var err error
		wanted, err = parseVersion(*c.Version)
		if err != nil {
			return cli.UsageError(err)
		}
	}
	return c.withRegistry(io, func(r *serde.Registry) error {
		if target := aliasFor(ctx, r, c.Subject); target != "" {
			return fmt.Errorf("%q is an alias, so the registry would delete the schemas of %q: name that subject "+
				"to delete them. Nothing was deleted", c.Subject, target)
		}
		versions, err := c.versions(ctx, r, wanted)
		if err != nil {
			return err
		}
		if c.Yes {
			if err := c.delete(ctx, r, versions); err != nil {
				return err
			}
		} else {
			defer io.Notef("nothing was deleted: add --yes to delete these versions")
		}
		t := cli.NewTable("subject", "version", "permanent", "deleted")
		for _, v := range versions {
			t.Add(c.Subject, v, c.Permanent, c.Yes)
		}
		return io.PrintTable(t)
	})
}

func (c *deleteCmd) path() string { return "/subjects/" + url.PathEscape(c.Subject) }

// aliasFor returns the subject for which name is an alias, or "". Most subjects have no config, and a user may
// lack the right to read it, so an error counts as no alias.
func aliasFor(ctx context.Context, r *serde.Registry, name string) string {
	var config struct{ Alias string }
	if r.Request(ctx, "GET", "/config/"+url.PathEscape(name), nil, &config) != nil || config.Alias == name {
		return ""
	}
	return config.Alias
}

// versions returns the versions to delete. A hard delete includes those that are soft deleted.
func (c *deleteCmd) versions(ctx context.Context, r *serde.Registry, wanted int) (all []int, err error) {
	withDeleted := c.Permanent && wanted != serde.Latest
	if err := r.Request(ctx, "GET", fmt.Sprintf("%s/versions?deleted=%t", c.path(), withDeleted), nil, &all); err != nil {
		return nil, err
	}
	switch {
	case wanted == 0:
		return all, nil
	case wanted == serde.Latest && len(all) > 0:
		return []int{slices.Max(all)}, nil
	case slices.Contains(all, wanted):
		return []int{wanted}, nil
	}
	return nil, fmt.Errorf("the subject %q has no version %s: it has %v", c.Subject, *c.Version, all)
}

// delete always soft deletes first, because the registry requires that before a hard delete.
func (c *deleteCmd) delete(ctx context.Context, r *serde.Registry, versions []int) error {
	path := c.path()
	if c.Version != nil {
		path += fmt.Sprint("/versions/", versions[0])
	}
	err := r.Request(ctx, "DELETE", path, nil, nil)
	softDeleted := err == nil || hasCode(err, subjectSoftDeleted) || hasCode(err, versionSoftDeleted)
	if c.Permanent && softDeleted {
		if err = r.Request(ctx, "DELETE", path+"?permanent=true", nil, nil); err != nil {
			return fmt.Errorf("it is soft deleted, but the hard delete failed: %w", err)
		}
	}
	return err
}
