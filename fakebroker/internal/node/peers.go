package node

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/raft"
	"github.com/ottla-kafka/ottla/fakebroker/internal/security"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server"
)

// The roles of process.roles.
const (
	brokerRole     = "broker"
	controllerRole = "controller"
)

// has reports whether a node has a role.
func has(c *config.Layers, role string) bool { return slices.Contains(c.List("process.roles"), role) }

// voters parses controller.quorum.voters, a list of ID@HOST:PORT.
func voters(c *config.Layers) (raft.Voters, error) {
	all := raft.Voters{}
	for _, text := range c.List("controller.quorum.voters") {
		name, addr, ok := strings.Cut(text, "@")
		id, err := strconv.ParseInt(name, 10, 32)
		e, bad := endpoint(c, addr)
		validID := err == nil && id >= 0
		if !ok || !validID || bad != nil {
			return nil, fmt.Errorf("controller.quorum.voters: %q is not ID@HOST:PORT", text)
		}
		if slices.Contains(all.IDs(), int32(id)) {
			return nil, fmt.Errorf("controller.quorum.voters has the id %d twice", id)
		}
		all = append(all, raft.Voter{ID: int32(id), Endpoints: []raft.Endpoint{e}})
	}
	slices.SortFunc(all, func(a, b raft.Voter) int { return cmp.Compare(a.ID, b.ID) })
	return all, nil
}

// bootstrap parses controller.quorum.bootstrap.servers, a list of HOST:PORT.
func bootstrap(c *config.Layers) (all []raft.Endpoint, err error) {
	for _, text := range c.List("controller.quorum.bootstrap.servers") {
		e, err := endpoint(c, text)
		if err != nil {
			return nil, fmt.Errorf("controller.quorum.bootstrap.servers: %q is not HOST:PORT", text)
		}
		all = append(all, e)
	}
	return all, nil
}

// endpoint parses HOST:PORT as an address of the controller listener.
func endpoint(c *config.Layers, addr string) (raft.Endpoint, error) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return raft.Endpoint{}, err
	}
	n, err := strconv.ParseUint(port, 10, 16)
	p, _ := security.ControllerListener(c) // Node.secure reports this error
	return raft.Endpoint{Name: p.Listener, Host: host, Port: uint16(n)}, err
}

// Check validates the roles, voters and bootstrap servers in the server properties of a node that has peers.
func Check(c *config.Layers) error {
	all, err := voters(c)
	seeds, bad := bootstrap(c)
	if err := errors.Join(err, bad); err != nil {
		return err
	}
	id, controls := int32(c.Int("node.id")), has(c, controllerRole)
	switch votes := slices.Contains(all.IDs(), id); {
	case len(all) == 0 && len(seeds) == 0:
		return errors.New("a node among others needs controller.quorum.voters or controller.quorum.bootstrap.servers")
	case len(all) > 0 && controls && !votes:
		return fmt.Errorf("node %d has the role controller, and controller.quorum.voters has only %v: "+
			"add it there on all nodes, or set process.roles=broker", id, all.IDs())
	case votes && !controls:
		return fmt.Errorf("node %d is in controller.quorum.voters, and is only a broker: add controller to process.roles, or use another node.id", id)
	case c.Bool(autoJoin) && !controls:
		return fmt.Errorf("%s is for controllers, and node %d is only a broker: leave it out", autoJoin, id)
	}
	return nil
}

const autoJoin = "controller.quorum.auto.join.enable"

// firstOfDynamic reports whether this controller may found a dynamic quorum: it is its own only bootstrap server.
func (n *Node) firstOfDynamic() bool {
	seeds, _ := bootstrap(n.o.Config)
	return len(n.o.Config.List("controller.quorum.voters")) == 0 && len(seeds) == 1 && n.listensAt(seeds[0])
}

// warnOfNoJoin warns if the flags of this node name none of the other voters. With an empty directory it cannot ask
// them for its cluster.
func (n *Node) warnOfNoJoin(all raft.Voters) {
	var others []string
	for _, v := range nodesOf(all, n.o.NodeID) {
		others = append(others, v.Addr)
	}
	if n.firstOfDynamic() && len(others) > 0 {
		n.o.Logger.Warn("with an empty data directory this node could found a second cluster: start it with --join " +
			strings.Join(others, ",") + " (controller.quorum.bootstrap.servers)")
	}
}

// listensAt reports whether an endpoint is this node's controller listener.
func (n *Node) listensAt(e raft.Endpoint) bool {
	l := n.o.Peers.Listener
	return l != nil && e.Host == l.Host && int32(e.Port) == l.Port
}

// warnOfLoopback warns if this broker advertises only loopback addresses while the controllers are on other machines.
func (n *Node) warnOfLoopback(static raft.Voters, controllers []raft.Endpoint) {
	for _, v := range static {
		controllers = append(controllers, v.Endpoints...)
	}
	local := func(host string) bool { return host == "localhost" || net.ParseIP(host).IsLoopback() }
	onlyLoopback := len(n.o.Listeners) != 0 &&
		!slices.ContainsFunc(n.o.Listeners, func(l server.Listener) bool { return !local(l.Host) })
	localController := slices.ContainsFunc(controllers, func(e raft.Endpoint) bool { return local(e.Host) })
	if !onlyLoopback || localController || n.o.Peers.Private {
		return
	}
	n.o.Logger.Warn("this broker advertises a loopback address, and its controllers have others: brokers and clients on other machines cannot reach it",
		"advertised", n.o.Listeners[0].Host, "controller", address(controllers[0]), "hint", "name this machine with --host, or in advertised.listeners")
}

// warnOfEven warns of an even number of voters, which tolerates no more failures than one voter fewer.
func (n *Node) warnOfEven(voters int) {
	if voters > 0 && voters%2 == 0 && has(n.o.Config, controllerRole) {
		n.o.Logger.Warn(fmt.Sprintf("a quorum of %d voters survives the failure of %d, as a quorum of %d does: use an odd number",
			voters, voters/2-1, voters-1))
	}
}
