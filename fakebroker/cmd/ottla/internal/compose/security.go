package compose

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/security"
	"github.com/ottla-kafka/ottla/wire/text"
)

// imageVariables are not server properties. The start scripts of the images turn them into logins and TLS settings.
var imageVariables = patterns{
	// Apache and Confluent
	"KAFKA_SSL_KEYSTORE_FILENAME", "KAFKA_SSL_TRUSTSTORE_FILENAME",
	"KAFKA_SSL_KEYSTORE_CREDENTIALS", "KAFKA_SSL_KEY_CREDENTIALS", "KAFKA_SSL_TRUSTSTORE_CREDENTIALS",
	// Bitnami, where NAME_FILE names a file with the value of NAME
	"KAFKA_CLIENT_USERS*", "KAFKA_CLIENT_PASSWORDS*", "KAFKA_INTER_BROKER_USER*", "KAFKA_INTER_BROKER_PASSWORD*",
	"KAFKA_CONTROLLER_USER*", "KAFKA_CONTROLLER_PASSWORD*", "KAFKA_CERTIFICATE_PASSWORD*", "KAFKA_TLS_*",
}

// Where the images expect their files.
var (
	apacheSecrets = []string{"/etc/kafka/secrets"}
	bitnamiConfig = []string{"/opt/bitnami/kafka/config", "/bitnami/kafka/config"}
	bitnamiCerts  = []string{"/opt/bitnami/kafka/config/certs", "/bitnami/kafka/config/certs"}
)

// Secure does what the start scripts of the images do for logins and TLS. Call it when Properties is complete: a
// property that is set stays. secrets is the directory that the compose file mounts; it may be empty.
func (s *Setup) Secure(secrets string) error {
	s.secrets = secrets
	usesTLS, usesSASL := security.ListenersUse(s.Properties)
	var errs []error
	if usesTLS {
		s.relocateStores()
		errs = append(errs, s.apacheTLS(), s.bitnamiTLS())
	}
	if usesSASL {
		errs = append(errs, s.bitnamiLogins())
		if s.JAASFile != "" {
			s.JAASFile = s.relocate(s.JAASFile)
		}
	} else if s.JAASFile != "" {
		s.warn("without effect, because no listener uses SASL: the JAAS file of KAFKA_OPTS")
	}
	if len(s.image) > 0 && errors.Join(errs...) == nil {
		s.warn("without effect, because no listener needs them: %s",
			strings.Join(slices.Sorted(maps.Keys(s.image)), ", "))
	}
	return errors.Join(errs...)
}

// take returns the value of an image's variable, and marks the variable as used.
func (s *Setup) take(name string) string {
	defer delete(s.image, name)
	return s.image[name]
}

// takeOrRead is take for Bitnami's variables, which may be in a file.
func (s *Setup) takeOrRead(name string) (string, error) {
	value, file := s.take(name), s.take(name+"_FILE")
	if file == "" {
		return value, nil
	}
	value, err := text.ReadValue(s.relocate(file))
	if err != nil {
		return "", fmt.Errorf("%s_FILE: %w", name, err)
	}
	return value, nil
}

