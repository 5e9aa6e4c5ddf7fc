// Package brokers runs Apache Kafka, Ottla and kfake as processes on 127.0.0.1, and manages their topics.
package brokers

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/proc"
)

// startTimeout is how long a cluster may take to start, or to create a topic.
const startTimeout = 3 * time.Minute

// Cluster is one or more running nodes.
type Cluster struct {
	Addr    string // for clients
	TLSAddr string // for clients with TLS, if the cluster has a certificate
	Nodes   []*proc.Server
	dir     string // of the data, if that is on disk
}

// Start runs a single node in memory. The program is ottla or kfake, and gets the flag --port after args. Start does
// not wait until the node is ready.
func Start(ctx context.Context, program string, args ...string) (*Cluster, error) {
	ports, err := freePorts(1)
	if err != nil {
		return nil, err
	}
	c := &Cluster{Addr: address(ports[0])}
	c.TLSAddr = c.Addr // args decide which of the two is true
	return c, c.add(proc.Command(ctx, program, append(args, "--port", fmt.Sprint(ports[0]))...))
}

func (c *Cluster) add(cmd *exec.Cmd) error {
	node, err := proc.Start(cmd)
	if err == nil {
		c.Nodes = append(c.Nodes, node)
	}
	return err
}

// Stop kills the nodes and removes their data.
func (c *Cluster) Stop() {
	for _, node := range c.Nodes {
		node.Stop()
	}
	if c.dir != "" {
		os.RemoveAll(c.dir)
	}
}

// AwaitPort waits until the cluster accepts connections.
func (c *Cluster) AwaitPort(ctx context.Context) error {
	began := time.Now()
	pause := func() time.Duration { return max(100*time.Microsecond, time.Since(began)/50) } // exact to 2 %
	return c.retry(ctx, pause, func(ctx context.Context) error {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", c.Addr)
		if err == nil {
			conn.Close()
		}
		return err
	})
}

// retry calls try until it succeeds, a node ends or startTimeout is over.
func (c *Cluster) retry(ctx context.Context, pause func() time.Duration, try func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	for {
		err := try(ctx)
		if err == nil {
			return nil
		}
		for _, node := range c.Nodes {
			if err := node.Err(); err != nil {
				return err
			}
		}
		if ctx.Err() != nil {
			return errors.Join(ctx.Err(), err)
		}
		time.Sleep(pause())
	}
}

// Usage returns the CPU time and the peak memory of all nodes together.
func (c *Cluster) Usage() (cpu time.Duration, peak int64, err error) {
	for _, node := range c.Nodes {
		t, cpuErr := proc.CPU(node.PID())
		bytes, memoryErr := proc.PeakMemory(node.PID())
		cpu += t
		peak += bytes
		err = errors.Join(err, node.Err(), cpuErr, memoryErr)
	}
	return cpu, peak, err
}

// Settle waits until the nodes use less than a quarter of a core, but no longer than limit. A broker goes on working
// after it has responded: it deletes files, collects garbage, or compiles.
func (c *Cluster) Settle(ctx context.Context, limit time.Duration) {
	const step = 10 * time.Millisecond
	for end := time.Now().Add(limit); time.Now().Before(end) && ctx.Err() == nil; {
		before, _, _ := c.Usage()
		time.Sleep(step)
		if after, _, _ := c.Usage(); after-before < step/4 {
			return
		}
	}
}

func address(port int) string { return fmt.Sprint("127.0.0.1:", port) }

// freePorts returns n ports that are free now. They are below the range from which Linux gives ports to clients.
func freePorts(n int) (ports []int, err error) {
	for range 1000 {
		port := 20_000 + rand.IntN(12_000)
		var l net.Listener
		l, err = net.Listen("tcp", address(port))
		if err != nil {
			continue
		}
		defer l.Close()
		ports = append(ports, port)
		if len(ports) == n {
			return ports, nil
		}
	}
	return nil, fmt.Errorf("no free port between 20000 and 32000: %w", err)
}
