// Package gssapi adds Kerberos authentication (SASL/GSSAPI) to the broker. Import it for its side effect if a listener
// has GSSAPI among its sasl.enabled.mechanisms:
//
//	import _ "github.com/ottla-kafka/ottla/fakebroker/gssapi"
//
// The configs are those of Apache Kafka:
//
//	listener.name.x.sasl.enabled.mechanisms=GSSAPI
//	listener.name.x.gssapi.sasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true \
//	    keyTab="/etc/kafka.keytab" principal="kafka/broker.example@REALM";
//
// It is a separate package because Kerberos is large. The command ottla includes it. The broker needs no krb5.conf and
// never contacts the KDC.
package gssapi

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/security"
	"github.com/ottla-kafka/ottla/fakebroker/internal/security/kerberos"
)

func init() { security.NewAcceptor = kerberos.New }
