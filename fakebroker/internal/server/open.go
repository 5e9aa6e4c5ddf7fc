package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/group"
	"github.com/ottla-kafka/ottla/fakebroker/internal/loggers"
	"github.com/ottla-kafka/ottla/fakebroker/internal/replica"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/api"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/async"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/authz"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/cluster"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/coordinators"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/fetch"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/lifecycle"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/replicas"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/sharefetch"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/txnmarker"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Open starts a broker, and returns when it serves clients. After an error nothing is left running, and the listeners
// are closed.
//
//	lock log dirs -> Options.Join -> read metadata -> recover logs -> register -> apply first image -> listen
func Open(ctx context.Context, opts Options) (*Broker, error) {
	b := &Broker{opts: opts, log: requestLogger(opts.Logger), meta: cluster.NewMetadata(opts.NodeID, opts.Config),
		tasks: async.NewTasks()}
	peers := cluster.NewBrokers(b.meta, opts.Brokers)
	b.replicas = replicas.New(b.replicaOptions(peers))
	if err := b.open(ctx, peers); err != nil {
		if vfs.IsOutOfFiles(err) {
			err = fmt.Errorf("%s: %w", vfs.Lack(err), err)
		} else if vfs.IsFull(err) {
			err = fmt.Errorf("the disk is full%s, and this start has to write up to 100 kB: free some space and start again: %w", b.freeSpace(), err)
		}
		for _, l := range opts.Listeners {
			_ = l.Listener.Close()
		}
		return nil, errors.Join(err, b.shut(time.Now()))
	}
	return b, nil
}

// freeSpace describes the usable space of each log dir, for an error message. It is empty if the file system reports
// none.
func (b *Broker) freeSpace() string {
	var all []string
	for _, dir := range b.opts.Dirs {
		if _, usable := vfs.DiskSpace(b.opts.FS, dir); usable >= 0 {
			all = append(all, fmt.Sprintf("%d bytes left for %s", usable, dir))
		}
	}
	if len(all) == 0 {
		return ""
	}
	return " (" + strings.Join(all, ", ") + ")"
}

// open starts the parts. Their order is a rule of correctness: each step needs the ones before it.
func (b *Broker) open(ctx context.Context, peers *cluster.Brokers) error {
	if err := context.Cause(ctx); err != nil {
		return err
	}
	o, now := &b.opts, time.Now()
	var err error
	b.authorizer, err = request.NewAuthorizer(o.Config, o.Audit,
		loggers.Named(b.log, loggers.Authorizer))
	if err != nil {
		return err
	}
	if err = api.CheckTopologyPlugin(o.Config); err != nil {
		return err
	}
	b.requests, err = request.NewServer(request.Options{Metadata: b.meta, Tasks: b.tasks, Logger: b.log,
		Listeners: o.Listeners, Faults: o.Faults, Authorizer: b.authorizer, Users: o.Users, Profile: o.Profile,
		FailedAuthDelay: o.FailedAuthDelay, Sequences: o.Sequences, Refusals: o.Refusals}, now)
	if err != nil {
		return err
	}
	b.storage, err = b.replicas.OpenLogDirs(now)
	if err != nil {
		return err
	}
	b.meta.ClusterID = b.storage.ClusterID()
	b.member, err = o.Join(b.storage)
	if err != nil {
		return err
	}
	b.driver, b.lifecycle = b.member.Metadata, lifecycle.New(b.lifecycleOptions())
	if err := b.lifecycle.CatchUp(ctx); err != nil {
		return fmt.Errorf("read the metadata of the cluster: %w", err)
	}
	b.firstRead = b.driver.Read()
	img := b.driver.Image()
	b.authorizer.Apply(img)
	b.requests.ApplyQuotas(img)
	b.telemetry = api.NewTelemetry(o.Config, img, o.NewUUID, o.Logger)
	b.meta.ApplyConfigs(img)
	b.requests.ReloadKeys()
	if err := b.replicas.LoadLogs(&b.member, img, now); err != nil {
		return err
	}
	b.fetch = fetch.NewHandler(b.meta, b.replicas, o.Random)
	b.replicas.StartUpkeep()
	handlers := b.startCoordinators(peers)
	if err := b.register(ctx); err != nil {
		return err
	}
	if q := vfs.QuotaOf(o.FS); q != nil {
		b.tasks.Go(func() { b.runReclaim(q) })
	}
	if o.Copied {
		b.groups.Runtime.Broadcast(group.Departed{}) // the coordinators are elected, and no client has connected yet
	}
	b.sockets, err = b.requests.Listen(ctx, &api.BrokerAPIs, authorized(b.authorizer, b.meta, false, handlers.Handle))
	return err
}

