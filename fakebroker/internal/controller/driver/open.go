package driver

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/controller"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/loggers"
	"github.com/ottla-kafka/ottla/fakebroker/internal/raft"
	"github.com/ottla-kafka/ottla/fakebroker/internal/raft/machine"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/fakebroker/internal/wait"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Open formats a new directory or replays an existing one, and joins the quorum. A single node is the active controller
// when Open returns, and Image is the cluster's metadata. With several nodes, Image is what was known to be committed
// at the last shutdown; the rest arrives once there is a leader. Close stops the driver.
func Open(o Options) (*Driver, error) {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Rand == nil {
		o.Rand = func(int) int { return 0 }
	}
	if o.Controller == nil {
		o.Controller = &Endpoint{Name: "CONTROLLER", Host: "127.0.0.1", Port: 9093}
	}
	if o.Levels == nil {
		o.Levels = image.DefaultLevels()
	}
	empty := image.Empty()
	d := &Driver{
		o:      o,
		loader: image.NewLoader(empty),
		img:    empty,
		inbox:  wait.NewInbox(maxQueued),
		stop:   make(chan struct{}),
		done:   make(chan struct{}),
		machine: controller.New(controller.Options{NodeID: o.NodeID, ClusterID: o.ClusterID, Config: o.Config,
			NewUUID: o.NewUUID, Rand: o.Rand, Floors: o.Floors}),
		incarnation: o.NewUUID(),
	}
	d.newest.Store(empty)
	if o.Committed != nil {
		d.publish = append(d.publish, o.Committed)
	}
	if err := d.open(time.Now()); err != nil {
		if d.quorum != nil {
			err = errors.Join(err, d.quorum.Close(time.Now()))
		}
		return nil, err
	}
	go d.run() // ends by Close
	return d, nil
}

func (d *Driver) open(now time.Time) error {
	dir := vfs.Join(d.o.Dir, storage.TopicPartition{Topic: storage.MetadataTopic}.String())
	if err := d.o.FS.MkdirAll(dir); err != nil {
		return fmt.Errorf("controller: metadata log: %w", err)
	}
	ro := d.replica(dir)
	if err := d.format(now, ro); err != nil {
		return fmt.Errorf("controller: format %s: %w", dir, err)
	}
	log, err := OpenLog(d.o.FS, dir, d.o.Config, d.o.Logger, now)
	if err != nil {
		return fmt.Errorf("controller: metadata log: %w", err)
	}
	ro.Log, d.log = log, log.(metadataLog).log
	q, err := raft.Open(now, ro)
	if err != nil {
		return errors.Join(fmt.Errorf("controller: metadata log: %w", err), log.Close(now))
	}
	d.quorum = q
	err = d.read(true)
	if err == nil {
		err = q.Start(now)
	}
	if err != nil {
		return fmt.Errorf("controller: metadata log: %w", err)
	}
	if d.o.Quorum == nil {
		d.next = q.HighWatermark() // only this startup's own record follows, and a full disk may have deferred it
	}
	d.checkpointed(now)
	return d.pollQuorum(now)
}

// replica returns this node's options for the quorum.
func (d *Driver) replica(dir string) raft.Options {
	e, c := d.o.Controller, d.o.Config
	ro := raft.Options{FS: d.o.FS, Dir: dir, ClusterID: d.o.ClusterID, Dynamic: !d.o.StaticQuorum, Logger: loggers.Named(d.o.Logger, loggers.Raft),
		Self:      raft.Voter{ID: d.o.NodeID, DirectoryID: d.o.DirectoryID, Endpoints: []raft.Endpoint{{Name: e.Name, Host: e.Host, Port: e.Port}}},
		Retention: raft.Retention{Bytes: c.Int("metadata.max.retention.bytes"), Age: ms(c.Int("metadata.max.retention.ms"))}}
	if q := d.o.Quorum; q != nil {
		ro.Transport = q.Transport
		ro.Voters = q.Voters
		ro.Bootstrap = q.Bootstrap
		ro.Changed = d.inbox.Wake
		ro.Observer = q.Observer
		if ro.Voters == nil {
			ro.Voters = raft.Voters{} // an observer
		}
		ro.AutoJoin, ro.NewCluster = q.AutoJoin, q.NewCluster
		ro.CampaignAtOnce = len(ro.Voters) > 0 && (ro.Voters[0].ID == d.o.NodeID || q.NewCluster)
		p := machine.DefaultOptions()
		p.ElectionTimeout, p.FetchTimeout = ms(c.Int("controller.quorum.election.timeout.ms")), ms(c.Int("controller.quorum.fetch.timeout.ms"))
		p.RequestTimeout, p.RetryBackoff = ms(c.Int("controller.quorum.request.timeout.ms")), ms(c.Int("controller.quorum.retry.backoff.ms"))
		p.BackoffMax = ms(c.Int("controller.quorum.election.backoff.max.ms"))
		p.FetchMaxBytes, p.SnapshotMaxBytes = int32(c.Int("controller.quorum.fetch.max.bytes")), int32(c.Int("controller.quorum.fetch.snapshot.max.bytes"))
		ro.Timeouts = &p
	}
	return ro
}

func ms(n int64) time.Duration {
	if n < 0 {
		return -1
	}
	return config.Duration(n, time.Millisecond)
}

// format writes the bootstrap snapshot into a voter's new directory. An observer gets everything from the leader.
func (d *Driver) format(now time.Time, ro raft.Options) error {
	if d.o.Quorum != nil && d.o.Quorum.Founder {
		ro.Voters = nil // this node
	} else if d.o.Quorum != nil && !slices.Contains(ro.Voters.IDs(), d.o.NodeID) {
		return nil
	}
	formatted, err := raft.Formatted(ro.FS, ro.Dir)
	if err != nil || formatted {
		return err
	}
	values, err := encode(controller.FormatRecords(d.o.Levels))
	if err != nil {
		return err
	}
	return raft.Format(now, ro, values)
}

// ControllerRegistration returns the request that registers this controller's endpoint and features with the active
// controller.
func (d *Driver) ControllerRegistration() *message.ControllerRegistrationRequest {
	e := d.o.Controller
	req := &message.ControllerRegistrationRequest{ControllerId: d.o.NodeID, IncarnationId: d.incarnation}
	req.Listeners = []message.ControllerRegistrationRequestListener{{Name: e.Name, Host: e.Host, Port: e.Port, SecurityProtocol: e.SecurityProtocol}}
	for _, f := range image.SupportedFeatures() {
		req.Features = append(req.Features, message.ControllerRegistrationRequestFeature{Name: f.Name, MinSupportedVersion: f.Min, MaxSupportedVersion: f.Max})
	}
	return req
}
