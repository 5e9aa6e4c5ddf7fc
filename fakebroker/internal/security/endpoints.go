package security

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/lazy"
)

// An Endpoint is a listener as Apache Kafka's server properties describe it.
type Endpoint struct {
	Name       string // in capital letters
	Protocol   image.SecurityProtocol
	Addr       string // host:port to listen on; the host may be empty
	Advertised string // host:port for clients; empty if it is Addr
}

// protocols are the security protocols by their names in listener.security.protocol.map.
var protocols = map[string]image.SecurityProtocol{
	"PLAINTEXT": image.Plaintext, "SSL": image.SSL, "SASL_PLAINTEXT": image.SASLPlaintext, "SASL_SSL": image.SASLSSL,
}

// endpointForm is NAME://HOST:PORT. An IPv6 address stands in brackets.
var endpointForm = lazy.Regexp(`^(.*)://\[?([0-9a-zA-Z\-%._:]*)\]?:(-?[0-9]+)$`)

// Endpoints returns the listeners for clients that these server properties name: listeners, advertised.listeners and
// listener.security.protocol.map. It leaves out those of the controller, and checks inter.broker.listener.name.
func Endpoints(c *config.Layers) ([]Endpoint, error) {
	secured, errSecured := protocolMap(c)
	bound, errBound := ParseEndpoints("listeners", c.List("listeners"))
	advertised, errAdvertised := ParseEndpoints("advertised.listeners", c.List("advertised.listeners"))
	if err := errors.Join(errSecured, errBound, errAdvertised); err != nil {
		return nil, err
	}
	controllers := make(map[string]bool)
	for _, name := range c.List("controller.listener.names") {
		controllers[strings.ToUpper(name)] = true
	}
	var all []Endpoint
	var errs []error
	for _, e := range bound {
		protocol, known := secured[e.Name]
		switch _, mapped := c.Static()["listener.security.protocol.map"]; {
		case known:
		case controllers[e.Name] && !mapped:
			protocol = image.Plaintext
		default:
			errs = append(errs, fmt.Errorf("listeners has %s, but listener.security.protocol.map does not say how it is secured: "+
				"add %s:PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL", e.Name, e.Name))
		}
		if controllers[e.Name] {
			continue
		}
		e.Protocol = protocol
		all = append(all, e)
	}
	for _, a := range advertised {
		i := slices.IndexFunc(all, func(e Endpoint) bool { return e.Name == a.Name })
		switch host, _, _ := net.SplitHostPort(a.Addr); {
		case i < 0 && controllers[a.Name]:
		case i < 0:
			errs = append(errs, fmt.Errorf("advertised.listeners has %s, which is not one of listeners", a.Name))
		case host == "0.0.0.0" || host == "::":
			errs = append(errs, fmt.Errorf("advertised.listeners: clients cannot connect to %s: name an address of this machine for %s", host, a.Name))
		default:
			all[i].Advertised = a.Addr
		}
	}
	if name := c.String("inter.broker.listener.name"); name != "" &&
		!slices.ContainsFunc(all, func(e Endpoint) bool { return e.Name == strings.ToUpper(name) }) {
		errs = append(errs, fmt.Errorf("inter.broker.listener.name=%s is not one of listeners for clients", name))
	}
	if len(all) == 0 && len(errs) == 0 {
		errs = append(errs, errors.New("listeners has none for clients: add one, such as PLAINTEXT://localhost:9092"))
	}
	return all, errors.Join(errs...)
}

// ControllerEndpoint returns the listener of a controller: the first of controller.listener.names.
func ControllerEndpoint(c *config.Layers) (Endpoint, error) {
	p, unmapped := ControllerListener(c)
	bound, err := ParseEndpoints("listeners", c.List("listeners"))
	advertised, bad := ParseEndpoints("advertised.listeners", c.List("advertised.listeners"))
	if err := errors.Join(unmapped, err, bad); err != nil {
		return Endpoint{}, err
	}
	named := func(e Endpoint) bool { return e.Name == p.Listener }
	i := slices.IndexFunc(bound, named)
	if i < 0 {
		return Endpoint{}, fmt.Errorf("listeners has no %s, which a controller needs (controller.listener.names): "+
			"add one, such as %[1]s://localhost:9093", p.Listener)
	}
	e := Endpoint{Name: p.Listener, Protocol: p.Protocol, Addr: bound[i].Addr}
	if i := slices.IndexFunc(advertised, named); i >= 0 {
		e.Advertised = advertised[i].Addr
	}
	return e, nil
}

