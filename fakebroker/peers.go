package fakebroker

import (
	"net"
	"strconv"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/node"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server"
)

// labPeers returns the settings for reaching other nodes when each is its own Cluster on a shared mesh (hooks.Lab), or
// nil. The controller listens at its address in the voter list.
func (b *broker) labPeers() *node.Peers {
	lab := &b.k.settings.lab
	if lab.Mesh == nil {
		return nil
	}
	p := &node.Peers{Dial: lab.Mesh.Dial}
	for voter := range strings.SplitSeq(lab.Voters, ",") {
		if addr, me := strings.CutPrefix(voter, strconv.Itoa(int(b.id))+"@"); me {
			host, port, _ := net.SplitHostPort(addr)
			n, _ := strconv.ParseUint(port, 10, 16)
			p.Listener = &server.Listener{Name: "CONTROLLER", Host: host, Port: int32(n), Listener: lab.Mesh.Listen(addr)}
		}
	}
	return p
}
