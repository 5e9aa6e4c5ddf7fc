package security

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/lazy"
)

// KerberosRules turn a Kerberos principal into the name of Kafka's: sasl.kerberos.principal.to.local.rules. The first rule that
// applies decides.
//
//	RULE:[1:$1@$0](.*@OTHER\.REALM)s/@.*//    principals of one part; $0 is the realm. Only those that match the brackets
//	RULE:[2:$1]/L                             principals such as kafka/host; L or U changes the case
//	DEFAULT                                   the first part, in the broker's own realm
type KerberosRules struct {
	Realm string // the broker's own
	rules []kerberosRule
}

type kerberosRule struct {
	text     string
	parts    int // of the principal, without the realm; 0 for DEFAULT
	format   string
	match    *regexp.Regexp // nil: any
	from     *regexp.Regexp // nil: nothing is replaced
	to       replacement
	all      bool
	fold     string
	standard bool
}

var (
	kerberosRuleForm = lazy.Regexp(`^((DEFAULT)|((RULE:\[(\d*):([^\]]*)](\(([^)]*)\))?(s/([^/]*)/([^/]*)/(g)?)?/?(L|U)?)))`)
	kerberosName     = lazy.Regexp(`^([^/@]*)(/([^/@]*))?@([^/@]*)$`)
	kerberosPart     = lazy.Regexp(`([^$]*)(\$(\d*))?`)
)

// ParseKerberosRules reads the rules for a broker of a realm.
func ParseKerberosRules(realm string, list []string) (*KerberosRules, error) {
	k := &KerberosRules{Realm: realm}
	if len(list) == 0 {
		return nil, errors.New("there is no rule: DEFAULT is one")
	}
	for _, text := range list {
		m := kerberosRuleForm().FindStringSubmatch(text)
		if m == nil || len(m[0]) != len(text) {
			return nil, fmt.Errorf("rule %q is neither DEFAULT nor RULE:[n:format](expression)s/from/to/g with L or U at its end", text)
		}
		r, err := newKerberosRule(m)
		if err != nil {
			return nil, fmt.Errorf("rule %q: %w", text, err)
		}
		k.rules = append(k.rules, r)
	}
	return k, nil
}

func newKerberosRule(m []string) (r kerberosRule, err error) {
	r = (kerberosRule{text: m[0], standard: m[2] != "", format: m[6], all: m[12] != "", fold: m[13]})
	if r.standard {
		return r, nil
	}
	r.parts, err = strconv.Atoi(m[5])
	if err != nil {
		return r, errors.New("[ is followed by how many parts a principal has: 1 or 2")
	}
	if m[7] != "" {
		r.match, err = config.CompileJavaWhole(m[8])
		if err != nil {
			return r, err
		}
	}
	if m[9] != "" {
		r.from, err = config.CompileJava(m[10])
		if err != nil {
			return r, err
		}
		r.to, err = parseReplacement(m[11], r.from, false)
	}
	return r, err
}

// Name returns the name for a principal such as alice@REALM or kafka/host@REALM. One without a realm stays as it is.
func (k *KerberosRules) Name(principal string) (string, error) {
	m := kerberosName().FindStringSubmatch(principal)
	switch {
	case m == nil && strings.Contains(principal, "@"):
		return "", fmt.Errorf("the Kerberos principal %q has more than two parts", principal)
	case m == nil:
		return principal, nil
	}
	parts := []string{m[4], m[1]}
	if m[2] != "" {
		parts = append(parts, m[3])
	}
	for _, r := range k.rules {
		name, ok, err := r.apply(k.Realm, parts)
		if ok || err != nil {
			return name, err
		}
	}
	return "", fmt.Errorf("%w to the Kerberos principal %q: see sasl.kerberos.principal.to.local.rules", errNoRule, principal)
}

// apply returns the name, if the rule is for these parts; the first is the realm.
func (r *kerberosRule) apply(realm string, parts []string) (name string, ok bool, err error) {
	switch {
	case r.standard:
		if parts[0] != realm {
			return "", false, nil
		}
		name = parts[1]
	case len(parts)-1 != r.parts:
		return "", false, nil
	default:
		name, err = r.filled(parts)
		if err != nil {
			return "", false, err
		}
		if r.match != nil && !r.match.MatchString(name) {
			return "", false, nil
		}
		if r.from != nil {
			name = r.to.replace(r.from, name, r.all)
		}
	}
	if strings.ContainsAny(name, "/@") {
		return "", false, fmt.Errorf("%w: %s makes %q, and a name has no / and no @", errNoRule, r.text, name)
	}
	return folded(name, r.fold), true, nil
}

// filled puts the parts into the format.
func (r *kerberosRule) filled(parts []string) (string, error) {
	var b strings.Builder
	for _, m := range kerberosPart().FindAllStringSubmatch(r.format, -1) {
		b.WriteString(m[1])
		if m[2] == "" {
			continue
		}
		n, err := strconv.Atoi(m[3])
		if err != nil || n >= len(parts) {
			return "", fmt.Errorf("%s: the principal has no part $%s", r.text, m[3])
		}
		b.WriteString(parts[n])
	}
	return b.String(), nil
}
