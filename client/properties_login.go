package client

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"strings"

	"github.com/ottla-kafka/ottla/client/internal/logins"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/wire/jaas"
	"github.com/ottla-kafka/ottla/wire/text"
)

// Login modules: Kafka's three, and Java's own for Kerberos.
const (
	plainModule    = "org.apache.kafka.common.security.plain.PlainLoginModule"
	scramModule    = "org.apache.kafka.common.security.scram.ScramLoginModule"
	bearerModule   = bearerPackage + "OAuthBearerLoginModule"
	kerberosModule = "com.sun.security.auth.module.Krb5LoginModule"

	bearerPackage = "org.apache.kafka.common.security.oauthbearer."
)

// moduleOf returns the login module of a mechanism.
func moduleOf(mechanism string) string {
	for _, m := range mechanisms {
		if m.name == mechanism {
			return m.module
		}
	}
	return ""
}

// javaLogin collects the properties of a login. They come in any order, so finish makes the mechanism after all are
// read.
type javaLogin struct {
	mechanism string // sasl.mechanism
	service   string // sasl.kerberos.service.name
	module    string // of sasl.jaas.config
	jaasFile  string // java.security.auth.login.config
	krb5Conf  string // java.security.krb5.conf

	// These hold passwords. Package fmt prints neither the result of a function nor the target of a nested pointer.
	options func() map[string]string // of sasl.jaas.config
	loose   func() map[string]string // the same from librdkafka's keys, such as sasl.username
	oauth   *logins.OAuth

	made     bool       // Config.SASL comes from here, not from the option SASL
	refused  bool       // one of the keys was wrong, and an error says so
	conflict FieldError // the keys are valid one by one, but incomplete or contradictory
}

// setLooseOption sets an option of the login module. It copies the map: another Config may share it.
func (j *javaLogin) setLooseOption(name, value string) {
	if value == "" {
		return
	}
	options := map[string]string{}
	if j.loose != nil {
		maps.Copy(options, j.loose())
	}
	options[name] = value
	j.loose = func() map[string]string { return options }
}

// settings returns the settings of OAUTHBEARER for a change. It copies them: another Config may share them.
func (j *javaLogin) settings() *logins.OAuth {
	o := logins.DefaultOAuth()
	if j.oauth != nil {
		o = *j.oauth
	}
	j.oauth = &o
	return &o
}

// applyMechanism sets sasl.mechanism.
func applyMechanism(c *Config, value string) error {
	if value == "" { // left open in a template
		return nil
	}
	name := strings.ToUpper(value)
	if moduleOf(name) == "" && (c.SASL == nil || c.SASL.Name() != name) {
		c.java.refused = true
		return errors.New("is not supported; use PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER or GSSAPI, or client.SASL with a mechanism of your own")
	}
	c.java.mechanism = name
	return nil
}

// applyJAAS sets module and options from sasl.jaas.config.
func applyJAAS(c *Config, value string) error {
	if value == "" { // left open in a template
		return nil
	}
	module, options, err := parseLogin(value)
	if err != nil {
		c.java.refused = true
		return err
	}
	c.java.module, c.java.options = module, func() map[string]string { return options }
	return nil
}

// parseLogin reads an entry of JAAS, and checks that the client can log in with it.
func parseLogin(entry string) (module string, options map[string]string, err error) {
	module, options, err = jaas.Parse(entry)
	if err != nil {
		return "", nil, err
	}
	switch module {
	case plainModule, scramModule:
		if options["username"] == "" || options["password"] == "" {
			return "", nil, fmt.Errorf(`%s needs username="..." and password="..."`,
				module[strings.LastIndexByte(module, '.')+1:])
		}
	case bearerModule, kerberosModule:
	default:
		return "", nil, fmt.Errorf("login module %.100s is not supported; use %s, %s, %s or %s", text.Escape(module),
			plainModule, scramModule, bearerModule, kerberosModule)
	}
	return module, options, nil
}

// entry returns the login module and a copy of its options: from sasl.jaas.config, librdkafka's keys or a JAAS file.
// The module is empty if none of them is set.
func (j *javaLogin) entry(c *Config) (module string, options map[string]string) {
	if file := j.jaasFileFor(c); file != "" {
		module, options, err := readClientEntry(file, j.mechanism)
		if err != nil {
			j.wrong(jaasFileKey, "%v", err)
		}
		return module, options
	}
	if j.options != nil {
		options = maps.Clone(j.options())
	}
	if j.loose == nil {
		return j.module, options
	}
	loose := maps.Clone(j.loose())
	for name, value := range loose {
		if j.module != "" && options[name] != value {
			j.wrong("sasl.jaas.config",
				"differs from librdkafka's keys for the same login, such as sasl.username; remove one of them")
			return "", nil
		}
	}
	module = cmp.Or(j.module, moduleOf(j.mechanism))
	switch {
	case j.module != "", module == bearerModule: // librdkafka ignores a user name for tokens, too
		return j.module, options
	case module == kerberosModule, module == "" && loose["username"]+loose["password"] == "":
		loose["useKeyTab"], loose["useTicketCache"] = "true", "true" // the cache counts only without a keytab
		return kerberosModule, loose
	case loose["username"] == "" || loose["password"] == "":
		j.wrong("sasl.username", "and sasl.password are both required")
	case module == "":
		j.wrong("sasl.mechanism", "is required with sasl.username; set it to PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512")
	}
	return module, loose
}

