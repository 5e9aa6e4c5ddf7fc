package security

import (
	"errors"
	"fmt"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
)

// Kerberos holds the settings of GSSAPI at one listener.
type Kerberos struct {
	KeyTab    string // path
	Principal string // of the broker, such as kafka/broker.example@REALM
	Rules     *KerberosRules
}

// NewAcceptor makes the broker's side of Kerberos logins. Package fakebroker/gssapi sets it, so that programs without it carry no
// Kerberos.
var NewAcceptor func(Kerberos) (func() Login, error)

// kerberos reads the configs of GSSAPI at a listener.
func kerberos(c config.Scope, options map[string]string) (func() Login, error) {
	if NewAcceptor == nil {
		return nil, errors.New(`this program has no Kerberos: import _ "github.com/ottla-kafka/ottla/fakebroker/gssapi"`)
	}
	key := c.Narrowest("sasl.jaas.config")
	k := Kerberos{KeyTab: options["keyTab"], Principal: options["principal"]}
	if k.KeyTab == "" || k.Principal == "" {
		return nil, fmt.Errorf(`%s needs a key tab and the broker's principal: com.sun.security.auth.module.Krb5LoginModule `+
			`required useKeyTab=true storeKey=true keyTab="FILE" principal="kafka/HOST@REALM";`, key)
	}
	service, realm, ok := strings.Cut(k.Principal, "@")
	if !ok || realm == "" {
		return nil, fmt.Errorf("%s has the principal %s without its realm: write %s@REALM", key, k.Principal, k.Principal)
	}
	service, _, _ = strings.Cut(service, "/")
	if want := c.String("sasl.kerberos.service.name"); want != "" && want != service {
		return nil, fmt.Errorf("sasl.kerberos.service.name is %s, but the principal in %s is %s", want, key, k.Principal)
	}
	var err error
	k.Rules, err = ParseKerberosRules(realm, c.List("sasl.kerberos.principal.to.local.rules"))
	if err != nil {
		return nil, badConfig(c, "sasl.kerberos.principal.to.local.rules", err)
	}
	begin, err := NewAcceptor(k)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", key, err)
	}
	return begin, nil
}
