package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/group"
	"github.com/ottla-kafka/ottla/fakebroker/internal/loggers"
	"github.com/ottla-kafka/ottla/fakebroker/internal/purgatory"
	"github.com/ottla-kafka/ottla/fakebroker/internal/replica"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

// Open starts a broker: it locks the log dirs, joins the cluster, reads its metadata, recovers the logs, registers, leads what it is
// asked to, and serves. When Open returns, clients are answered. On an error everything that was started has ended again.
//
//	log dirs -> Options.Join -> metadata -> partitions' logs -> registration -> publishing -> listeners
func Open(ctx context.Context, opts Options) (*Broker, error) {
	b := &Broker{
		opts:     opts,
		table:    newPartitionTable(),
		waiting:  purgatory.New[*replica.Partition](),
		awaiting: purgatory.New[string](),
	}
	b.departure.init()
	b.base.init(b, &brokerAPIs, Common{NodeID: opts.NodeID, Config: opts.Config, Users: opts.Users, Faults: opts.Faults, Logger: opts.Logger,
		FailedAuthDelay: opts.FailedAuthDelay})
	b.imitation = newImitation(opts.Profile)
	if err := b.open(ctx); err != nil {
		if vfs.IsOutOfFiles(err) {
			err = fmt.Errorf("%s: %w", vfs.Lack(err), err)
		} else if vfs.IsFull(err) {
			err = fmt.Errorf("the disk is full%s, and this start has to write up to 100 kB: free some space and start again: %w", b.roomLeft(), err)
		}
		for i := range opts.Listeners {
			_ = opts.Listeners[i].Listener.Close()
		}
		return nil, errors.Join(err, b.shut(time.Now()))
	}
	return b, nil
}

// roomLeft says how much may still be written to each log dir; nothing if the disk does not say.
func (b *Broker) roomLeft() string {
	var all []string
	for _, dir := range b.opts.Dirs {
		if _, usable := vfs.Room(b.opts.FS, dir); usable >= 0 {
			all = append(all, fmt.Sprintf("%d bytes left for %s", usable, dir))
		}
	}
	if len(all) == 0 {
		return ""
	}
	return " (" + strings.Join(all, ", ") + ")"
}

func (b *Broker) open(ctx context.Context) error {
	if err := context.Cause(ctx); err != nil {
		return err
	}
	now := time.Now()
	var err error
	if b.guard, err = newGuard(b.opts.Config, b.opts.Audit, loggers.Named(b.log, loggers.Authorizer)); err != nil {
		return err
	}
	if err = checkTopologyPlugin(b.opts.Config); err != nil {
		return err
	}
	if err = b.openDoors(b.opts.Listeners, now); err != nil {
		return err
	}
	m, err := storage.NewManager(b.storageOptions(), now)
	if err != nil {
		return fmt.Errorf("open log dirs %s: %w", strings.Join(b.opts.Dirs, ","), err)
	}
	b.storage, b.cluster = m, m.ClusterID()
	if b.member, err = b.opts.Join(m); err != nil {
		return err
	}
	d := b.member.Metadata
	b.driver, b.quorum, b.controller = d, d, b.member.Controller
	if err := b.catchUp(ctx); err != nil {
		return fmt.Errorf("read the metadata of the cluster: %w", err)
	}
	b.firstRead = d.Read()
	img := d.Image()
	b.guard.follow(img)
	b.followQuotas(img)
	b.telemetry.open(b.opts, img)
	own := config.Resource{Type: config.BrokerResource, Name: b.nodeName()}
	b.config.Store(b.Config().With(img.Configs(own), img.Configs(config.Resource{Type: config.BrokerResource})))
	b.followKeys()
	b.replication = newReplication(b) // from here on a log dir may fail
	if err := m.LoadLogs(func(topic string) storage.LogConfig { return b.topicConfig(img, topic).log }, now); err != nil {
		return fmt.Errorf("load logs: %w", err)
	}
	b.sessions = newFetchSessions(int(b.Config().Int("max.incremental.fetch.session.cache.slots")), b.opts.Random,
		func(key *replica.Partition) { b.waiting.Check(key) })
	for i := range b.opts.Dirs {
		kick := make(chan struct{}, 1)
		b.upkeep = append(b.upkeep, kick)
		b.background.Go(func() { b.keepUp(i, kick) }) // ends by Close
	}
	b.groups = newGroups(b)
	b.transactions = newTransactions(b)
	b.shares, b.shareLeaders = newShares(b), newShareLeaders(b)
	epoch, err := b.register(ctx)
	if err != nil {
		return fmt.Errorf("register with the controller: %w", err)
	}
	b.replication.epoch.Store(epoch)
	if err := d.Follow(b.ApplyImage); err != nil {
		return err
	}
	b.epoch.Store(epoch)
	if !b.member.Alone {
		b.background.Go(b.replication.watch) // ends by Close
		b.pulse.ctx, b.pulse.stop = context.WithCancel(context.Background())
		b.pulse.done, b.pulse.soon = make(chan struct{}), make(chan struct{}, 1)
		if err := d.Follow(b.beatSoon); err != nil {
			b.pulse.stop()
			close(b.pulse.done)
			return err
		}
		go b.keepPulse() // ends by leave
	}
	if len(b.storage.Dirs()) > 1 {
		b.reportDirs() // what has failed while it registered
	}
	b.assignReplicas(b.Image(), slices.Collect(b.Image().Topics()))
	if b.opts.Copied {
		b.groups.runtime.Tell(group.Departed{}) // by now the coordinators are elected, and no client of ours has come
	}
	b.front, err = b.listen(ctx, b.opts.Listeners)
	return err
}

