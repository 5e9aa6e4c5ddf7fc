package node

import (
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/authorizer"
	"github.com/ottla-kafka/ottla/fakebroker/internal/channel"
	"github.com/ottla-kafka/ottla/fakebroker/internal/controller/driver"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/loggers"
	"github.com/ottla-kafka/ottla/fakebroker/internal/raft"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// retryBackoff is how long a request waits while no active controller is known. Kafka's brokers wait 100 ms. Here the
// election of a leader usually ends the wait early.
const retryBackoff = 20 * time.Millisecond

// join opens the node's copy of the metadata log and its channel to the active controller. After an error, both are
// closed again.
func (n *Node) join(m *storage.Manager) (server.Membership, error) {
	o := &n.o
	n.joined = true
	if o.ClusterID == "" && o.Peers != nil {
		n.notice("this node founds a new cluster", "cluster", m.ClusterID(), "dir", n.metadataPath())
	}
	o.ClusterID = m.ClusterID()
	dir, err := n.metadataDir(m)
	if err != nil {
		return server.Membership{}, errors.Join(err, n.leave())
	}
	d := driver.Options{
		FS: o.FS, Dir: dir.Path, NodeID: o.NodeID, ClusterID: m.ClusterID(), DirectoryID: dir.ID,
		Config: o.Config, Controller: n.endpoint(), Levels: o.Levels, Logger: loggers.Named(o.Logger, loggers.Controller), NewUUID: o.NewUUID,
		OnFailure: o.Halt, Committed: o.Committed, Floors: o.Floors,
	}
	if !o.FixedPlacement {
		d.Rand = func(n int) int { return int(o.Random(int64(n))) }
	}
	if o.Peers != nil {
		n.joinOthers(&d)
	}
	n.metadata, err = driver.Open(d)
	if err != nil {
		return server.Membership{}, errors.Join(fmt.Errorf("open metadata log: %w", err), n.leave())
	}
	n.visible.Store(n.metadata)
	if o.Joined != nil {
		o.Joined(n.metadata)
	}
	toController := channel.ControllerOptions{NodeID: o.NodeID, Local: n.metadata}
	if o.Peers != nil {
		q := n.metadata.Quorum()
		if !d.StaticQuorum { // prepareDiscovery has checked static voters
			n.warnOfEven(len(q.Voters()))
			n.warnOfNoJoin(q.Voters())
		}
		toController.Active = func() (channel.Node, bool) { return activeController(q) }
		toController.Channel = n.controllerChannelOptions()
		toController.Pause = retryBackoff
	}
	n.controllerChannel.Store(channel.NewController(toController))
	if o.Peers != nil && has(o.Config, controllerRole) {
		if err := n.openControllerServer(); err != nil {
			return server.Membership{}, errors.Join(err, n.leave())
		}
		n.register()
	}
	return server.Membership{Metadata: n.metadata, Controller: n.controllerChannel.Load(), Alone: o.Peers == nil, Close: n.leave}, nil
}

// endpoint returns the address of this node's controller.
func (n *Node) endpoint() *driver.Endpoint {
	switch all := n.o.controllerListeners(); {
	case len(all) > 0:
		l := &all[0]
		return &driver.Endpoint{Name: l.Name, Host: l.Host, Port: uint16(l.Port), SecurityProtocol: int16(l.Protocol())}
	case n.o.Peers != nil: // a broker without a controller
		return &driver.Endpoint{}
	}
	return nil // the driver's default
}

// channelOptions returns the options for a channel to other nodes.
func (n *Node) channelOptions(l channel.Login) channel.Options {
	return channel.Options{Dial: n.o.Peers.Dial, Login: l, ClientID: strconv.Itoa(int(n.o.NodeID)), Watch: n.watch,
		Logger: loggers.Named(n.o.Logger, loggers.Channel)}
}

// controllerChannelOptions returns the options for a channel to controllers.
func (n *Node) controllerChannelOptions() channel.Options {
	o := n.channelOptions(n.atControllers)
	o.KeepInFlight = true
	return o
}

func (n *Node) joinOthers(d *driver.Options) {
	all, _ := voters(n.o.Config) // Check has validated both lists
	seeds, _ := bootstrap(n.o.Config)
	d.StaticQuorum = len(all) > 0
	d.Quorum = &driver.Quorum{Transport: outboundQuorum{n}, Voters: all, Bootstrap: seeds, Observer: n.o.QuorumObserver,
		NewLeader: func(now raft.LeaderAndEpoch) {
			n.newLeader(now)
			if toController := n.controllerChannel.Load(); toController != nil {
				toController.Changed()
			}
			if changed := n.o.Peers.NewLeader; changed != nil {
				changed()
			}
		}}
	d.Quorum.Founder = n.founder
	d.Quorum.NewCluster = n.o.Peers.NewCluster
	d.Quorum.AutoJoin = n.o.Config.Bool(autoJoin)
	d.Committed = func(img *image.Image, delta *image.Delta) {
		n.committed(img, delta)
		if n.o.Committed != nil {
			n.o.Committed(img, delta)
		}
	}
}

// openControllerServer starts serving the controller's listeners.
func (n *Node) openControllerServer() (err error) {
	o := &n.o
	if o.Peers != nil && o.Peers.Listener == nil {
		return errors.New("a controller among others needs a listener")
	}
	n.controller, err = server.OpenController(server.ControllerOptions{
		Common:    o.common(),
		ClusterID: o.ClusterID, Listeners: o.controllerListeners(), Controller: n.metadata, Quorum: inboundQuorum{n.metadata.Quorum(), n}, Audit: n.audit(),
	})
	if err != nil {
		return err
	}
	return n.metadata.Follow(n.controller.ApplyImage)
}

// audit returns the Audit of the controller's listeners. It records nothing, because the forwarding broker has recorded
// the same checks.
func (n *Node) audit() *server.Audit {
	if n.o.Audit == nil {
		return nil
	}
	return &server.Audit{Requested: func(wire.Key, authorizer.Action, authorizer.Decision, authorizer.Need) {}, Lenient: n.o.Audit.Lenient}
}

// register registers this controller in the background. It retries until the quorum has a leader.
func (n *Node) register() {
	req := n.metadata.ControllerRegistration()
	if l := n.o.Tools; l != nil {
		req.Listeners = append(req.Listeners, message.ControllerRegistrationRequestListener{Name: l.Name, Host: l.Host, Port: uint16(l.Port),
			SecurityProtocol: int16(l.Protocol())})
	}
	n.controllerChannel.Load().Submit(req, func(resp message.Response, err error) {
		if errors.Is(err, errcode.RequestTimedOut) {
			n.register()
			return
		}
		if err == nil {
			err = errcode.Code(resp.(*message.ControllerRegistrationResponse).ErrorCode).Err()
		}
		if err != nil && !errors.Is(err, channel.ErrClosed) {
			n.o.Logger.Warn("this controller is not registered", "err", err)
		}
	})
}

// leave closes what join has opened. The quorum closes first, while its connections still work.
func (n *Node) leave() (err error) {
	if toController := n.controllerChannel.Load(); toController != nil {
		err = toController.Close()
	}
	if n.metadata != nil {
		err = errors.Join(err, n.metadata.Close())
	}
	if n.controller != nil {
		n.controller.Close()
	} else {
		for _, l := range n.o.controllerListeners() {
			_ = l.Listener.Close() // a server that failed to start has closed them already
		}
	}
	if n.replicas != nil {
		err = errors.Join(err, n.replicas.Close(), n.o.Brokers.Close(), n.o.Leaders.Close())
	}
	if n.storage != nil {
		err = errors.Join(err, n.storage.Close(-1, time.Now()))
	}
	return err
}

// closeChannels closes the connections to other nodes.
func (n *Node) closeChannels() {
	_ = n.replicas.Close()
	_ = n.o.Brokers.Close()
	_ = n.o.Leaders.Close()
	if toController := n.controllerChannel.Load(); toController != nil {
		_ = toController.Close()
	}
}

// activeController finds the address of the quorum's leader among the voters.
func activeController(q *raft.Node) (channel.Node, bool) {
	id := q.Leader().LeaderID
	for _, v := range q.Voters() {
		if v.ID == id && len(v.Endpoints) > 0 {
			return channel.Node{ID: id, Addr: address(v.Endpoints[0])}, true
		}
	}
	return channel.Node{}, false
}
