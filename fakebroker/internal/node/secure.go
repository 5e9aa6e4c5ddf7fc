package node

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/authorizer"
	"github.com/ottla-kafka/ottla/fakebroker/internal/channel"
	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/security"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server"
)

// secure reads from the server properties how nodes authenticate each other. It applies that to the controller
// listener, and returns how this node logs in at other brokers.
//
//	controller.listener.names, sasl.mechanism.controller.protocol           at controllers
//	inter.broker.listener.name, sasl.mechanism.inter.broker.protocol, ...   at brokers
func (n *Node) secure() (atBrokers channel.Login, err error) {
	if n.o.Peers.Private {
		return atBrokers, nil
	}
	c, log := n.o.Config, n.o.Logger
	p, err := security.ControllerListener(c)
	if err != nil {
		return atBrokers, err
	}
	n.atControllers, err = p.Login(c, log)
	if err != nil {
		return atBrokers, err
	}
	if l := n.o.Peers.Listener; l != nil {
		own := *l
		own.SASL = p.Protocol.SASL()
		if own.TLS == nil && p.Protocol.TLS() {
			own.Keys, err = security.NewKeys(c, p.Listener, own.SASL, log)
			if err != nil {
				return atBrokers, fmt.Errorf("listener %s: %w", p.Listener, err)
			}
			own.TLS = own.Keys.TLS()
		}
		peers := *n.o.Peers
		peers.Listener, n.o.Peers = &own, &peers
	}
	if err := n.checkSuperUser(); err != nil || !n.hasInterBrokerListener() {
		return atBrokers, err
	}
	p, err = security.InterBrokerListener(c)
	if err == nil {
		atBrokers, err = p.Login(c, log)
	}
	return atBrokers, err
}

// hasInterBrokerListener reports whether this node is a broker with an inter-broker listener: a configured one, or one
// named PLAINTEXT.
func (n *Node) hasInterBrokerListener() bool {
	set := n.o.Config.Static()
	_, named := set["inter.broker.listener.name"]
	_, secured := set["security.inter.broker.protocol"]
	return has(n.o.Config, brokerRole) &&
		(named || secured || slices.ContainsFunc(n.o.Listeners, func(l server.Listener) bool { return l.Name == "PLAINTEXT" }))
}

// checkSuperUser returns an error if this controller's principal is not in super.users. The other controllers would
// reject it: they have the same super.users, and know no ACLs before they have a leader.
func (n *Node) checkSuperUser() error {
	c := n.o.Config
	if l := n.o.Peers.Listener; l != nil && l.Peers { // only nodes can connect there, without authorization
		return nil
	}
	if c.String("authorizer.class.name") == "" || !has(c, controllerRole) || len(c.List("controller.quorum.voters")) == 1 {
		return nil
	}
	all, _ := c.Authorizer()
	if me := n.atControllers.Principal; !slices.Contains(authorizer.ParseSuperUsers(all), me) {
		return fmt.Errorf("%s=%s has no %s, which is who this node is at other controllers (%s there, by %s): they would refuse it. Add it with a semicolon",
			config.SuperUsers, strings.TrimSpace(all), me, n.atControllers.Protocol, n.atControllers.ProtocolKey)
	}
	return nil
}

// withRejection adds to a start error the reason why another node has rejected this one, if any.
func (n *Node) withRejection(err error) error {
	if n.replicas == nil {
		return err
	}
	if why := n.replicas.Rejection(); why != nil {
		return fmt.Errorf("%w: %w", err, why)
	}
	return err
}
