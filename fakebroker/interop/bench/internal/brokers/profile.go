package brokers

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"
)

// Profile calls f while each node writes a CPU profile, and then has it write a heap profile. The names of the files
// begin with path. The nodes must be built with testdata/profile.go.
func (c *Cluster) Profile(ctx context.Context, path string, f func() error) error {
	if err := c.requestProfile(ctx, path, ".cpu.pprof"); err != nil {
		return err
	}
	err := f()
	return errors.Join(err, c.requestProfile(ctx, path, ".heap.pprof"))
}

// requestProfile sends each node the path of its profiles, and waits for the file with an ending.
func (c *Cluster) requestProfile(ctx context.Context, path, ending string) error {
	for i, node := range c.Nodes {
		name := fmt.Sprintf("%s-node%d", path, i+1)
		if err := os.Remove(name + ending); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if _, err := fmt.Fprintln(node.Stdin, name); err != nil {
			return err
		}
		err := c.retry(ctx, func() time.Duration { return time.Millisecond }, func(context.Context) error {
			_, err := os.Stat(name + ending)
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}
