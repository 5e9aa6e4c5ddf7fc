package days

import (
	"cmp"
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// Process is one process of the service. It is also that process's way to the cluster, so that a kill can cut it.
type Process struct {
	Run *Run

	// Read these when Live has returned.
	Started time.Duration
	Stopped time.Duration // when it was told to stop, was killed, or returned
	Err     error         // what it returned without being told to stop

	alive context.Context
	die   context.CancelFunc

	mu    sync.Mutex
	conns []net.Conn
}

// Addrs implements client.ClusterSource.
func (p *Process) Addrs() []string { return p.Run.Cluster.Addrs() }

// DialContext implements client.ClusterSource.
func (p *Process) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	conn, err := p.Run.Cluster.DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.Killed() {
		_ = conn.Close()
		return nil, &net.OpError{Op: "dial", Net: network, Err: net.ErrClosed}
	}
	p.conns = append(p.conns, conn)
	return conn, nil
}

// kill makes the rest of the process's work invisible. Its goroutines cannot be killed, so they are told to stop.
func (p *Process) kill() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, conn := range p.conns {
		_ = conn.Close()
	}
	p.die()
}

// Killed reports whether the process was killed. Nothing that it does from then on counts.
func (p *Process) Killed() bool { return p.alive.Err() != nil }

// lastWrite is how long the call of Done takes in which a process is killed. That is time for three automatic commits,
// so a service that commits past a record in progress does so before it dies.
const lastWrite = 15 * time.Second

// Done notes that the process has finished a record. It ignores ids that are not of the traffic.
func (p *Process) Done(id string) {
	if p.Run.killing.Swap(false) {
		time.Sleep(lastWrite)
		p.kill()
	}
	if rec := p.Run.Find(id); rec != nil && !p.Killed() {
		p.Run.Finish(rec)
	}
}

// pod starts a process, and another one whenever that has ended, as Kubernetes does.
type pod struct {
	stop     context.CancelFunc
	replaced atomic.Bool // it starts no further process
}

func (r *Run) newPod() *pod {
	ctx, stop := context.WithCancel(r.ctx)
	pod := &pod{stop: stop}
	r.running.Go(func() { // ends with ctx
		for ctx.Err() == nil && !pod.replaced.Load() {
			r.runProcess(ctx)
			Sleep(ctx, cmp.Or(r.Service.Restart, 10*time.Second))
		}
	})
	return pod
}

// runProcess returns when the process has ended, was killed, or was told to stop.
func (r *Run) runProcess(pod context.Context) {
	p := &Process{Run: r, Started: r.Now()}
	p.alive, p.die = context.WithCancel(context.Background())
	r.update(func() { r.Processes = append(r.Processes, p) })
	r.newest.Store(p)

	ctx, stop := context.WithCancel(pod)
	defer stop()
	returned := make(chan error, 1)
	r.running.Go(func() { returned <- r.Service.Run(ctx, p) })
	select {
	case p.Err = <-returned:
	case <-p.alive.Done():
	case <-pod.Done():
	}
	if pod.Err() != nil {
		p.Err = nil
	}
	p.Stopped = r.Now()
}

// A deploy starts a new pod in the middle of the trouble, and then stops the old one.
const (
	DeployAfter = Length / 2
	Overlap     = time.Minute
)

func (r *Run) deploy() {
	time.Sleep(DeployAfter)
	old := r.pod.Swap(r.newPod())
	old.replaced.Store(true)
	time.Sleep(Overlap)
	old.stop()
}

// Without stops the service, calls f, and starts the service again.
func (r *Run) Without(f func()) {
	r.pod.Load().stop()
	f()
	for _, rec := range r.Select(Unfinished) {
		r.update(func() { rec.Due = r.Now() })
	}
	r.pod.Store(r.newPod())
}

// awaitProcesses waits until all processes have returned, and fails the test if one does not.
func (r *Run) awaitProcesses() {
	const limit = 10 * time.Minute
	waiting, returned := context.WithCancel(context.Background())
	go func() { // ends with the processes
		defer returned()
		r.running.Wait()
	}()
	if Sleep(waiting, limit) {
		r.t.Errorf("the service has not returned %s after its ctx ended", limit)
	}
}

// Sleep waits for d, or until ctx ends. It reports whether ctx is still running.
func Sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}
