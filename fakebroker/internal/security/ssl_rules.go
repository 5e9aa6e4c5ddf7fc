package security

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/lazy"
)

// errNoRule fails a login whose name no mapping rule turns into a principal.
var errNoRule = errors.New("no rule applies")

// CertificateRules turn the subject of a client's certificate into the name of a principal: ssl.principal.mapping.rules. The first
// rule that matches the whole subject decides.
//
//	RULE:^CN=(.*?),OU=ServiceUsers.*$/$1/L    the common name, in small letters (U: capital letters)
//	DEFAULT                                   the subject as it is
type CertificateRules []certificateRule

type certificateRule struct {
	whole *regexp.Regexp // matches a whole subject; nil for DEFAULT
	inner *regexp.Regexp // the expression as it was written, for replacing
	to    replacement
	fold  string // L for lower case, U for upper case, or empty
}

const certificateRuleForm = `(DEFAULT)|RULE:((\\.|[^\\/])*)/((\\.|[^\\/])*)/([LU]?).*?|(.*?)`

var (
	certificateRuleSplitter = lazy.Regexp(`\s*(` + certificateRuleForm + `)\s*(,\s*|$)`)
	certificateRuleParser   = lazy.Regexp(`^(?:` + certificateRuleForm + `)`)
)

// ParseCertificateRules reads ssl.principal.mapping.rules.
func ParseCertificateRules(text string) (CertificateRules, error) {
	var all CertificateRules
	for _, split := range certificateRuleSplitter().FindAllStringSubmatch(strings.TrimSpace(text), -1) {
		rule := split[1]
		m := certificateRuleParser().FindStringSubmatch(rule)
		switch {
		case len(m[0]) != len(rule):
			return nil, fmt.Errorf("rule %q is neither DEFAULT nor RULE:expression/replacement/ with L or U at its end", rule)
		case rule == "":
		case m[1] != "":
			all = append(all, certificateRule{})
		default:
			r, err := newCertificateRule(m[2], m[4], m[6])
			if err != nil {
				return nil, fmt.Errorf("rule %q: %w", rule, err)
			}
			all = append(all, r)
		}
	}
	return all, nil
}

func newCertificateRule(expr, to, fold string) (r certificateRule, err error) {
	r.fold = fold
	r.inner, err = config.CompileJava(expr)
	if err != nil {
		return r, err
	}
	r.whole, err = config.CompileJavaWhole(expr)
	if err != nil {
		return r, err
	}
	r.to, err = parseReplacement(to, r.inner, true)
	return r, err
}

// Name returns the name for a subject as RFC 2253 writes it.
func (rules CertificateRules) Name(subject string) (string, error) {
	for _, r := range rules {
		switch {
		case r.whole == nil:
			return subject, nil
		case r.whole.MatchString(subject):
			return folded(r.to.replace(r.inner, subject, true), r.fold), nil
		}
	}
	return "", fmt.Errorf("%w to the certificate's subject %q: see ssl.principal.mapping.rules", errNoRule, subject)
}

// folded changes the case of a name.
func folded(name, how string) string {
	switch how {
	case "L":
		return strings.ToLower(name)
	case "U":
		return strings.ToUpper(name)
	}
	return name
}
