package gssapi

import (
	"errors"
	"fmt"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
	"github.com/jcmturner/gokrb5/v8/messages"

	"github.com/ottla-kafka/ottla/client/sasl"
)

// explain turns an error of the KDC into one that says what to do. service is empty for the ticket-granting ticket.
func (m *mechanism) explain(err error, realm, service string) error {
	var refusal messages.KRBError
	if !errors.As(err, &refusal) {
		return err
	}
	user := m.user()
	switch refusal.ErrorCode {
	case errorcode.KDC_ERR_C_PRINCIPAL_UNKNOWN:
		return finalf("the realm %s does not know the principal %s", realm, user)
	case errorcode.KDC_ERR_S_PRINCIPAL_UNKNOWN:
		return finalf("the realm %s does not know the broker's principal %s@%s: the part before / is sasl.kerberos.service.name, "+
			"the part after it the host that the client connects to; connect by the name that the broker's keytab has", realm, service, realm)
	case errorcode.KDC_ERR_PREAUTH_FAILED:
		return finalf("the password or key of %s is wrong, or the keytab has an old one", user)
	case errorcode.KDC_ERR_KEY_EXPIRED:
		return finalf("the password of %s has expired", user)
	case errorcode.KDC_ERR_CLIENT_REVOKED:
		return finalf("the principal %s is locked", user)
	case errorcode.KRB_AP_ERR_SKEW:
		return clockSkewError(refusal.STime, realm)
	}
	return fmt.Errorf("the realm %s refuses a ticket for %s: %s", realm, user, errorcode.Lookup(refusal.ErrorCode))
}

// clockSkewError says how far this machine's clock is from the KDC's.
func clockSkewError(there time.Time, realm string) error {
	off, how := time.Since(there).Round(time.Second), "ahead of"
	if off < 0 {
		off, how = -off, "behind"
	}
	return fmt.Errorf("this machine's clock is %s %s that of the realm %s, and Kerberos allows 5 minutes: set the clock", off, how, realm)
}

// finalf returns an error that a retry cannot fix.
func finalf(format string, args ...any) error {
	return &sasl.FinalError{Err: fmt.Errorf(format, args...)}
}
