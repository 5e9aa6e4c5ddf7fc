package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/client/internal/logins"
	"github.com/ottla-kafka/ottla/client/internal/property"
	"github.com/ottla-kafka/ottla/client/sasl"
)

// bearer makes the mechanism OAUTHBEARER. The token comes from a file or an identity provider, or is made up for tests.
func (j *javaLogin) bearer(options map[string]string) sasl.Mechanism {
	o := *j.settings()
	claims, life, err := takeOptions(&o, options)
	if err != nil {
		return j.wrong("sasl.jaas.config", "%v", err)
	}
	file, isFile, err := tokenFile(o.URL)
	var source func(context.Context) (sasl.Token, error)
	switch {
	case o.URL == "" && claims != nil:
		source = sasl.UnsecuredToken(claims, life)
	case o.URL == "":
		return j.wrong("sasl.oauthbearer.token.endpoint.url", "is required with sasl.mechanism=OAUTHBEARER; "+
			"set it to the identity provider's address, or to a file with the token, as in file:///run/secrets/token")
	case err != nil:
		return j.wrong("sasl.oauthbearer.token.endpoint.url", "%v", err)
	case isFile:
		source = sasl.TokenFile(file)
	case logins.Tokens == nil:
		return j.wrong("sasl.oauthbearer.token.endpoint.url", "%s", missingImport("oidc"))
	default:
		source, err = logins.Tokens(o)
		if err != nil {
			return j.wrong("sasl.oauthbearer.token.endpoint.url", "%v", err)
		}
	}

	extended := func(ctx context.Context) (sasl.Token, error) {
		t, err := source(ctx)
		t.Extensions = o.Extensions
		return t, err
	}
	return sasl.Bearer(extended, o.Refresh)
}

// tokenFile returns the file of a URL with the scheme file.
func tokenFile(address string) (name string, isFile bool, err error) {
	u, err := url.Parse(address)
	switch {
	case err != nil:
		return "", false, errors.New("must be a URL, as in https://login.example.com/token")
	case u.Scheme != "file":
		return "", false, nil
	case u.Path == "" || (u.Host != "" && u.Host != "localhost"):
		return "", true, errors.New("must be a file of this machine, as in file:///run/secrets/token")
	}
	return pathOf(u), true, nil
}

// takeOptions reads the options of OAuthBearerLoginModule. Newer versions of Kafka have keys for some of them, and the
// keys win. claims is for unsigned tokens; it is nil if no option asks for those.
func takeOptions(o *logins.OAuth, options map[string]string) (claims map[string]any, life time.Duration, err error) {
	life = time.Hour
	principal := "sub"
	scope := "scope"
	extensions, transport := map[string]string{}, map[string]string{}
	claim := func(name string, value any) {
		if claims == nil {
			claims = map[string]any{}
		}
		claims[name] = value
	}
	for _, option := range slices.Sorted(maps.Keys(options)) {
		value := options[option]
		kind, name, _ := strings.Cut(option, "_")
		switch {
		case option == "clientId":
			o.ClientID = cmp.Or(o.ClientID, value)
		case option == "clientSecret":
			o.Secret = cmp.Or(o.Secret, sasl.Secret(value))
		case option == "scope":
			o.Scope = cmp.Or(o.Scope, value)
		case kind == "extension" || kind == "unsecuredLoginExtension":
			extensions[name] = value
		case kind == "unsecuredLoginStringClaim":
			claim(name, value)
		case kind == "unsecuredLoginNumberClaim":
			n, err := strconv.ParseFloat(value, 64)
			if err != nil {
				return nil, 0, fmt.Errorf("%s must be a number", option)
			}
			claim(name, n)
		case kind == "unsecuredLoginListClaim" && value != "":
			claim(name, strings.Split(value[1:], value[:1])) // the first character separates the rest
		case option == "unsecuredLoginPrincipalClaimName":
			principal = value
		case option == "unsecuredLoginScopeClaimName":
			scope = value
		case option == "unsecuredLoginLifetimeSeconds":
			n, err := strconv.Atoi(value)
			if err != nil || n < 1 {
				return nil, 0, fmt.Errorf("%s must be a positive number", option)
			}
			life = time.Duration(n) * time.Second
		case strings.HasPrefix(option, "ssl."):
			transport[option] = value
		default:
			return nil, 0, fmt.Errorf("OAuthBearerLoginModule with %.50s is not supported; see client.SASL(sasl.Bearer(source)) for tokens of your own", option)
		}
	}
	if len(extensions) > 0 {
		o.Extensions = extensions
	}
	if claims != nil && (claims[principal] == nil || scope == "") {
		return nil, 0, fmt.Errorf("needs unsecuredLoginStringClaim_%s, the name of the user", principal)
	}
	if len(transport) > 0 {
		o.TLS, err = transportTLS(transport)
		if err != nil {
			return nil, 0, err
		}
	}
	return claims, life, nil
}

