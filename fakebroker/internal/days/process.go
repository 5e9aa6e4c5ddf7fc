package days

import (
	"cmp"
	"context"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Process is one process of the service. It is also that process's way to the cluster, so that a kill can cut it.
type Process struct {
	Run    *Run
	Number int // from 1

	// Read these when Live has returned.
	Started time.Duration
	Stopped time.Duration // when it was told to stop, was killed, or returned
	Err     error         // what it returned without being told to stop

	pod      *pod
	alive    context.Context
	die      context.CancelFunc
	returned atomic.Bool
	dialed   atomic.Bool // after it has returned
	isCutOff atomic.Bool // by its kill or its exit

	mu    sync.Mutex
	conns []net.Conn
}

// Addrs implements client.ClusterSource.
func (p *Process) Addrs() []string { return p.Run.Cluster.Addrs() }

// DialContext implements client.ClusterSource.
func (p *Process) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	if p.exited() { // an error would make a client that was left open try again for the rest of the day
		p.dialed.Store(true)
		<-ctx.Done()
		return nil, &net.OpError{Op: "dial", Net: network, Err: ctx.Err()}
	}
	conn, err := p.Run.Cluster.DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.Killed() || p.exited() {
		_ = conn.Close()
		return nil, &net.OpError{Op: "dial", Net: network, Err: net.ErrClosed}
	}
	p.conns = append(p.conns, conn)
	return processConn{conn, p}, nil
}

// processConn tells Ottla's client when its process has ended, so that RemoveFormerMembers removes its members.
type processConn struct {
	net.Conn
	p *Process
}

// ProcessHasEnded may be called from another bubble, so it does not read p.alive.
func (c processConn) ProcessHasEnded() bool { return c.p.isCutOff.Load() }

// kill makes the rest of the process's work invisible. Its goroutines cannot be killed, so they are told to stop.
func (p *Process) kill() {
	if p.Run.Service.Foreign {
		p.Run.noteCommitted()
	}
	p.Run.log("process %d is killed; what it does from here on cannot reach the cluster", p.Number)

	p.mu.Lock()
	defer p.mu.Unlock()
	p.disconnect()
	p.die()
}

// exit cuts a foreign process off from the cluster, as the end of a real one does. Otherwise a client that it has left
// open would keep its partitions.
func (p *Process) exit() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.returned.Store(true)
	if p.exited() {
		p.disconnect()
	}
}

func (p *Process) exited() bool { return p.Run.Service.Foreign && p.returned.Load() }

// LeftAClient reports whether a client has tried to connect as this process after the process had returned.
func (p *Process) LeftAClient() bool { return p.dialed.Load() }

// disconnect closes the connections of the process. The caller holds mu.
func (p *Process) disconnect() {
	p.isCutOff.Store(true)
	for _, conn := range p.conns {
		_ = conn.Close()
	}
}

// Killed reports whether the process was killed. Nothing that it does from then on counts.
func (p *Process) Killed() bool { return p.alive.Err() != nil }

// lastWrite is how long the call of Done takes in which a process is killed. That is time for three automatic commits,
// so a service that commits past a record in progress does so before it dies.
const lastWrite = 15 * time.Second

// Done notes that the process has finished a record. An id that is not of the traffic only goes to Strays.
func (p *Process) Done(id string) {
	r := p.Run
	if r.killIn.Add(-1) == 0 {
		time.Sleep(lastWrite)
		p.kill()
	}
	p.pod.busy()

	switch rec := r.Find(id); {
	case rec == nil:
		r.noteStray(id)
	case p.Killed():
		r.update(func() { rec.Unheard = true })
	case p.exited() && r.isCommitted(rec):
		// A real process would have exited. Without the commit, the next one gets the record, and may skip it as a duplicate.
		r.update(func() { rec.AfterExit = true })
	default:
		r.Finish(rec)
		r.update(func() { rec.finisher = p.pod })
	}
}

// AbortedID is the id of the record whose transaction is aborted.
const AbortedID = "0"

// Strays returns the first few ids that Done has got, and that are not of the traffic.
func (r *Run) Strays() (ids []string) {
	r.update(func() { ids = slices.Clone(r.strays) })
	return ids
}

func (r *Run) noteStray(id string) {
	const most = 3
	r.update(func() {
		if len(r.strays) < most && !slices.Contains(r.strays, id) {
			r.strays = append(r.strays, id)
		}
	})
}

// pod starts a process, and another one whenever that has ended, as Kubernetes does.
type pod struct {
	ctx          context.Context
	cancel       context.CancelFunc
	process      atomic.Pointer[Process] // nil between two
	replaced     atomic.Bool             // it starts no further process
	stopWhenBusy atomic.Bool
}

func (r *Run) newPod() *pod {
	pod := &pod{}
	pod.ctx, pod.cancel = context.WithCancel(r.ctx)
	r.running.Go(func() { // ends with ctx
		for pod.ctx.Err() == nil && !pod.replaced.Load() {
			r.runProcess(pod)
			Sleep(pod.ctx, cmp.Or(r.Service.Restart, 10*time.Second))
		}
	})
	return pod
}

// stop ends the ctx of the pod's process, as SIGTERM does.
func (pod *pod) stop() {
	if p := pod.process.Swap(nil); p != nil {
		p.Run.log("the ctx of process %d ends", p.Number)
	}
	pod.cancel()
}

// busy is called while the pod's process works on a record.
func (pod *pod) busy() {
	if pod.stopWhenBusy.Load() {
		pod.stop()
	}
}

// runProcess returns when the process has ended, was killed, or was told to stop.
func (r *Run) runProcess(pod *pod) {
	p := &Process{Run: r, Started: r.Now(), pod: pod}
	p.alive, p.die = context.WithCancel(context.Background())
	r.update(func() {
		r.Processes = append(r.Processes, p)
		p.Number = len(r.Processes)
	})
	r.newest.Store(p)
	pod.process.Store(p)
	defer pod.process.Store(nil)

	ctx, stop := context.WithCancel(pod.ctx)
	defer stop()
	select {
	case p.Err = <-p.start(ctx):
	case <-p.alive.Done():
	case <-pod.ctx.Done():
	}
	if pod.ctx.Err() != nil {
		p.Err = nil
	}
	p.Stopped = r.Now()
}

// start runs the service. The day waits until it has returned or is killed: without its cluster, it may never return.
func (p *Process) start(ctx context.Context) <-chan error {
	r := p.Run
	r.log("process %d starts", p.Number)
	returned := make(chan error, 1)
	awaited, end := context.WithCancel(p.alive)
	r.running.Go(func() { <-awaited.Done() })
	go func() { // ends with the service
		defer end()
		err := r.Service.Run(ctx, p)
		p.exit()
		r.log("process %d returns: %v", p.Number, err)
		returned <- err
	}()
	return returned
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

// awaitProcesses waits until all living processes have returned, and fails the test if one does not.
func (r *Run) awaitProcesses() {
	const limit = 10 * time.Minute
	waiting, returned := context.WithCancel(context.Background())
	go func() { // ends with the processes
		defer returned()
		r.running.Wait()
	}()
	if Sleep(waiting, limit) {
		r.t.Errorf("the service has not returned %s after its ctx ended: the days send no signal, so it must watch that ctx", limit)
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
