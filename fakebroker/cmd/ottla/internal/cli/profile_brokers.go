package cli

import (
	"os"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/client"
)

// brokersFile returns the file with the addresses that the profile's cluster has advertised. Its first line has the
// profile's bootstrap servers at that time, so the file is void when they change.
func (p *Profile) brokersFile() string { return strings.TrimSuffix(p.File, profileSuffix) + ".brokers" }

func (p *Profile) brokersHeading() string {
	return strings.Join(brokerSide.normalize(brokerSide.addressIn(p.Properties)), ",") + "\n"
}

// seenBrokers returns the normalized addresses that saveBrokers has saved.
func (p *Profile) seenBrokers() []string {
	content, _ := os.ReadFile(p.brokersFile()) // without it, only the bootstrap servers are known
	list, valid := strings.CutPrefix(string(content), p.brokersHeading())
	if !valid {
		return nil
	}
	return strings.Fields(list)
}

// saveBrokers remembers the brokers that the profile's own bootstrap servers have named.
func (p *Profile) saveBrokers(nodes []client.Node) {
	var all []string
	for _, n := range nodes {
		all = append(all, normalHost(n.Addr()))
	}
	slices.Sort(all)
	if !slices.Equal(all, p.seenBrokers()) {
		content := p.brokersHeading() + strings.Join(all, "\n") + "\n"
		_ = writePrivate(p.brokersFile(), []byte(content)) // a directory that is read-only must not stop the command
	}
}