// transportTLS makes the TLS configuration for the identity provider from the ssl.* options of the login module.
func transportTLS(properties map[string]string) (*tls.Config, error) {
	var c Config
	for _, p := range tlsKeys().Apply(&c, properties) {
		return nil, fmt.Errorf("%s: %s", p.Key, p.Reason)
	}
	return c.SSL.Build()
}

// oauthKeys are the keys of OAUTHBEARER.
func oauthKeys() property.Table[Config] {
	key := func(name, def, doc string, set func(o *logins.OAuth, value string) error) property.Property[Config] {
		return property.Property[Config]{Key: "sasl." + name, Default: def, Doc: doc, Option: "SASL", Apply: func(c *Config, value string) error {
			err := set(c.java.settings(), value)
			c.java.refused = c.java.refused || err != nil
			return err
		}}
	}
	field := func(name, def, doc string, field func(o *logins.OAuth) any) property.Property[Config] {
		return key(name, def, doc, func(o *logins.OAuth, value string) error { return property.Set(field(o), value) })
	}
	seconds := func(name, def, doc string, most int, field func(o *logins.OAuth) *time.Duration) property.Property[Config] {
		return key(name, def, doc, func(o *logins.OAuth, value string) error {
			n, err := strconv.Atoi(value)
			if err != nil || n < 0 || n > most {
				return fmt.Errorf("must be a number of seconds from 0 to %d", most)
			}
			*field(o) = time.Duration(n) * time.Second
			return nil
		})
	}
	part := func(name, def, doc string, least, most float64, field func(o *logins.OAuth) *float64) property.Property[Config] {
		return key(name, def, doc, func(o *logins.OAuth, value string) error {
			n, err := strconv.ParseFloat(value, 64)
			if err != nil || !(n >= least && n <= most) {
				return fmt.Errorf("must be a number from %g to %g", least, most)
			}
			*field(o) = n
			return nil
		})
	}
	type oauth = logins.OAuth
	const assertion = "oauthbearer.assertion."
	return property.Table[Config]{
		field("oauthbearer.token.endpoint.url", "(null)",
			"address of the identity provider's token endpoint, or file:///PATH of a token",
			func(o *oauth) any { return &o.URL }),
		field("oauthbearer.client.credentials.client.id", "(null)", "the program's name at the identity provider", func(o *oauth) any { return &o.ClientID }),
		field("oauthbearer.client.credentials.client.secret", "(null)", "its password there", func(o *oauth) any { return &o.Secret }),
		field("oauthbearer.scope", "(null)", "what the token is for", func(o *oauth) any { return &o.Scope }),
		field("oauthbearer.header.urlencode", "false", "encode id and secret for the header", func(o *oauth) any { return &o.EncodeHeader }),
		key("oauthbearer.jwt.retriever.class", bearerPackage+"DefaultJwtRetriever",
			"Kafka's own classes: DefaultJwtRetriever, FileJwtRetriever, ClientCredentialsJwtRetriever or JwtBearerJwtRetriever",
			applyRetriever),
		field(assertion+"file", "(null)", "file with a finished assertion", func(o *oauth) any { return &o.AssertionFile }),
		field(assertion+"private.key.file", "(null)", "private key in PEM to sign assertions with", func(o *oauth) any { return &o.KeyFile }),
		field(assertion+"private.key.passphrase", "(null)", "password of that key", func(o *oauth) any { return &o.Passphrase }),
		key(assertion+"algorithm", "RS256", "RS256 or ES256", func(o *oauth, value string) error {
			o.Algorithm = strings.ToUpper(value)
			if o.Algorithm != "RS256" && o.Algorithm != "ES256" {
				return errors.New("must be RS256 or ES256")
			}
			return nil
		}),
		field(assertion+"template.file", "(null)", "JSON file with more of the assertion's header and claims", func(o *oauth) any { return &o.Template }),
		field(assertion+"claim.iss", "(null)", "issuer of the assertion, mostly the client id", func(o *oauth) any { return &o.Issuer }),
		field(assertion+"claim.sub", "(null)", "subject of the assertion, mostly the client id", func(o *oauth) any { return &o.Subject }),
		field(assertion+"claim.aud", "(null)", "audience of the assertion, mostly the identity provider's address", func(o *oauth) any { return &o.Audience }),
		field(assertion+"claim.jti.include", "false", "give each assertion an id of its own", func(o *oauth) any { return &o.AssertionID }),
		seconds(assertion+"claim.exp.seconds", "300", "how long an assertion is valid", 86400, func(o *oauth) *time.Duration { return &o.AssertionLife }),
		seconds(assertion+"claim.nbf.seconds", "60", "how long before now that begins", 3600, func(o *oauth) *time.Duration { return &o.AssertionEarly }),
		field("login.connect.timeout.ms", "(null)", "limit of connecting to the identity provider", func(o *oauth) any { return &o.ConnectTimeout }),
		field("login.read.timeout.ms", "(null)", "limit of its response", func(o *oauth) any { return &o.ReadTimeout }),
		field("login.retry.backoff.ms", "100", "first wait before a retry",
			func(o *oauth) any { return &o.RetryBackoff }),
		field("login.retry.backoff.max.ms", "10000", "for how long to retry",
			func(o *oauth) any { return &o.RetryBackoffMax }),
		part("login.refresh.window.factor", "0.8", "part of a token's life after which the next one is fetched",
			0.5, 1, func(o *oauth) *float64 { return &o.Refresh.Window }),
		part("login.refresh.window.jitter", "0.05", "the most that is added to that part at random", 0, 0.25,
			func(o *oauth) *float64 { return &o.Refresh.Jitter }),
		seconds("login.refresh.min.period.seconds", "60", "least time between two tokens", 900, func(o *oauth) *time.Duration { return &o.Refresh.MinPeriod }),
		seconds("login.refresh.buffer.seconds", "300", "least time that a token has left when the next one is fetched",
			3600, func(o *oauth) *time.Duration { return &o.Refresh.Buffer }),
		key("oauthbearer.sub.claim.name", "sub", "accepted without effect: the broker reads the user from the token",
			func(*oauth, string) error { return nil }),
		key("oauthbearer.scope.claim.name", "scope", "accepted without effect: the broker reads the scope from the token",
			func(*oauth, string) error { return nil }),
	}
}

// applyRetriever understands Kafka's classes by their names. No other name means anything.
func applyRetriever(o *logins.OAuth, value string) error {
	o.Exchange = false
	switch value {
	case bearerPackage + "DefaultJwtRetriever", bearerPackage + "FileJwtRetriever", bearerPackage + "ClientCredentialsJwtRetriever":
		return nil
	case bearerPackage + "JwtBearerJwtRetriever":
		o.Exchange = true
		return nil
	}
	return errors.New("names a Java class that this client does not know; give tokens of your own by client.SASL(sasl.Bearer(source))")
}

// pathOf returns the file of a file URL. On Windows file:///C:/keys is C:/keys.
func pathOf(u *url.URL) string {
	if rest := strings.TrimPrefix(u.Path, "/"); filepath.VolumeName(rest) != "" {
		return rest
	}
	return u.Path
}