// startCoordinators starts the coordinators and the share fetch manager, and returns the handlers over all parts.
func (b *Broker) startCoordinators(peers *cluster.Brokers) *api.Broker {
	controller := b.member.Controller
	topics := &cluster.TopicCreator{Metadata: b.meta, Controller: controller, Logger: b.log, Refusals: b.opts.Refusals}
	o := &coordinators.Options{Metadata: b.meta, Replicas: b.replicas, Brokers: peers, Topics: topics, Tasks: b.tasks,
		Logger: b.log, NewUUID: b.opts.NewUUID, Leaving: b.lifecycle.Leaving,
		WasReset: b.opts.Floors.LeaderEpoch > 0, ProducerIDFloor: b.opts.Floors.ProducerID}
	b.producerIDs = &coordinators.ProducerIDs{Metadata: b.meta, Controller: controller, Logger: b.log}
	b.groups = coordinators.NewGroups(o)
	markers := &txnmarker.Writer{Metadata: b.meta, Replicas: b.replicas, Groups: b.groups.Runtime, Logger: b.log}
	b.transactions = coordinators.NewTransactions(o, markers, b.producerIDs)
	b.shares = coordinators.NewShares(o)
	b.shareFetch = sharefetch.New(sharefetch.Options{Metadata: b.meta, Replicas: b.replicas, Persister: b.shares,
		Brokers: peers, Controller: controller, Tasks: b.tasks, Logger: b.log})
	return &api.Broker{
		Node: api.Node{Metadata: b.meta, Requests: b.requests, Controller: controller, Logger: b.log,
			Quorum: b.driver, Secured: b.authorizer != nil},
		Listeners: b.opts.Listeners, LogDirs: b.opts.Dirs,
		Replicas: b.replicas, Fetch: b.fetch, ShareFetch: b.shareFetch,
		Groups: b.groups, Transactions: b.transactions, Shares: b.shares, ProducerIDs: b.producerIDs, Markers: markers,
		Telemetry: b.telemetry, Topics: topics, Brokers: peers, Tasks: b.tasks, Sequences: b.opts.Sequences,
	}
}

// register registers the broker, applies the first image and starts the heartbeats.
func (b *Broker) register(ctx context.Context) error {
	epoch, err := b.lifecycle.Register(ctx)
	if err != nil {
		return fmt.Errorf("register with the controller: %w", err)
	}
	b.replicas.Registered(epoch)
	if err := b.driver.Follow(b.ApplyImage); err != nil {
		return err
	}
	b.meta.SetBrokerEpoch(epoch)
	if !b.member.Alone {
		b.replicas.StartISRShrink()
		if err := b.lifecycle.StartHeartbeats(); err != nil {
			return err
		}
	}
	if len(b.storage.Dirs()) > 1 {
		b.lifecycle.ReportLogDirs() // a log dir may have failed during the registration
	}
	b.replicas.AssignLogDirs(b.Image(), slices.Collect(b.Image().Topics()))
	return nil
}

func (b *Broker) replicaOptions(peers *cluster.Brokers) replicas.Options {
	o := &b.opts
	return replicas.Options{
		Metadata: b.meta, Tasks: b.tasks, Logger: b.log, Brokers: peers, Leaders: cmp.Or(o.Leaders, o.Brokers),
		FS: o.FS, Dirs: o.Dirs, ClusterID: o.ClusterID, Copied: o.Copied, NewUUID: o.NewUUID, Random: o.Random,
		Skew: o.Skew, Halt: o.Halt, Closing: o.Closing, ReplicaObserver: o.ReplicaObserver,
		BeforeReset: o.Floors.Above,
		OnChange: func(p *replica.Partition) {
			if c := b.coordinatorsOf(p.Topic); c != nil {
				c.Committed(p.Key.Index, p.Log.HighWatermark())
			}
		},
		OnOnline: func(topic string, partition, leaderEpoch int32) {
			if c := b.coordinatorsOf(topic); c != nil {
				c.Elect(partition, leaderEpoch)
			}
		},
		OnDirFailure: func() { b.lifecycle.ReportLogDirs() }, // lifecycle is created later
	}
}

