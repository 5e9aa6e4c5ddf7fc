package security

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
)

const kafkaSecurity = "org.apache.kafka.common.security."

// classes are the configs that name a Java class for authentication. builtIn lists Apache Kafka's classes whose
// behavior this broker has.
var classes = []struct {
	config  string
	builtIn []string
}{
	{"principal.builder.class", []string{"authenticator.DefaultKafkaPrincipalBuilder"}},
	{"ssl.engine.factory.class", []string{"ssl.DefaultSslEngineFactory"}},
	{"sasl.oauthbearer.jwt.validator.class", []string{"oauthbearer.DefaultJwtValidator", "oauthbearer.BrokerJwtValidator"}},
	{"sasl.server.callback.handler.class", []string{
		"authenticator.SaslServerCallbackHandler", "plain.internals.PlainServerCallbackHandler", "scram.internals.ScramServerCallbackHandler",
		"oauthbearer.OAuthBearerValidatorCallbackHandler", "oauthbearer.secured.OAuthBearerValidatorCallbackHandler",
		"oauthbearer.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler",
	}},
}

// checkClasses refuses other classes. Ignoring one would let in clients that it keeps out: without its validator, a listener accepts
// tokens that have no signature.
func checkClasses(c config.Scope) error {
	for _, class := range classes {
		key, set := c.Key(class.config)
		if !set {
			continue
		}
		name := c.String(class.config)
		if short, ok := strings.CutPrefix(name, kafkaSecurity); name != "" && !(ok && slices.Contains(class.builtIn, short)) {
			return fmt.Errorf("%s=%s: this broker runs no Java classes; remove the config, and use sasl.oauthbearer.jwks.endpoint.url for tokens, "+
				"sasl.jaas.config for users, or ssl.principal.mapping.rules for names", key, name)
		}
	}
	return nil
}
