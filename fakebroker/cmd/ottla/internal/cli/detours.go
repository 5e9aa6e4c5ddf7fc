package cli

import (
	"fmt"
	"slices"
	"strings"
)

// registryPrefix may stand before each key of a registry client. The key with it wins.
const registryPrefix = "schema.registry."

// FoldRegistryURL gives the registry's address its usual key, if properties have it with the prefix.
func FoldRegistryURL(properties map[string]string) {
	key := registrySide.keys[0]
	if address, ok := properties[registryPrefix+key]; ok {
		properties[key] = address
		delete(properties, registryPrefix+key)
	}
}

// detour is an address besides the side's own that sees a secret of its login.
type detour struct{ noun, address string }

// detours returns the token endpoint and the proxy that properties name for a login at address.
func (s *side) detours(properties map[string]string, address string) (all []detour) {
	value := func(key string) string {
		if prefixed, ok := properties[registryPrefix+key]; ok && s == registrySide {
			return strings.TrimSpace(prefixed)
		}
		return strings.TrimSpace(properties[key])
	}
	if endpoint := value(s.tokenKey); endpoint != "" && !strings.HasPrefix(endpoint, "file:") {
		all = append(all, detour{"token endpoint", endpoint})
	}
	proxyCanRead := s == registrySide && strings.Contains(strings.ToLower(address), "http://")
	if host := value("proxy.host"); host != "" && proxyCanRead {
		all = append(all, detour{"proxy", host + ":" + value("proxy.port")})
	}
	return all
}

// checkDetours returns an error if used has a detour that the owner of a login does not name.
// A loose login takes any detour of a kind that its owner leaves open.
func (s *side) checkDetours(owner *source, used map[string]string, address string, isLoose bool) error {
	own := s.detours(owner.properties, address)
	for _, d := range s.detours(used, address) {
		namesKind := slices.ContainsFunc(own, func(o detour) bool { return o.noun == d.noun })
		if slices.Contains(own, d) || (isLoose && !namesKind) {
			continue
		}
		return fmt.Errorf("the login of %s would go to the %s %s, which it does not name. Nothing was sent\n"+
			"ottla: give the whole login again, or add --reuse-login to send it there",
			owner.name, d.noun, s.shown(d.address))
	}
	return nil
}