// finish makes the mechanism when a map of properties has been read.
func (j *javaLogin) finish(c *Config) {
	j.conflict = (FieldError{})
	if j.refused {
		return
	}
	module, options := j.entry(c)
	if j.conflict.Key != "" || j.mechanism+module == "" {
		return // the address of a token alone does not ask for a login
	}
	name := j.mechanism
	for _, m := range mechanisms {
		if name == "" && m.module == module && m.module != scramModule {
			name = m.name
		}
	}
	setByOption := c.SASL != nil && !j.made && c.SASL.Name() == name
	if setByOption && !j.hasCredentials(module, options) {
		return // the option SASL has the credentials
	}
	j.made = true
	c.SASL = j.mechanismFor(name, module, options)
}

// mechanismFor makes the mechanism of a name from the options of a login module. It returns nil after a conflict.
func (j *javaLogin) mechanismFor(name, module string, options map[string]string) sasl.Mechanism {
	credentials := sasl.User(options["username"], options["password"])
	switch {
	case name == "":
		return j.wrong("sasl.mechanism", "is required with ScramLoginModule; set it to SCRAM-SHA-256 or SCRAM-SHA-512")
	case module == "" && (name == "PLAIN" || moduleOf(name) == scramModule):
		return j.wrong("sasl.jaas.config", `is required with sasl.mechanism=%s; `+
			`set it to %s required username="..." password="...";`, name, moduleOf(name))
	case module != "" && module != moduleOf(name):
		return j.wrong("sasl.jaas.config", "has the wrong login module for sasl.mechanism=%s; use %s",
			name, moduleOf(name))
	case name == "PLAIN":
		return sasl.Plain(credentials)
	case name == "OAUTHBEARER":
		return j.bearer(options)
	case name == "GSSAPI":
		return j.kerberos(options)
	}

	if strings.EqualFold(options["tokenauth"], "true") {
		credentials = sasl.DelegationToken(options["username"], options["password"])
	}
	if name == "SCRAM-SHA-256" {
		return sasl.SCRAM256(credentials)
	}
	return sasl.SCRAM512(credentials)
}

// wrong records a conflict, and returns no mechanism.
func (j *javaLogin) wrong(key, format string, args ...any) sasl.Mechanism {
	j.conflict = FieldError{Key: key, Reason: fmt.Sprintf(format, args...)}
	return nil
}

// hasCredentials reports whether the properties say who logs in, not only how.
func (j *javaLogin) hasCredentials(module string, options map[string]string) bool {
	if module == bearerModule || module == "" {
		return (j.oauth != nil && j.oauth.URL != "") || len(options) > 0
	}
	return true
}

// missingImport returns the reason for a mechanism whose package the program has not imported.
func missingImport(pkg string) string {
	return fmt.Sprintf("needs a package that this program does not have: import _ \"github.com/ottla-kafka/ottla/client/sasl/%s\"", pkg)
}

// kerberos makes the mechanism GSSAPI from the options of Krb5LoginModule.
func (j *javaLogin) kerberos(options map[string]string) sasl.Mechanism {
	if logins.GSSAPI == nil {
		return j.wrong("sasl.mechanism", "GSSAPI %s", missingImport("gssapi"))
	}
	on := func(name string) bool { return strings.EqualFold(options[name], "true") }
	k := logins.Kerberos{Service: cmp.Or(j.service, options["serviceName"]), Principal: options["principal"],
		UseCache: on("useTicketCache"), Cache: options["ticketCache"],
		Krb5Conf: cmp.Or(j.krb5Conf, systemProperty(krb5ConfKey))}
	if on("useKeyTab") {
		k.KeyTab = options["keyTab"]
	}
	switch {
	case k.Service == "":
		return j.wrong("sasl.kerberos.service.name", "is required with sasl.mechanism=GSSAPI; it is the first part of the broker's principal, mostly kafka")
	case k.KeyTab == "" && !k.UseCache:
		return j.wrong("sasl.jaas.config",
			"must be %s required useKeyTab=true keyTab=\"FILE\" principal=\"NAME@REALM\"; or have useTicketCache=true",
			kerberosModule)
	}
	m, err := logins.GSSAPI(k)
	if err != nil {
		return j.wrong("sasl.jaas.config", "%v", err)
	}
	return m
}
