package security

import (
	"fmt"
	"net"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
)

// bearer reads the sasl.oauthbearer.* configs of a listener. Without a JWKS endpoint it accepts only unsigned tokens,
// which are for tests. The options for those are in sasl.jaas.config, under Apache Kafka's names.
func (all *Authenticators) bearer(c config.Scope, options map[string]string, now time.Time) (func() Login, error) {
	rules := &TokenRules{SubjectClaim: c.String("sasl.oauthbearer.sub.claim.name"), ScopeClaim: c.String("sasl.oauthbearer.scope.claim.name"),
		Issuer: c.String("sasl.oauthbearer.expected.issuer"), Audiences: c.List("sasl.oauthbearer.expected.audience")}
	begin := func() Login { return &bearerLogin{check: rules.Check} }
	key, wanted := c.Key("sasl.oauthbearer.jwks.endpoint.url")
	if !wanted {
		if strings.HasSuffix(c.String("sasl.server.callback.handler.class"), ".OAuthBearerValidatorCallbackHandler") {
			return nil, fmt.Errorf("%s is not set: there are no keys to check tokens with", key)
		}
		return begin, unsecured(rules, options)
	}
	rules.Skew = time.Duration(c.Int("sasl.oauthbearer.clock.skew.seconds")) * time.Second
	for _, claim := range []struct{ name, want string }{{"audience", strings.Join(rules.Audiences, "")}, {"issuer", rules.Issuer}} {
		if claim.want == "" && !c.Bool("sasl.oauthbearer.allow.unverified."+claim.name) {
			return nil, fmt.Errorf("%s is not set, so anybody's tokens of this provider would count: set it, or sasl.oauthbearer.allow.unverified.%s=true",
				c.Narrowest("sasl.oauthbearer.expected."+claim.name), claim.name)
		}
	}
	keys := &keyring{address: c.String("sasl.oauthbearer.jwks.endpoint.url"),
		refresh: c.Millis("sasl.oauthbearer.jwks.endpoint.refresh.ms"),
		log:     all.log, life: all.life, running: &all.running}
	u, err := url.Parse(keys.address)
	unencrypted := err == nil && u.Scheme == "http"
	if unencrypted && u.Hostname() != "localhost" && !net.ParseIP(u.Hostname()).IsLoopback() {
		all.log.Warn("the keys of the identity provider come without encryption: "+
			"an attacker who changes them on their way can log in as any user", key, u.Redacted())
	}
	if err := keys.load(now); err != nil {
		return nil, fmt.Errorf("%s: %w", key, err)
	}
	rules.Keys = keys.find
	return begin, nil
}

// unsecured reads the options for tokens without signature.
func unsecured(rules *TokenRules, options map[string]string) error {
	for option, value := range options {
		switch option {
		case "unsecuredValidatorPrincipalClaimName":
			rules.SubjectClaim = value
		case "unsecuredValidatorScopeClaimName":
			rules.ScopeClaim = value
		case "unsecuredValidatorRequiredScope":
			rules.Scope = strings.Fields(value)
		case "unsecuredValidatorAllowableClockSkewMs":
			ms, err := strconv.ParseUint(value, 10, 31)
			if err != nil {
				return fmt.Errorf("the option %s is %q: want milliseconds", option, value)
			}
			rules.Skew = time.Duration(ms) * time.Millisecond
		}
	}
	return nil
}
