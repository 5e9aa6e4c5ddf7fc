package fakebroker

import (
	"context"
	"errors"
	"sync"
	"syscall"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/wait"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// Play runs a schedule while the test continues. It returns when the outages with At 0 have started. wait returns when
// all are over and their brokers run again:
//
//	wait := k.Play(ctx, fakebroker.Schedule{{At: time.Second, For: time.Minute, Broker: 1, Is: fakebroker.Killed}})
//	runShop(t, k)
//	require.NoError(t, wait())
//
// Outages may overlap, but those that stop or pause the same broker run one after the other. If ctx ends, the outages
// end and no broker is restarted. If the schedule is invalid for the cluster, nothing happens and wait returns the
// reason.
func (k *Cluster) Play(ctx context.Context, s Schedule) (wait func() error) {
	err := k.checkCall(ctx)
	for _, o := range s {
		err = errors.Join(err, annotate("outage", o.String(), k.validateOutage(o)))
	}
	if err != nil {
		return func() error { return err }
	}
	var first, all sync.WaitGroup
	errs := make([]error, len(s))
	for i, o := range s {
		began := func() {}
		if o.At == 0 {
			first.Add(1)
			began = sync.OnceFunc(first.Done)
		}
		all.Go(func() { // ends with the outage, or with ctx
			defer began()
			errs[i] = annotate("outage", o.String(), k.brokers[o.Broker-k.brokers[0].id].scheduleOutage(ctx, o, began))
		})
	}
	first.Wait()
	return func() error { all.Wait(); return errors.Join(errs...) }
}

// validateOutage returns an error if an outage cannot happen in this cluster.
func (k *Cluster) validateOutage(o Outage) error {
	ids := []int32{o.Broker}
	switch {
	case o.Is < Killed || o.Is > WrongClock:
		return errors.New("set Is to a kind of trouble, such as fakebroker.Killed")
	case o.At < 0 || o.For < 0:
		return errors.New("the times At and For cannot be negative")
	case (o.Is == SlowNetwork || o.Is == SlowDisk) && o.By <= 0:
		return errors.New("set By to the delay")
	case o.Is == PoweredOff && (!k.settings.PowerCuts || k.settings.Dir != ""):
		return errNoPowerCuts
	case o.Is == Unheard && o.Other != Clients:
		ids = append(ids, o.Other)
	}
	_, err := k.named(ids)
	return err
}

// scheduleOutage waits for the outage's start time and runs it.
func (b *broker) scheduleOutage(ctx context.Context, o Outage, began func()) error {
	if err := wait.Sleep(ctx, o.At); err != nil {
		return err
	}
	if o.Is.ends() || o.Is == Paused {
		return b.withOutageLock(ctx, func() error { return b.runOutage(ctx, o, began) })
	}
	return b.runOutage(ctx, o, began)
}

// ends reports whether the broker has to start again afterwards.
func (t Trouble) ends() bool {
	return t == Killed || t == Stopped || t == PoweredOff || t == BrokenDisk
}

// runOutage starts an outage, waits for its duration, and repairs the broker.
func (b *broker) runOutage(ctx context.Context, o Outage, began func()) error {
	heal, err := b.startOutage(ctx, o)
	if err != nil {
		return err
	}
	began()
	err = wait.Sleep(ctx, o.For)
	heal()
	switch {
	case err != nil:
		return err
	case o.Is.ends():
		return b.revive(ctx)
	case o.Is == FullDisk: // a controller stops by itself if it cannot write its vote
		return b.withOutageLock(ctx, func() error {
			if _, err := serverOf(b); errors.Is(err, syscall.ENOSPC) {
				return b.revive(ctx)
			}
			return nil
		})
	}
	return nil
}

// withOutageLock calls f once no other outage has the broker stopped or paused.
func (b *broker) withOutageLock(ctx context.Context, f func() error) error {
	select {
	case b.outage <- struct{}{}:
		defer func() { <-b.outage }()
		return f()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// startOutage starts an outage and returns the function that ends it.
func (b *broker) startOutage(ctx context.Context, o Outage) (heal func(), err error) {
	k, heal := b.k, func() {}
	disk := func(delay time.Duration, err error) func() {
		return k.InjectDisk(DiskFault{Broker: b.id, Op: DiskWrite, Delay: delay, Err: err}).Heal
	}
	switch o.Is {
	case Killed:
		err = k.Kill(ctx, b.id)
	case Stopped:
		_ = k.Stop(ctx, b.id) // other outages may prevent a clean shutdown
	case PoweredOff:
		err = k.PowerOff(ctx, b.id)
	case Paused:
		heal, err = func() { _ = k.Resume(context.WithoutCancel(ctx), b.id) }, k.Pause(ctx, b.id)
	case SplitOff:
		heal = k.net.Split(b.id).Heal
	case Unreachable:
		brokers, clients := k.net.Split(b.id), k.net.Drop(b.id, Clients)
		heal = func() { brokers.Heal(); clients.Heal() }
	case Unheard:
		heal = k.net.OneWay(b.id, o.Other).Heal
	case SlowNetwork:
		heal = k.net.Delay(o.By, b.id).Heal
	case SlowDisk:
		heal = disk(o.By, nil)
	case FullDisk:
		heal = disk(0, syscall.ENOSPC)
	case BrokenDisk:
		heal = disk(0, syscall.EIO)
	case WrongClock:
		b.skew.Add(int64(o.By))
		heal = func() { b.skew.Add(-int64(o.By)) }
	}
	return heal, err
}

// revive restarts the broker like a supervisor. It retries each second while a bad disk or a missing quorum prevents
// the start.
func (b *broker) revive(ctx context.Context) error {
	for {
		passes := !b.k.disk.healthy()
		err := b.k.exclusive(ctx, []int32{b.id}, func(all []*broker) error {
			if b.closed {
				return errClusterClosed
			}
			if err := b.k.kill(ctx, all, ErrStopped); err != nil {
				return err
			}
			return b.k.launch(ctx, all)
		})
		passes = passes || errors.Is(err, syscall.ENOSPC) || errors.Is(err, errcode.KafkaStorageError) || errors.Is(err, errcode.RequestTimedOut)
		if err == nil || !passes || wait.Sleep(ctx, time.Second) != nil {
			return err
		}
	}
}
