package security

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/wire/jaas"
)

// JAASFileKey names a JAAS file. For Apache Kafka it is a system property of the JVM; here it is a server property.
const JAASFileKey = "java.security.auth.login.config"

// ErrNoServerSection is the error for a JAAS file that is only for clients or for ZooKeeper.
var ErrNoServerSection = errors.New("the file has no section KafkaServer with a login module")

// loginModules are the login modules by mechanism, as the mechanism stands in the name of a config.
var loginModules = map[string]string{
	"plain":         kafkaSecurity + "plain.PlainLoginModule",
	"scram-sha-256": kafkaSecurity + "scram.ScramLoginModule",
	"scram-sha-512": kafkaSecurity + "scram.ScramLoginModule",
	"oauthbearer":   kafkaSecurity + "oauthbearer.OAuthBearerLoginModule",
	"gssapi":        "com.sun.security.auth.module.Krb5LoginModule",
}

// AddJAASFile sets the sasl.jaas.config of each mechanism from a JAAS file, except where properties has one. The
// section KafkaServer is for all listeners, and NAME.KafkaServer replaces it for one. After an error properties is
// unchanged.
func AddJAASFile(properties map[string]string, file string) error {
	sections, err := jaas.ReadFile(file)
	if err != nil {
		return err
	}
	configs := make(map[string]string)
	for _, section := range slices.Sorted(maps.Keys(sections)) {
		prefix := ""
		if listener, own := strings.CutSuffix(section, ".KafkaServer"); own {
			prefix = "listener.name." + strings.ToLower(listener) + "."
			for mechanism, module := range loginModules { // so the users of KafkaServer cannot log in here
				configs[prefix+mechanism+".sasl.jaas.config"] = module + " required;"
			}
		} else if section != "KafkaServer" {
			continue
		}
		for _, entry := range sections[section] {
			module, _, _ := jaas.Parse(entry) // ReadFile has parsed it
			if !slices.Contains(slices.Collect(maps.Values(loginModules)), module) {
				return fmt.Errorf("%s: the section %q has the login module %.100q, "+
					"and this broker runs no Java classes", file, section, module)
			}
			for mechanism := range loginModules {
				if loginModules[mechanism] == module {
					configs[prefix+mechanism+".sasl.jaas.config"] = entry
				}
			}
		}
	}
	if len(configs) == 0 {
		return fmt.Errorf("%s: %w", file, ErrNoServerSection)
	}
	for key, entry := range configs {
		if _, set := properties[key]; !set {
			properties[key] = entry
		}
	}
	return nil
}
