package cli

import (
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/lazy"
)

// rdnStart matches the start of a part of a distinguished name, such as "OU=" or "1.2.840.113549.1.9.1=".
var rdnStart = lazy.Regexp(`^ *[A-Za-z0-9.]+ *=`)

// ParsePrincipal adds the type User to a name that has none. A colon inside a distinguished name does not end a type.
func ParsePrincipal(name string) string {
	if name != "" && (!strings.Contains(name, ":") || rdnStart().MatchString(name)) {
		return "User:" + name
	}
	return name
}

// ParsePrincipals reads the values of a flag that takes principals. A comma separates principals, as in "ann,bob",
// unless it is escaped or is inside a distinguished name, as in "User:CN=admin,OU=ops".
func ParsePrincipals(values []string) (all []string) {
	for _, value := range values {
		parts := strings.Split(value, ",")
		name := parts[0]
		for _, part := range parts[1:] {
			inDN, escaped := strings.Contains(name, "="), strings.HasSuffix(name, `\`)
			switch {
			case escaped && inDN && !rdnStart().MatchString(part): // RFC 2253 keeps the backslash: O=Acme\, Inc.
				name += "," + part
			case escaped:
				name = name[:len(name)-1] + "," + part
			case inDN && (rdnStart().MatchString(part) || strings.Count(name, `"`)%2 == 1):
				name += "," + part
			default:
				all, name = append(all, name), part
			}
		}
		all = append(all, name)
	}
	for i, name := range all {
		all[i] = ParsePrincipal(strings.TrimSpace(name))
	}
	return slices.DeleteFunc(all, func(name string) bool { return name == "" })
}
