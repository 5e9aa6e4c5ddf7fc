package kerberos

import (
	"bytes"
	"crypto/rand"
	"encoding/asn1"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jcmturner/gokrb5/v8/asn1tools"
	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/gssapi"
	"github.com/jcmturner/gokrb5/v8/iana/asnAppTag"
	"github.com/jcmturner/gokrb5/v8/iana/chksumtype"
	"github.com/jcmturner/gokrb5/v8/iana/flags"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/iana/msgtype"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
)

// skew is how far the clocks of client and broker may differ.
const skew = 5 * time.Minute

// mechanism is the OID of Kerberos in tokens (RFC 2743, 3.1): 1.2.840.113554.1.2.2 as ASN.1. The two bytes after it
// give the type of the token.
var (
	mechanism = []byte{6, 9, 0x2a, 0x86, 0x48, 0x86, 0xf7, 0x12, 1, 2, 2}
	isRequest = []byte{1, 0}
	isReply   = []byte{2, 0}
)

// unframe returns the request within a token.
func unframe(token []byte) ([]byte, error) {
	var outer asn1.RawValue
	rest, err := asn1.Unmarshal(token, &outer)
	b, ours := bytes.CutPrefix(outer.Bytes, mechanism)
	b, request := bytes.CutPrefix(b, isRequest)
	framed := err == nil && len(rest) == 0 && outer.Class == asn1.ClassApplication && outer.Tag == 0
	if !framed || !ours || !request {
		return nil, errors.New("the first token is no request of Kerberos")
	}
	return b, nil
}

// accept checks the client's AP-REQ, and returns the broker's next message.
func (l *login) accept(token []byte, now time.Time) ([]byte, error) {
	b, err := unframe(token)
	if err != nil {
		return nil, err
	}
	var req messages.APReq
	if err := req.Unmarshal(b); err != nil {
		return nil, err
	}
	if err := l.acceptor.verify(&req, now); err != nil {
		return nil, err
	}
	auth, session := &req.Authenticator, req.Ticket.DecryptedEncPart.Key
	l.principal = auth.CName.PrincipalNameString() + "@" + auth.CRealm
	l.key = session
	if len(auth.SubKey.KeyValue) > 0 {
		l.key = auth.SubKey
	}
	if binary.LittleEndian.Uint32(auth.Cksum.Checksum[20:])&gssapi.ContextFlagMutual == 0 {
		l.step++
		l.sequence = uint64(auth.SeqNumber) // without an AP-REP, the broker continues the client's sequence numbers
		return l.offer()
	}
	var r [4]byte
	_, _ = rand.Read(r[:]) // never fails
	l.sequence = uint64(binary.BigEndian.Uint32(r[:]) >> 2)
	return proof(session, auth, int64(l.sequence))
}

// verify checks that a request has a ticket for this broker, comes from its owner, is recent, and is no replay.
func (a *Acceptor) verify(req *messages.APReq, now time.Time) error {
	ticket := &req.Ticket
	if ticket.Realm != a.realm || !slices.Equal(ticket.SName.NameString, a.service) {
		return fmt.Errorf("the ticket is for %s@%s, and this broker is %s", ticket.SName.PrincipalNameString(), ticket.Realm, a.conf.Principal)
	}
	if err := ticket.DecryptEncPart(a.current(), nil); err != nil {
		return fmt.Errorf("the ticket cannot be read with the key tab %s, which may have an old key: %w", a.conf.KeyTab, err)
	}
	part := &ticket.DecryptedEncPart
	switch {
	case part.StartTime.Sub(now) > skew || types.IsFlagSet(&part.Flags, flags.Invalid):
		return errors.New("the ticket is not valid yet")
	case now.Sub(part.EndTime) > skew:
		return fmt.Errorf("the ticket ended %s ago", now.Sub(part.EndTime).Round(time.Second))
	}
	if err := req.DecryptAuthenticator(part.Key); err != nil {
		return errors.New("the client does not own the ticket")
	}
	auth := &req.Authenticator
	made := auth.CTime.Add(time.Duration(auth.Cusec) * time.Microsecond)
	switch {
	case !auth.CName.Equal(part.CName) || auth.CRealm != part.CRealm:
		return errors.New("the client is not the one of the ticket")
	case now.Sub(made).Abs() > skew:
		return fmt.Errorf("the clocks of client and broker differ by %s, more than %s", now.Sub(made).Abs().Round(time.Second), skew)
	case auth.Cksum.CksumType != chksumtype.GSSAPI || len(auth.Cksum.Checksum) < 24:
		return errors.New("the request is not one of GSSAPI")
	case !a.seen.first(req.EncryptedAuthenticator.Cipher, now):
		return errors.New("the request was used before")
	}
	return nil
}

// proof shows the client that the broker could read the ticket (AP-REP, RFC 4120, 5.5.2). gokrb5 reads these and does not write them.
func proof(session types.EncryptionKey, auth *types.Authenticator, sequence int64) ([]byte, error) {
	part, err := asn1.Marshal(struct {
		CTime          time.Time `asn1:"generalized,explicit,tag:0"`
		Cusec          int       `asn1:"explicit,tag:1"`
		SequenceNumber int64     `asn1:"explicit,tag:3"`
	}{auth.CTime.UTC(), auth.Cusec, sequence})
	if err != nil {
		return nil, err
	}
	sealed, err := crypto.GetEncryptedData(asn1tools.AddASNAppTag(part, asnAppTag.EncAPRepPart), session, keyusage.AP_REP_ENCPART, 0)
	if err != nil {
		return nil, err
	}
	reply, err := asn1.Marshal(messages.APRep{PVNO: 5, MsgType: msgtype.KRB_AP_REP, EncPart: sealed})
	if err != nil {
		return nil, err
	}
	return asn1tools.AddASNAppTag(slices.Concat(mechanism, isReply, asn1tools.AddASNAppTag(reply, asnAppTag.APREP)), 0), nil
}
