package fakebroker

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/security"
)

// Properties sets all server properties of a server.properties of Apache Kafka. With "listeners" among them the broker listens there,
// each listener with its own security. With "log.dirs" its data is there.
//
//	fakebroker.Properties(map[string]string{
//		"listeners":                      "INSIDE://127.0.0.1:0,OUTSIDE://127.0.0.1:0",
//		"listener.security.protocol.map": "INSIDE:PLAINTEXT,OUTSIDE:SASL_PLAINTEXT",
//		"listener.name.outside.sasl.enabled.mechanisms":       "PLAIN",
//		"listener.name.outside.plain.sasl.jaas.config": `org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="secret";`,
//	})
//
// Values are trimmed. Keys of older releases, plug-ins and clients are ignored with a warning, which goes to
// slog.Default if there is no Logger. The key "java.security.auth.login.config" names a JAAS file.
//
// Config does the same for one property. Package client reads files of this form: client.ReadProperties.
func Properties(all map[string]string) Option {
	return func(s *Settings) { maps.Copy(s.Properties, all) }
}

// listenerKeys are the properties that become Settings.Listeners.
var listenerKeys = []string{"listeners", "advertised.listeners", "listener.security.protocol.map", "controller.listener.names"}

// normalizeProperties trims the properties, drops those of other programs, and reads the JAAS file. It runs before
// anything else reads them.
func (s *Settings) normalizeProperties() error {
	log := cmp.Or(s.Logger, slog.Default()) // otherwise nothing would show that a setting has no effect
	var errs []error
	normalize := func(properties map[string]string) map[string]string {
		properties = maps.Clone(properties)
		file := strings.TrimSpace(properties[security.JAASFileKey])
		delete(properties, security.JAASFileKey)
		errs = append(errs, config.CheckUntrimmedLogDirs(properties))
		clean, warnings := config.Normalize(properties)
		for _, w := range warnings {
			log.Warn("server properties: " + w)
		}
		if file == "" {
			return clean
		}
		if err := security.AddJAASFile(clean, file); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", security.JAASFileKey, err))
		}
		return clean
	}
	s.Properties, s.BrokerProperties = normalize(s.Properties), maps.Clone(s.BrokerProperties)
	for _, id := range slices.Sorted(maps.Keys(s.BrokerProperties)) {
		s.BrokerProperties[id] = normalize(s.BrokerProperties[id])
	}
	return errors.Join(errs...)
}

// adopt moves listeners and log dirs from the properties into the settings. validate rejects reserved properties that
// remain.
func (s *Settings) adopt() error {
	if err := s.normalizeProperties(); err != nil {
		return err
	}
	if roles, ok := s.Properties["process.roles"]; ok {
		all := config.SplitList(roles)
		slices.Sort(all)
		if !slices.Equal(all, []string{"broker", "controller"}) {
			return fmt.Errorf("process.roles=%s: a node alone is broker and controller: set process.roles=broker,controller, or start it with Join", roles)
		}
		delete(s.Properties, "process.roles")
	}
	if voters, ok := s.Properties["controller.quorum.voters"]; ok && !strings.Contains(voters, ",") {
		delete(s.Properties, "controller.quorum.voters") // this node, which always votes
	}
	for _, key := range []string{"log.dir", "log.dirs"} { // the latter wins
		if dirs := config.SplitList(s.Properties[key]); len(dirs) > 0 && s.Dir == "" && len(s.MoreDirs) == 0 {
			if _, both := s.Properties["log.dirs"]; key == "log.dirs" || !both {
				s.Dir, s.MoreDirs = dirs[0], dirs[1:]
			}
			delete(s.Properties, key)
		}
	}
	if _, ok := s.Properties["listeners"]; !ok {
		return nil
	}
	if len(s.Listeners) > 0 {
		return errors.New("the property listeners is set, and there are listeners of Listen or AddListener, too: use one of them")
	}
	return s.adoptListeners()
}

func (s *Settings) adoptListeners() error {
	all := map[string]string{"controller.listener.names": "CONTROLLER"}
	maps.Copy(all, s.Properties)
	layers, err := config.NewLayers(all)
	if err != nil {
		return err
	}
	endpoints, err := security.Endpoints(layers)
	if err != nil {
		return err
	}
	log := cmp.Or(s.Logger, slog.New(slog.DiscardHandler))
	clients := len(endpoints)
	if e, missing := security.ControllerEndpoint(layers); missing == nil && s.member == nil {
		endpoints = append(endpoints, e)
	}
	var errs []error
	for i, e := range endpoints {
		l := Listener{Name: e.Name, Addr: e.Addr, Advertised: e.Advertised, protocol: e.Protocol, byProperties: true}
		host, _, _ := net.SplitHostPort(e.Addr)
		isHostName := host != "" && net.ParseIP(host) == nil
		if s.member != nil && l.Advertised == "" && isHostName {
			l.Advertised = e.Addr // other machines may resolve the name to another address, and certificates have names
		}
		own := layers.Listener(e.Name)
		_, stored := own.Key("ssl.keystore.location")
		_, inline := own.Key("ssl.keystore.key")
		hasKeyStore := stored || inline
		if e.Protocol.TLS() && (s.TLS == nil || hasKeyStore) {
			l.keys, err = security.NewKeys(layers, e.Name, e.Protocol.SASL(), log)
			if err != nil {
				errs = append(errs, fmt.Errorf("listener %s: %w", e.Name, err))
			}
			l.TLS = l.keys.TLS()
		}
		if i < clients {
			s.Listeners = append(s.Listeners, l)
		} else {
			s.controller = &l
		}
	}
	for _, key := range listenerKeys {
		delete(s.Properties, key)
	}
	return errors.Join(errs...)
}

// secure decides from its properties or the settings whether a listener uses TLS and SASL. A listener with its own
// sasl.enabled.mechanisms requires SASL.
func (l *bound) secure(s *Settings) {
	l.tls = l.spec.TLS
	_, mechanisms := s.Properties["listener.name."+strings.ToLower(l.spec.Name)+".sasl.enabled.mechanisms"]
	wantsTLS, wantsLogin := !l.spec.Plain, !l.spec.Plain && (len(s.Users) > 0 || mechanisms)
	if l.spec.byProperties {
		wantsTLS, wantsLogin = l.spec.protocol.TLS(), l.spec.protocol.SASL()
	}
	if l.tls == nil && wantsTLS {
		l.tls = s.TLS
	}
	l.sasl = wantsLogin
}