// setDefault sets a property that is not set yet.
func (s *Setup) setDefault(key, value, variable string) {
	if _, set := s.Properties[key]; !set && value != "" {
		s.Properties[key], s.From[key] = value, variable
	}
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// relocate returns the file in the directory of --secrets that stands for a path in the container, or else the path.
func (s *Setup) relocate(path string) string {
	if local := filepath.Join(s.secrets, filepath.Base(path)); s.secrets != "" && exists(local) {
		return local
	}
	return path
}

func (s *Setup) relocateStores() {
	for key, path := range s.Properties {
		if s.From[key] != "" && strings.HasSuffix(key, "store.location") {
			s.Properties[key] = s.relocate(path)
		}
	}
}

// find returns a file that an image expects in one of dirs. It also looks in --secrets, or else in the working
// directory. The error does not quote the name: people also write the password itself into *_CREDENTIALS.
func (s *Setup) find(name string, dirs []string) (string, error) {
	if path := filepath.Join(s.secrets, filepath.Base(name)); s.secrets != "" && exists(path) {
		return path, nil
	}
	dirs = append([]string{cmp.Or(s.secrets, ".")}, dirs...)
	for _, dir := range dirs {
		if path := filepath.Join(dir, name); exists(path) {
			return path, nil
		}
	}
	return "", fmt.Errorf("is not in %s: name the directory that the compose file mounts with --secrets DIR",
		strings.Join(dirs, " or "))
}

// apacheTLS reads the variables of the images of Apache and Confluent, which name files in /etc/kafka/secrets.
func (s *Setup) apacheTLS() error {
	var errs []error
	for _, v := range []struct{ variable, key string }{
		{"KAFKA_SSL_KEYSTORE_FILENAME", "ssl.keystore.location"},
		{"KAFKA_SSL_TRUSTSTORE_FILENAME", "ssl.truststore.location"},
		{"KAFKA_SSL_KEYSTORE_CREDENTIALS", "ssl.keystore.password"}, {"KAFKA_SSL_KEY_CREDENTIALS", "ssl.key.password"},
		{"KAFKA_SSL_TRUSTSTORE_CREDENTIALS", "ssl.truststore.password"},
	} {
		name := s.take(v.variable)
		if _, set := s.Properties[v.key]; set || name == "" {
			continue
		}
		value, err := s.find(name, apacheSecrets)
		if err == nil && strings.HasSuffix(v.key, ".password") {
			value, err = text.ReadValue(value)
		}
		switch {
		case err == nil:
			s.setDefault(v.key, value, v.variable)
		case strings.Contains(v.key, "truststore") && !s.ChecksClients(): // the image does not open it either
			s.warn("without effect, because the file is missing and clients need no certificate: %s", v.variable)
		default:
			errs = append(errs, fmt.Errorf("the file of %s %w, or set KAFKA_%s", v.variable, err,
				strings.ToUpper(toVariable.Replace(v.key))))
		}
	}
	return errors.Join(errs...)
}

// ChecksClients reports whether any listener asks for the certificates of clients.
func (s *Setup) ChecksClients() bool {
	for key, value := range s.Properties {
		if strings.HasSuffix(key, "ssl.client.auth") && value != "none" {
			return true
		}
	}
	return false
}

// bitnamiTLS reads Bitnami's certificates, which have fixed names. As in the image, clients need a certificate by
// default.
func (s *Setup) bitnamiTLS() error {
	for _, name := range slices.Sorted(maps.Keys(s.image)) { // KAFKA_TLS_CLIENT_AUTH, or KAFKA_TLS_LISTENER_CLIENT_AUTH
		if name == "KAFKA_TLS_CLIENT_AUTH" {
			s.setDefault("ssl.client.auth", s.take(name), name)
		} else if (patterns{"KAFKA_TLS_*_CLIENT_AUTH"}).have(name) {
			listener := strings.TrimSuffix(strings.TrimPrefix(name, "KAFKA_TLS_"), "_CLIENT_AUTH")
			s.setDefault("listener.name."+strings.ToLower(listener)+".ssl.client.auth", s.take(name), name)
		}
	}
	hasKey := func(key string) bool {
		return strings.HasSuffix(key, "keystore.location") || strings.HasSuffix(key, "keystore.key")
	}
	if !s.bitnami {
		return nil
	}
	if slices.ContainsFunc(slices.Collect(maps.Keys(s.Properties)), hasKey) {
		if s.Properties["ssl.client.auth"] == "" && !s.ChecksClients() {
			s.warn("clients need no certificate, although Bitnami's default asks for one: " +
				"set KAFKA_TLS_CLIENT_AUTH to required or none")
		}
		return nil
	}
	s.setDefault("ssl.client.auth", "required", "the default of KAFKA_TLS_CLIENT_AUTH")
	password, err := s.takeOrRead("KAFKA_CERTIFICATE_PASSWORD")
	if err != nil {
		return err
	}
	for _, key := range []string{"ssl.key.password", "ssl.keystore.password", "ssl.truststore.password"} {
		s.setDefault(key, password, "KAFKA_CERTIFICATE_PASSWORD")
	}
	files := [][2]string{{"ssl.keystore.location", "kafka.keystore.jks"},
		{"ssl.truststore.location", "kafka.truststore.jks"}}
	switch strings.ToUpper(s.take("KAFKA_TLS_TYPE")) {
	case "", "JKS":
	case "PEM":
		files = [][2]string{{"ssl.keystore.key", "kafka.keystore.key"},
			{"ssl.keystore.certificate.chain", "kafka.keystore.pem"},
			{"ssl.truststore.location", "kafka.truststore.pem"}}
	default:
		return errors.New("KAFKA_TLS_TYPE must be JKS or PEM")
	}
	if file := s.take("KAFKA_TLS_TRUSTSTORE_FILE"); file != "" {
		s.setDefault("ssl.truststore.location", s.relocate(file), "KAFKA_TLS_TRUSTSTORE_FILE")
	}
	for _, f := range files {
		key, name := f[0], f[1]
		if _, set := s.Properties[key]; set {
			continue
		}
		value, err := s.find(name, bitnamiCerts)
		if err != nil {
			return fmt.Errorf("%s %w", name, err)
		}
		if !strings.HasSuffix(key, ".location") {
			data, err := text.ReadFile(value)
			if err != nil {
				return err
			}
			value = string(data)
		}
		s.setDefault(key, value, name)
	}
	return nil
}

// bitnamiLogins reads Bitnami's users. The image's default users are not created: everybody knows their password.
func (s *Setup) bitnamiLogins() error {
	users, errUsers := s.takeOrRead("KAFKA_CLIENT_USERS")
	passwords, errPasswords := s.takeOrRead("KAFKA_CLIENT_PASSWORDS")
	if err := errors.Join(errUsers, errPasswords); err != nil {
		return err
	}
	split := func(list string) []string {
		return strings.FieldsFunc(list, func(r rune) bool { return r == ',' || r == ';' || r <= ' ' })
	}
	names, secrets := split(users), split(passwords)
	if len(names) != len(secrets) {
		return fmt.Errorf("KAFKA_CLIENT_USERS has %d names and KAFKA_CLIENT_PASSWORDS has %d passwords: "+
			"give one for each", len(names), len(secrets))
	}
	for i, name := range names {
		s.Users[name] = secrets[i]
	}
	if s.bitnami && s.JAASFile == "" {
		s.JAASFile, _ = s.find("kafka_jaas.conf", bitnamiConfig) // the file is optional
	}
	if s.bitnami && len(names) == 0 && s.JAASFile == "" {
		s.warn("Bitnami's default user is not created: " +
			"set KAFKA_CLIENT_USERS and KAFKA_CLIENT_PASSWORDS if clients need one")
	}
	controllers, _, _ := strings.Cut(cmp.Or(s.Properties["controller.listener.names"], "CONTROLLER"), ",")
	brokers := cmp.Or(s.Properties["inter.broker.listener.name"], s.Properties["security.inter.broker.protocol"],
		"INTERNAL")
	return errors.Join(s.bitnamiNodeLogin("KAFKA_INTER_BROKER", brokers),
		s.bitnamiNodeLogin("KAFKA_CONTROLLER", controllers))
}

// bitnamiNodeLogin reads the user as whom nodes log in at one listener. It can log in only there, by PLAIN.
func (s *Setup) bitnamiNodeLogin(prefix, listener string) error {
	user, errUser := s.takeOrRead(prefix + "_USER")
	password, errPassword := s.takeOrRead(prefix + "_PASSWORD")
	if user != "" && password != "" {
		quote := strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace
		s.setDefault("listener.name."+strings.ToLower(listener)+".plain.sasl.jaas.config", fmt.Sprintf(
			`org.apache.kafka.common.security.plain.PlainLoginModule required username="%s" password="%s" `+
				`"user_%[1]s"="%[2]s";`,
			quote(user), quote(password)), prefix+"_USER")
	} else if user+password != "" {
		s.warn("without effect, because one of them is missing: %s_USER, %[1]s_PASSWORD", prefix)
	}
	return errors.Join(errUser, errPassword)
}