// protocolMap reads listener.security.protocol.map.
func protocolMap(c *config.Layers) (map[string]image.SecurityProtocol, error) {
	const key = "listener.security.protocol.map"
	all := make(map[string]image.SecurityProtocol)
	var errs []error
	for _, pair := range config.SplitList(c.String(key)) {
		pair = cutJoinedLine(pair)
		name, protocol, ok := strings.Cut(pair, ":")
		name = strings.ToUpper(strings.TrimSpace(name))
		p, known := protocols[strings.ToUpper(strings.TrimSpace(protocol))]
		switch _, twice := all[name]; {
		case !ok || name == "":
			errs = append(errs, fmt.Errorf("%s: %q is not NAME:PROTOCOL", key, pair))
		case !known:
			errs = append(errs, fmt.Errorf("%s: %s has the protocol %q; there are %s",
				key, name, protocol, strings.Join(slices.Sorted(maps.Keys(protocols)), ", ")))
		case twice:
			errs = append(errs, fmt.Errorf("%s has %s twice", key, name))
		default:
			all[name] = p
		}
	}
	return all, errors.Join(errs...)
}

// cutJoinedLine hides what follows an = in an item that must have none, before an error quotes it. A stray backslash
// joins the next line of the file to a value, and that line may have a password.
func cutJoinedLine(item string) string {
	if before, _, joined := strings.Cut(item, "="); joined {
		return before + "=[hidden]"
	}
	return item
}

// ParseEndpoints reads a list of NAME://HOST:PORT. Names and, unless it is 0, ports may occur once.
func ParseEndpoints(key string, list []string) (all []Endpoint, err error) {
	var errs []error
	names, ports := make(map[string]bool), make(map[string]string)
	for _, text := range list {
		text = cutJoinedLine(text)
		m := endpointForm().FindStringSubmatch(text)
		if m == nil {
			errs = append(errs, fmt.Errorf("%s: %q is not NAME://HOST:PORT, such as PLAINTEXT://localhost:9092", key, text))
			continue
		}
		name := strings.ToUpper(m[1])
		host := m[2]
		port := m[3]
		n, err := strconv.ParseUint(port, 10, 16)
		addr := net.JoinHostPort(host, port)
		switch {
		case err != nil:
			errs = append(errs, fmt.Errorf("%s: the port of %s is %s: want 0 to 65535", key, name, port))
		case name == "":
			errs = append(errs, fmt.Errorf("%s: %q has no name", key, text))
		case names[name]:
			errs = append(errs, fmt.Errorf("%s has %s twice", key, name))
		case n != 0 && key == "listeners" && ports[addr] != "":
			errs = append(errs, fmt.Errorf("%s: %s and %s have the same address %s", key, ports[addr], name, addr))
		default:
			all = append(all, Endpoint{Name: name, Addr: addr})
		}
		names[name], ports[addr] = true, name
	}
	return all, errors.Join(errs...)
}

// ListenersUse reports whether any listener of these server properties has TLS, and whether any has SASL. It skips the
// mistakes in them, which Endpoints reports.
func ListenersUse(properties map[string]string) (usesTLS, usesSASL bool) {
	secured := maps.Clone(protocols)
	for _, pair := range config.SplitList(strings.ToUpper(properties["listener.security.protocol.map"])) {
		name, protocol, _ := strings.Cut(pair, ":")
		secured[strings.TrimSpace(name)] = protocols[strings.TrimSpace(protocol)]
	}
	for _, listener := range config.SplitList(strings.ToUpper(properties["listeners"] + "," +
		properties["advertised.listeners"])) {
		name, _, _ := strings.Cut(listener, "://")
		usesTLS, usesSASL = usesTLS || secured[name].TLS(), usesSASL || secured[name].SASL()
	}
	return usesTLS, usesSASL
}