// coordinatorsOf returns the coordinators that keep their state in a topic, or nil for an ordinary topic.
func (b *Broker) coordinatorsOf(topic string) *coordinator.Runtime {
	switch topic {
	case cluster.OffsetsTopic:
		return b.groups.Runtime
	case cluster.TransactionsTopic:
		return b.transactions.Runtime
	case cluster.ShareStateTopic:
		return b.shares.Runtime
	}
	return nil
}

func (b *Broker) lifecycleOptions() lifecycle.Options {
	o := lifecycle.Options{Metadata: b.meta, Membership: &b.member, Storage: b.storage, Logger: b.log, Rack: b.opts.Rack,
		NewUUID: b.opts.NewUUID, OnlineDirs: b.replicas.OnlineDirs, Resumes: b.opts.Resumes,
		Duplicate: b.opts.Duplicate}
	for _, l := range b.opts.Listeners {
		o.Listeners = append(o.Listeners, message.BrokerRegistrationRequestListener{Name: l.Name, Host: l.Host,
			Port: uint16(l.Port), SecurityProtocol: int16(l.Protocol())})
	}
	return o
}

// requestLogger returns the logger of a node's parts. Its level can be changed while the node runs.
func requestLogger(l *slog.Logger) *slog.Logger {
	return loggers.Named(loggers.New(l), loggers.Requests)
}

// authorized puts the permission checks in front of a handler, if there is an authorizer.
func authorized(a *request.Authorizer, meta *cluster.Metadata, atController bool, h request.Handler) request.Handler {
	if a == nil {
		return h
	}
	return authz.Wrap(meta, atController, h)
}

// Leave runs the controlled shutdown without closing anything; see lifecycle.Manager.Leave. Close calls it too.
func (b *Broker) Leave() error { return b.lifecycle.Leave() }

// Abandon is Leave without contacting a controller. It also ends a Leave that waits for one.
func (b *Broker) Abandon() { b.lifecycle.Abandon() }

// Close shuts the broker down cleanly. No acknowledged record is lost, and every goroutine has ended when it returns.
func (b *Broker) Close() error { return b.shut(time.Now()) }

// Cut closes listeners and connections at once, without waiting. Close must still be called.
func (b *Broker) Cut() { b.sockets.Abort() }

// shut stops the parts in reverse order. It skips those that were never started.
func (b *Broker) shut(now time.Time) error {
	var errs []error
	if b.member.Metadata != nil && !b.member.Alone {
		errs = append(errs, b.Leave()) // other brokers take over while this one still serves
	}
	if b.sockets != nil {
		b.sockets.Drain(300 * time.Millisecond)
		b.sockets.Close()
	}
	if b.requests != nil {
		b.requests.Close()
	}
	if b.groups != nil {
		b.groups.Close()
	}
	if b.transactions != nil {
		b.transactions.Close()
	}
	if b.shares != nil {
		b.shares.Close()
		b.shareFetch.Close()
	}
	b.replicas.CloseWaits()
	b.tasks.Stop()
	if b.member.Alone {
		errs = append(errs, b.Leave())
	}
	if b.member.Close != nil {
		errs = append(errs, b.member.Close())
	}
	b.replicas.CloseFetchers()
	b.tasks.Wait()
	if b.storage != nil {
		errs = append(errs, b.storage.Close(b.meta.BrokerEpoch(), now))
	}
	all := errors.Join(errs...)
	if vfs.IsFull(all) {
		b.log.Warn("the stop could not write all files: no record is lost, and the next start recovers the logs",
			"reason", cmp.Or(vfs.Lack(all), "the disk is full"))
	}
	return vfs.BesidesFull(all)
}
