package serve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/hooks"
	"github.com/ottla-kafka/ottla/fakebroker/internal/node"
)

// nodeFlags are the flags of 'ottla serve' for a cluster of several processes.
type nodeFlags struct {
	Procs      bool   `help:"Run each of the --brokers as a process of its own, which you can kill and start again."`
	NodeID     *int32 `placeholder:"N" help:"The id of this node. Default: 1."`
	Voters     string `placeholder:"ID@HOST:PORT,..." help:"Be one node of a cluster with these controllers (a static quorum). A node that is not in the list is only a broker."`
	Join       string `placeholder:"HOST:PORT,..." help:"Be one node of the cluster that has controllers at these addresses (a dynamic quorum)."`
	Controller string `placeholder:"HOST:PORT" help:"Be a controller of a dynamic quorum at this address. Without --join: the first one of a new cluster."`
	Roles      string `placeholder:"ROLE,..." help:"broker, controller or both. By default controllers are brokers, too."`
	Host       string `help:"The host where clients and other brokers reach this node. Default: that of its controller, or 127.0.0.1."`
	ClusterID  string `placeholder:"ID" help:"The id of a new cluster. Default: a random one, by which nodes recognize data of an earlier cluster."`
	NewCluster bool   `help:"Create the cluster at once, without waiting for all --voters or for nodes of an earlier cluster. Only for the first start of one node."`

	given          []string // names of the flags on the command line
	listensByFlags bool     // the listeners come from flags, not from properties
	hosts          []string // of all nodes that the flags name, for a new certificate
}

// AfterApply is called by kong, when the command line is read.
func (f *nodeFlags) AfterApply(line *kong.Context) error {
	for _, p := range line.Path {
		if p.Flag != nil {
			f.given = append(f.given, p.Flag.Name)
		}
	}
	return nil
}

// has reports whether a flag is on the command line.
func (f *nodeFlags) has(flag string) bool { return slices.Contains(f.given, flag) }

// byFlags reports whether flags say where the controllers are.
func (f *nodeFlags) byFlags() bool { return f.Voters != "" || f.Join != "" || f.Controller != "" }

// applyNodeFlags turns the flags of a node into server properties, and checks them.
func (c *Cmd) applyNodeFlags() error {
	p := c.properties
	if c.NodeID != nil {
		p["node.id"] = fmt.Sprint(*c.NodeID)
	}
	switch {
	case c.byFlags():
		if err := c.placeByFlags(); err != nil {
			return err
		}
	case c.Roles != "" || c.Host != "":
		return errors.New("--roles and --host are for a node among others: add --voters, --join or --controller")
	case c.NewCluster && !c.isClusterNode():
		return errors.New("--new-cluster is for a node among others: add --voters or --controller")
	case !c.isClusterNode():
		return nil
	}
	if c.Data == nil && cmp.Or(p["log.dirs"], p["log.dir"], p["metadata.log.dir"]) == "" {
		return errors.New("a node among others needs --data DIR: it must not forget what it has promised them")
	}
	p["node.id"], p["process.roles"] = cmp.Or(p["node.id"], p["broker.id"], "1"), cmp.Or(p["process.roles"], "broker,controller")
	layers, err := config.NewLayers(p)
	if err != nil {
		return err
	}
	return node.Check(layers)
}

