package serde

import (
	"context"
	"errors"
	"maps"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/internal/property"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/client/sasl/oidc"
	"github.com/ottla-kafka/ottla/client/serde/internal/hooks"
)

const (
	javaPrefix   = "schema.registry."
	headerPrefix = "request.header."
)

// Properties takes the keys of Confluent's Java serializers, such as "schema.registry.url" and "basic.auth.user.info".
// client.ReadProperties reads them from a file. Keys of the Kafka client and of other programs are ignored here, so one
// map serves them all. Keys such as "auto.register.schemas" become the defaults of every Serde with this Registry.
//
// As in Java, each key may also have the prefix "schema.registry.". The keys for TLS need it, as in
// "schema.registry.ssl.truststore.location". A key "request.header.NAME" adds that header to each request. KEYS.md,
// beside the code, lists all other keys.
func Properties(properties map[string]string) RegistryOption {
	return func(c *config) {
		j := &java{config: c}
		keys := j.keys()
		own, ssl := map[string]string{}, map[string]string{}
		var unknown []string
		for _, key := range slices.Sorted(maps.Keys(properties)) {
			short, prefixed := strings.CutPrefix(key, javaPrefix)
			_, whole := keys.Lookup(key)
			_, stripped := keys.Lookup(short)
			_, both := properties[javaPrefix+key]
			switch {
			case whole && both: // the one with the prefix wins
			case whole:
				own[key] = properties[key]
			case stripped:
				own[short] = properties[key]
			case strings.HasPrefix(short, headerPrefix):
				if !both {
					j.addHeader(key, strings.TrimPrefix(short, headerPrefix), properties[key])
				}
			case prefixed && strings.HasPrefix(short, "ssl."):
				ssl[short] = properties[key]
			case property.ForRegistry(key) || (!property.Known(key) && !property.Ignorable(key, properties)):
				unknown = append(unknown, key)
			}
		}
		for _, p := range append(property.UnknownKeys(unknown, properties), keys.Apply(nil, own)...) {
			c.problems = append(c.problems, (*client.FieldError)(&p))
		}
		j.applyBasic()
		j.applyBearer()
		j.applyProxy()
		j.applyTLS(ssl)
	}
}

// java collects the keys that mean something only together.
type java struct {
	*config
	basicSource, userInfo string
	bearerSource, token   string
	provider              oidc.Config
	cluster, pool         string
	proxyHost             string
	proxyPort             int
}

func (j *java) wrong(key, reason string) {
	j.problems = append(j.problems, &client.FieldError{Key: key, Reason: reason})
}

func (j *java) addHeader(key, name, value string) {
	const symbols = "!#$%&'*+-.^_`|~"
	illegal := func(c rune) bool {
		plain := c < utf8.RuneSelf && (unicode.IsLetter(c) || unicode.IsDigit(c))
		return !plain && !strings.ContainsRune(symbols, c)
	}
	if name == "" || strings.ContainsFunc(name, illegal) || strings.ContainsAny(value, "\r\n\x00") {
		j.wrong(key, "is no HTTP header: check its name, and that its value is one line")
		return
	}
	if j.headers == nil {
		j.headers = map[string]string{}
	}
	j.headers[name] = value
}

func (j *java) applyBasic() {
	switch strings.ToUpper(j.basicSource) {
	case "URL":
	case "":
		if j.userInfo == "" {
			return
		}
		fallthrough
	case "USER_INFO":
		user, password, ok := strings.Cut(j.userInfo, ":")
		if !ok {
			j.wrong("basic.auth.user.info", "must be USER:PASSWORD")
		}
		BasicAuth(user, password)(j.config)
	default:
		j.wrong("basic.auth.credentials.source", "must be URL or USER_INFO; for SASL_INHERIT, repeat the credentials in basic.auth.user.info")
	}
}

func (j *java) applyBearer() {
	var source func(context.Context) (sasl.Token, error)
	switch kind := strings.ToUpper(j.bearerSource); {
	case kind == "OAUTHBEARER", kind == "" && j.token == "" && j.provider.Endpoint != "":
		if j.provider.Endpoint == "" || j.provider.ClientID == "" || j.provider.ClientSecret == "" {
			j.wrong("bearer.auth.credentials.source", "OAUTHBEARER needs bearer.auth.issuer.endpoint.url, bearer.auth.client.id and bearer.auth.client.secret")
		}
		source = oidc.ClientCredentials(j.provider)
	case kind != "" && kind != "STATIC_TOKEN":
		j.wrong("bearer.auth.credentials.source", "must be STATIC_TOKEN or OAUTHBEARER; pass other sources to serde.Bearer")
		return
	case j.token != "":
		source = sasl.FixedToken(j.token)
	case kind != "":
		j.wrong("bearer.auth.token", "is required with STATIC_TOKEN")
		return
	default:
		return
	}
	if j.userInfo != "" {
		j.wrong("basic.auth.user.info", "cannot be used together with bearer.auth.*: remove one of them")
	}
	extensions := map[string]string{"logicalCluster": j.cluster, "identityPoolId": j.pool}
	Bearer(func(ctx context.Context) (sasl.Token, error) {
		t, err := source(ctx)
		t.Extensions = extensions
		return t, err
	})(j.config)
}

