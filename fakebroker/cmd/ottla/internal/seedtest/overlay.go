package seedtest

import (
	"context"
	"path/filepath"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/replay/seeds"
)

// writeOverlay saves the overlay for a plain go test, and prints how to use it.
func (c *Cmd) writeOverlay(ctx context.Context, io cli.Streams) error {
	if len(c.Packages)+len(c.GoTest) > 0 || c.Seed != nil || c.MutexWait != nil {
		return cli.Usagef("--write-overlay runs no test: leave out the packages and other flags")
	}
	file, err := filepath.Abs(c.WriteOverlay)
	if err != nil {
		return err
	}
	cache, err := cacheDir()
	if err != nil {
		return err
	}
	tools, err := seeds.PrepareMutexes(ctx, ".", cache)
	if err != nil {
		return cli.UsageError(err)
	}
	if err := tools.SaveOverlay(file); err != nil {
		return cli.Usagef("--write-overlay: %w", err)
	}
	if root := tools.Alias(); root != "" {
		io.Printf("The go command takes no overlay for a Go that it has downloaded. Use this path to it:\n\n"+
			"    GOROOT=%s\n    PATH begins with %s\n\n", root, filepath.Join(root, "bin"))
	}
	io.Printf("Run your tests with the overlay, and write it again when you change your Go:\n\n"+
		"    go test -overlay %q ./...\n", file)
	return nil
}