func (c *Cmd) placeByFlags() error {
	p, controller := c.properties, c.Controller
	switch {
	case c.Voters != "" && (c.Join != "" || c.Controller != ""):
		return errors.New("--voters is for a static quorum, --join and --controller are for a dynamic one: use one kind")
	case p["node.id"] == "" && (c.Voters != "" || c.Join != ""):
		return errors.New("a node among others needs --node-id N, with a number that no other node has")
	case c.Voters != "":
		p["controller.quorum.voters"] = c.Voters
		for _, voter := range config.SplitList(c.Voters) {
			if addr, me := strings.CutPrefix(voter, p["node.id"]+"@"); me {
				controller = addr
			}
		}
	default:
		p["controller.quorum.bootstrap.servers"] = cmp.Or(c.Join, c.Controller)
	}
	host, port, err := net.SplitHostPort(controller)
	unusable := err != nil || host == "" || port == "0"
	if controller != "" && unusable {
		return fmt.Errorf("the address of this controller is %q: expected HOST:PORT that the others can reach, such as 127.0.0.1:9192", controller)
	}
	roles := "broker"
	if controller != "" {
		roles = "broker,controller"
	}
	roles = cmp.Or(c.Roles, p["process.roles"], roles)
	var listeners []string
	if roles != "controller" {
		listeners = append(listeners, "PLAINTEXT://"+net.JoinHostPort(cmp.Or(c.Host, host, "127.0.0.1"), strconv.Itoa(c.Port)))
	}
	if controller != "" {
		listeners = append(listeners, "CONTROLLER://"+controller)
	}
	if c.Voters == "" && p["listeners"] == "" && strings.Contains(roles, "controller") != (controller != "") {
		return fmt.Errorf("--roles %s: the role controller and --controller HOST:PORT belong together", roles)
	}
	c.listensByFlags, c.hosts = p["listeners"] == "", c.namedHosts()
	const timeoutKey = "initial.broker.registration.timeout.ms" // wait without a limit: a person may start the other nodes much later
	p["process.roles"] = roles
	p["listeners"] = cmp.Or(p["listeners"], strings.Join(listeners, ","))
	p[timeoutKey] = cmp.Or(p[timeoutKey], fmt.Sprint(math.MaxInt32))
	return nil
}

// namedHosts returns the hosts in --voters, --join, --controller and --host.
func (f *nodeFlags) namedHosts() []string {
	all := []string{f.Host}
	for _, addr := range config.SplitList(f.Voters + "," + f.Join + "," + f.Controller) {
		host, _ := cli.SplitPort(addr[strings.IndexByte(addr, '@')+1:])
		all = append(all, host)
	}
	return slices.DeleteFunc(all, func(host string) bool { return host == "" })
}

// isClusterNode reports whether this is one node of a cluster of processes. It is false if the properties name only
// this node as a controller, as Apache Kafka's file for a single node does.
func (c *Cmd) isClusterNode() bool {
	p := c.properties
	controllers := config.SplitList(cmp.Or(p["controller.quorum.voters"], p["controller.quorum.bootstrap.servers"]))
	hasPeers := len(config.SplitList(p["process.roles"])) == 1 || len(controllers) > 1
	if c.byFlags() || hasPeers || p["metadata.log.dir"] != "" {
		return true
	}
	if len(controllers) == 0 || p["listeners"] == "" {
		return false
	}
	if id, _, static := strings.Cut(controllers[0], "@"); static {
		return id != cmp.Or(p["node.id"], p["broker.id"], "1")
	}
	own := controllers[0]
	if host, port, _ := net.SplitHostPort(own); host == "localhost" || net.ParseIP(host).IsLoopback() {
		own = ":" + port
	}
	return !strings.Contains(p["listeners"]+","+p["advertised.listeners"]+",", own+",")
}

// start starts the cluster, or this node of it.
func (c *Cmd) start(ctx context.Context, opts []fakebroker.Option) (*fakebroker.Cluster, error) {
	opts = append(opts, fakebroker.ClusterID(c.ClusterID))
	if !c.isClusterNode() {
		return fakebroker.New(append(opts, func(s *fakebroker.Settings) {
			hooks.Of(s).Inside = c.dev != nil
			hooks.Of(s).Resets = c.Control != ""
		})...)
	}
	switch { // the size of the cluster decides the numbers of replicas
	case c.has("brokers"):
	case c.Voters != "":
		opts = append(opts, fakebroker.Brokers(len(config.SplitList(c.Voters))))
	case c.byFlags():
		opts = append(opts, fakebroker.Brokers(3))
	default:
		opts = append(opts, fakebroker.Brokers(0)) // Apache Kafka's defaults
	}
	return fakebroker.Join(ctx, append(opts, func(s *fakebroker.Settings) { hooks.Of(s).NewCluster = c.NewCluster })...)
}

// addresses returns the first part of the ready line. A node that is only a controller has no address for clients.
func (c *Cmd) addresses(k *fakebroker.Cluster) string {
	var parts []string
	if addrs := k.Addrs(); len(addrs) > 0 {
		parts = append(parts, "bootstrap="+strings.Join(addrs, ","))
	}
	if addr := k.ListenerAddr(cmp.Or(c.properties["controller.listener.names"], "CONTROLLER")); addr != "" {
		parts = append(parts, "controller="+addr)
	}
	return strings.Join(parts, " ")
}