func (j *java) applyProxy() {
	switch {
	case j.proxyHost == "":
	case j.proxyPort < 1 || j.proxyPort > 65535:
		j.wrong("proxy.port", "must be from 1 to 65535 when proxy.host is set")
	default:
		j.proxy = &url.URL{Scheme: "http", Host: net.JoinHostPort(j.proxyHost, strconv.Itoa(j.proxyPort))}
	}
}

// applyTLS lets package client read the ssl.* keys, and reports its errors with the prefix.
func (j *java) applyTLS(ssl map[string]string) {
	if len(ssl) == 0 {
		return
	}
	c := client.DefaultConfig()
	c.Seeds, c.Security = []string{"unused:9092"}, client.SecuritySSL
	client.Properties(ssl)(&c)
	err := c.Validate()
	if err == nil {
		j.tls, err = c.SSL.Build()
	}
	all := []error{err}
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		all = joined.Unwrap()
	}
	for _, err := range all {
		if field, ok := errors.AsType[*client.FieldError](err); ok {
			field.Key = javaPrefix + field.Key
		}
		if err != nil {
			j.problems = append(j.problems, err)
		}
	}
}

func strategyKey(key string, field *SubjectStrategy) propertyKey {
	return propertyKey{Key: key, Default: "TopicNameStrategy", Option: "Subject",
		Doc: "TopicNameStrategy, RecordNameStrategy or TopicRecordNameStrategy, with or without its Java package",
		Apply: func(_ *struct{}, value string) error {
			strategy := map[string]SubjectStrategy{"TopicNameStrategy": TopicNameStrategy, "RecordNameStrategy": RecordNameStrategy,
				"TopicRecordNameStrategy": TopicRecordNameStrategy}[strings.TrimPrefix(value, "io.confluent.kafka.serializers.subject.")]
			if strategy == nil {
				return errors.New("must be TopicNameStrategy, RecordNameStrategy or TopicRecordNameStrategy; " +
					"pass a function of your own to serde.Subject")
			}
			*field = strategy
			return nil
		}}
}

func init() { hooks.Keys = (&java{config: &config{}}).keys }

// propertyKey has no struct to fill, because each entry points to its own field.
type propertyKey = property.Property[struct{}]

// keys returns the table of all keys. Its entries set the fields of j.
func (j *java) keys() property.Table[struct{}] {
	return slices.Concat(j.connectionKeys(), j.serializerKeys())
}

func fieldKey(key, def, option, doc string, field any) propertyKey {
	return propertyKey{Key: key, Default: def, Option: option, Doc: doc,
		Field: func(*struct{}) any { return field }}
}

func differing(p propertyKey, how string) propertyKey {
	p.Differs = how
	return p
}

