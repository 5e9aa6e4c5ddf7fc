package client

import (
	"cmp"
	"fmt"
	"os"

	"github.com/ottla-kafka/ottla/client/internal/property"
	"github.com/ottla-kafka/ottla/wire/jaas"
)

// System properties of the JVM. Here they are keys, too.
const (
	jaasFileKey = "java.security.auth.login.config"
	krb5ConfKey = "java.security.krb5.conf"
)

func jvmKeys() property.Table[Config] {
	return property.Table[Config]{
		{Key: jaasFileKey, Field: func(c *Config) any { return &c.java.jaasFile }},
		{Key: krb5ConfKey, Field: func(c *Config) any { return &c.java.krb5Conf }},
	}
}

// systemProperty returns what the variables of Kafka's scripts and of the JVM set with -Dname=value.
func systemProperty(name string) string {
	return cmp.Or(jaas.SystemProperty(os.Getenv("KAFKA_OPTS"), name),
		jaas.SystemProperty(os.Getenv("JAVA_TOOL_OPTIONS"), name))
}

// jaasFileFor returns the JAAS file that has the login; it is empty if none is needed. The environment counts only if
// the properties ask for a login and nothing else gives credentials, so a stray variable cannot change a working
// client.
func (j *javaLogin) jaasFileFor(c *Config) string {
	hasOwnMechanism := c.SASL != nil && !j.made
	asksForLogin := c.Security.UsesSASL() && j.mechanism+j.service != ""
	switch {
	case j.module != "" || j.loose != nil:
		return ""
	case j.jaasFile != "":
		return j.jaasFile
	case !asksForLogin || hasOwnMechanism || j.hasCredentials("", nil):
		return ""
	}
	return systemProperty(jaasFileKey)
}

// readClientEntry returns the entry of the section KafkaClient that fits the mechanism, or else its first entry.
func readClientEntry(file, mechanism string) (module string, options map[string]string, err error) {
	sections, err := jaas.ReadFile(file)
	if err != nil {
		return "", nil, err
	}
	entries := sections["KafkaClient"]
	if len(entries) == 0 {
		return "", nil, fmt.Errorf("%s has no section KafkaClient with a login module", file)
	}
	chosen := entries[0]
	for _, entry := range entries {
		if module, _, _ := jaas.Parse(entry); module == moduleOf(mechanism) {
			chosen = entry
		}
	}
	module, options, err = parseLogin(chosen)
	if err != nil {
		return "", nil, fmt.Errorf("%s: %w", file, err)
	}
	return module, options, nil
}