// Disconnect closes every client connection; the listeners go on accepting.
func (b *Broker) Disconnect() { b.front.Disconnect() }

// Connections returns how many client connections are open.
func (b *Broker) Connections() int { return b.front.Connections() }

// Settle makes a broker start quickly on a copy of the disk that is made now.
func (b *Broker) Settle() { b.storage.Settle(time.Now()) }

// Checkpoint writes the checkpoint files now, so that a copy of the disk has the present log start offsets.
func (b *Broker) Checkpoint() { b.storage.Checkpoint() }

// Close stops serving, ends all waits, and closes controller and logs as a clean stop does. Nothing acknowledged is
// lost, and every goroutine has ended.
func (b *Broker) Close() error { return b.shut(time.Now()) }

// Cut closes listeners and connections at once and waits for nothing. Close is still to be called.
func (b *Broker) Cut() { b.front.Cut() }

// shut ends what was started, in reverse; parts that were never started are passed over.
func (b *Broker) shut(now time.Time) error {
	var errs []error
	if b.member.Metadata != nil && !b.member.Alone {
		errs = append(errs, b.Leave()) // others take over while this broker still answers
	}
	if b.front != nil {
		b.front.Drain(300 * time.Millisecond)
		b.front.Close()
	}
	if b.doors != nil {
		b.doors.Close()
	}
	if b.groups != nil {
		b.groups.close()
	}
	if b.transactions != nil {
		b.transactions.close()
	}
	if b.shares != nil {
		b.shares.close()
		b.shareLeaders.close()
	}
	b.waiting.Close()
	b.awaiting.Close()
	close(b.stop)
	if b.member.Alone {
		errs = append(errs, b.Leave())
	}
	if b.member.Close != nil {
		errs = append(errs, b.member.Close())
	}
	if b.replication != nil {
		b.replication.close()
	}
	b.background.Wait()
	if b.storage != nil {
		errs = append(errs, b.storage.Close(b.epoch.Load(), now))
	}
	all := errors.Join(errs...)
	if vfs.IsFull(all) {
		b.log.Warn("the stop could not write all files: no record is lost, and the next start recovers the logs", "reason", cmp.Or(vfs.Lack(all), "the disk is full"))
	}
	return vfs.BesidesFull(all)
}
