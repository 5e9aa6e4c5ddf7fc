package serve

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// secureNode applies --sasl and --tls to the client listener and the controller listener. Nodes log in at each other as
// the first user, and trust ca.pem. It keeps the properties that the user has set.
func (c *Cmd) secureNode() error {
	protocol := c.protocol()
	if err := c.checkNodeUser(); err != nil || protocol == "PLAINTEXT" {
		return err
	}
	c.properties["listeners"] = strings.Replace(c.properties["listeners"], "PLAINTEXT://", protocol+"://", 1)
	more := map[string]string{"listener.security.protocol.map": fmt.Sprintf("%s:%[1]s,CONTROLLER:%[1]s", protocol), "inter.broker.listener.name": protocol}
	for _, p := range c.clientProperties(c.first().Password) {
		switch key, value := p[0], p[1]; key {
		case "security.protocol":
		case "sasl.mechanism":
			more["sasl.mechanism.controller.protocol"], more["sasl.mechanism.inter.broker.protocol"] = value, value
		case "sasl.jaas.config":
			for _, listener := range []string{protocol, "CONTROLLER"} {
				more[strings.ToLower("listener.name."+listener+"."+c.mechanism()+".")+key] = value
			}
		default:
			more[key] = value
		}
	}
	if c.TLS != "" {
		key, chain, err := c.readKeyPair()
		if err != nil {
			return fmt.Errorf("--tls %s: %w", c.TLS, err)
		}
		more["ssl.keystore.type"] = "PEM"
		more["ssl.keystore.key"] = key
		more["ssl.keystore.certificate.chain"] = chain
	}
	for key, value := range more {
		if _, set := c.properties[key]; !set {
			c.properties[key] = value
		}
	}
	return nil
}

// checkNodeUser refuses ACLs that would keep the nodes from replicating.
func (c *Cmd) checkNodeUser() error {
	name := c.first().name
	switch {
	case !c.ACL || c.properties["super.users"] != "": // the node checks the property
	case name == "":
		return errors.New("--acl with several processes needs --sasl: the nodes log in at each other as the first user")
	case !slices.Contains(cli.ParsePrincipals(c.Superuser), "User:"+name):
		return fmt.Errorf("the nodes log in at each other as %s, the first user of --sasl: add --superuser %[1]s, or name a superuser first", name)
	}
	return nil
}

// flagsForNodes returns the flags that give the nodes of --procs this security. Their command lines are printed, so the passwords go into
// a file in dir.
func (s *Security) flagsForNodes(dir string) (args []string, err error) {
	if s.TLS != "" {
		args = append(args, "--tls", absolute(s.TLS))
	}
	if s.ACL {
		args = append(args, "--acl")
	}
	for _, u := range s.Superuser {
		args = append(args, "--superuser="+u)
	}
	var lines []byte
	for _, u := range s.accounts {
		lines = fmt.Appendln(lines, u.line)
	}
	if file := filepath.Join(dir, "users"); lines != nil {
		args, err = append(args, "--sasl", "@"+file), os.WriteFile(file, lines, 0o600)
	}
	return args, err
}

// asFirstUser returns the client options with which this process connects to its nodes.
func (s *Security) asFirstUser(addrs []string) []client.Option {
	all := map[string]string{}
	for _, p := range s.clientProperties(s.first().Password) {
		all[p[0]] = p[1]
	}
	return []client.Option{client.Seeds(addrs...), client.Properties(all)}
}