func (j *java) connectionKeys() property.Table[struct{}] {
	const paused = "a consumer pauses and tries again, so a decoder should not block for long"
	return property.Table[struct{}]{
		fieldKey("schema.registry.url", "(required)", "URL", "addresses of the registry, with commas", &j.urls),
		fieldKey("schema.registry.url.randomize", "false", "Properties", "begin at a random address", &j.randomURL),
		fieldKey("basic.auth.credentials.source", "URL", "BasicAuth",
			"URL or USER_INFO; without it, basic.auth.user.info is used if it is set", &j.basicSource),
		fieldKey("basic.auth.user.info", "", "BasicAuth", "USER:PASSWORD", &j.userInfo),
		fieldKey("bearer.auth.credentials.source", "", "Bearer", "STATIC_TOKEN or OAUTHBEARER", &j.bearerSource),
		fieldKey("bearer.auth.token", "", "Bearer", "the token for STATIC_TOKEN", &j.token),
		fieldKey("bearer.auth.issuer.endpoint.url", "", "Bearer", "the identity provider's token endpoint", &j.provider.Endpoint),
		fieldKey("bearer.auth.client.id", "", "Bearer", "the program's name at the identity provider", &j.provider.ClientID),
		fieldKey("bearer.auth.client.secret", "", "Bearer", "its password there", &j.provider.ClientSecret),
		fieldKey("bearer.auth.scope", "", "Bearer", "what the token is for", &j.provider.Scope),
		fieldKey("bearer.auth.logical.cluster", "", "Bearer", "the registry's id in Confluent Cloud", &j.cluster),
		fieldKey("bearer.auth.identity.pool.id", "", "Bearer", "the identity pool in Confluent Cloud", &j.pool),
		fieldKey("proxy.host", "", "Transport", "an HTTP proxy; without it, HTTPS_PROXY and HTTP_PROXY apply", &j.proxyHost),
		fieldKey("proxy.port", "", "Transport", "its port", &j.proxyPort),
		differing(fieldKey("http.read.timeout.ms", "60000", "Timeout", "limit of one attempt", &j.timeout), "10000: "+paused),
		differing(fieldKey("http.connect.timeout.ms", "60000", "Properties", "limit of connecting", &j.connectTimeout), "10000: "+paused),
		fieldKey("max.retries", "3", "Retries", "how often a request is repeated", &j.retries),
		differing(fieldKey("retries.wait.ms", "1000", "Properties", "first wait before a retry; it doubles", &j.backoff), "100: "+paused),
		fieldKey("retries.max.wait.ms", "20000", "Properties", "the most that this wait grows to", &j.backoffMax),
	}
}

func (j *java) serializerKeys() property.Table[struct{}] {
	t := property.Table[struct{}]{
		fieldKey("auto.register.schemas", "true", "AutoRegister", "register the schema; false looks it up", &j.defaults.register),
		fieldKey("use.latest.version", "false", "UseLatest", "write with the latest version of the subject", &j.defaults.options.UseLatest),
		fieldKey("normalize.schemas", "false", "Normalize", "the registry ignores layout and order", &j.defaults.normalize),
		differing(fieldKey("json.fail.invalid.schema", "false", "Validate", "check JSON against its schema", &j.defaults.options.Validate),
			"true: nothing else keeps a Go struct and its schema in step"),
		strategyKey("key.subject.name.strategy", &j.defaults.keySubject),
		strategyKey("value.subject.name.strategy", &j.defaults.valueSubject),
		fieldKey("max.schemas.per.subject", "1000", "Properties", "how many schemas a Serde keeps for reading", &j.cacheSize),
	}
	ignore := func(key, reason string) {
		t = append(t, propertyKey{Key: key, Option: "Properties", Doc: "accepted without effect: " + reason,
			Apply: func(*struct{}, string) error { return nil }})
	}
	for _, key := range []string{"specific.avro.reader", "specific.protobuf.key.type", "specific.protobuf.value.type", "json.key.type", "json.value.type"} {
		ignore(key, "the Serde's Go type decides")
	}
	ignore("id.compatibility.strict", "it is about use.schema.id")
	ignore("bearer.auth.cache.expiry.buffer.seconds", "a token is renewed before it expires")
	ignore("bearer.auth.scope.claim.name", "only the registry reads the claims")
	ignore("bearer.auth.sub.claim.name", "only the registry reads the claims")
	refuse := func(key, def, reason string) {
		t = append(t, propertyKey{Key: key, Default: def, Refuse: reason})
	}
	for _, part := range []string{"key", "value"} {
		refuse(part+".schema.id.serializer", "io.confluent.kafka.serializers.schema.id.PrefixSchemaIdSerializer",
			"use Serde.HeaderSender to write the id into a header")
		refuse(part+".schema.id.deserializer", "io.confluent.kafka.serializers.schema.id.DualSchemaIdDeserializer",
			"Decode always reads the id from the header, or else from the data")
	}
	const choose = "is not supported: pass the schema to New, or use use.latest.version"
	refuse("use.schema.id", "-1", choose)
	refuse("use.latest.with.metadata", "(null)", choose)
	refuse("latest.compatibility.strict", "true", "cannot be turned off; an Avro Serde without a schema of its own makes no such check")
	refuse("latest.cache.ttl.sec", "-1", "an encoder keeps its version; make a new Serde to get a later one")
	refuse("context.name.strategy", "io.confluent.kafka.serializers.context.NullContextNameStrategy",
		`pass a function to serde.Subject that returns ":.CONTEXT:SUBJECT"`)
	refuse("rule.executors", "(null)", "this client executes no data contract rules")
	return t
}
