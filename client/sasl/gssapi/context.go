package gssapi

import (
	"bytes"
	"encoding/asn1"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/jcmturner/gokrb5/v8/asn1tools"
	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/gssapi"
	"github.com/jcmturner/gokrb5/v8/iana/chksumtype"
	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
	"github.com/jcmturner/gokrb5/v8/iana/flags"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
)

// The token ids: two bytes that give the type of a token (RFC 4121, 4.1).
var (
	isRequest = []byte{1, 0}
	isReply   = []byte{2, 0}
	isError   = []byte{3, 0}

	kerberos = []byte{6, 9, 0x2a, 0x86, 0x48, 0x86, 0xf7, 0x12, 1, 2, 2} // 1.2.840.113554.1.2.2 as ASN.1
)

const (
	acceptorSubkey = 4 // flag of a wrap token: it is signed with the subkey of the broker's reply
	noLayer        = 1 // no security layer: Kafka uses TLS instead
)

// session is one login:
//
//	client: the ticket, with the time       broker: the same time, encrypted
//	client: nothing                         broker: the security layers that it offers
//	client: no layer                        broker: nothing
type session struct {
	user   string
	realm  string
	name   types.PrincipalName
	ticket ticket
	step   int
	time   time.Time // sent in the authenticator; the broker must repeat it
	micros int
	key    types.EncryptionKey
}

// User returns the principal, for errors.
func (s *session) User() string { return s.user }

// Refused returns the broker's text, and a hint with the usual causes.
func (s *session) Refused(text string) (reason, hint string) {
	service := s.ticket.SName.PrincipalNameString()
	return text, fmt.Sprintf("the broker did not take the ticket of %s for %s: "+
		"its keytab may have an old key of %s, or its clock is wrong", s.user, service, service)
}

func (s *session) Next(response []byte) (token []byte, done bool, err error) {
	s.step++
	switch s.step {
	case 1:
		token, err = s.request()
	case 2:
		err = s.reply(response)
		if err == nil {
			token = []byte{}
		}
	case 3:
		token, err = s.chooseLayer(response)
	default:
		return nil, true, nil
	}
	return token, false, err
}

// request returns the AP-REQ with the ticket. It requires mutual authentication.
func (s *session) request() ([]byte, error) {
	auth, err := types.NewAuthenticator(s.realm, s.name)
	if err != nil {
		return nil, err
	}
	sum := make([]byte, 24) // RFC 4121, 4.1.1: the length and 16 zero bytes of channel bindings, then the flags
	binary.LittleEndian.PutUint32(sum, 16)
	binary.LittleEndian.PutUint32(sum[20:], gssapi.ContextFlagInteg|gssapi.ContextFlagMutual)
	auth.Cksum = types.Checksum{CksumType: chksumtype.GSSAPI, Checksum: sum}
	s.time = auth.CTime
	s.micros = auth.Cusec
	s.key = s.ticket.key
	req, err := messages.NewAPReq(s.ticket.Ticket, s.ticket.key, auth)
	if err != nil {
		return nil, err
	}
	types.SetFlag(&req.APOptions, flags.APOptionMutualRequired)
	b, err := req.Marshal()
	if err != nil {
		return nil, err
	}
	return frame(isRequest, b), nil
}

// frame puts the OID of Kerberos and a token id in front of a message (RFC 2743, 3.1).
func frame(kind, b []byte) []byte {
	return asn1tools.AddASNAppTag(bytes.Join([][]byte{kerberos, kind, b}, nil), 0)
}

// unframe undoes frame.
func unframe(token []byte) (kind, b []byte, err error) {
	var outer asn1.RawValue
	rest, err := asn1.Unmarshal(token, &outer)
	b, ours := bytes.CutPrefix(outer.Bytes, kerberos)
	framed := err == nil && len(rest) == 0 && outer.Class == asn1.ClassApplication && outer.Tag == 0
	if !framed || !ours || len(b) < 2 {
		return nil, nil, errors.New("the broker's response is not a token of Kerberos")
	}
	return b[:2], b[2:], nil
}

// reply verifies the broker's AP-REP. Only a broker with the key of the service principal can make one.
func (s *session) reply(token []byte) error {
	kind, b, err := unframe(token)
	if err != nil {
		return err
	}
	if bytes.Equal(kind, isError) {
		var refusal messages.KRBError
		if err := refusal.Unmarshal(b); err != nil {
			return errors.New("the broker refused the ticket")
		}
		return fmt.Errorf("the broker refused the ticket: %s", errorcode.Lookup(refusal.ErrorCode))
	}
	unproved := fmt.Errorf("the broker did not prove that it is %s: is it the right broker?", s.ticket.SName.PrincipalNameString())
	var rep messages.APRep
	if !bytes.Equal(kind, isReply) || rep.Unmarshal(b) != nil {
		return unproved
	}
	plain, err := crypto.DecryptEncPart(rep.EncPart, s.ticket.key, keyusage.AP_REP_ENCPART)
	if err != nil {
		return unproved
	}
	var part messages.EncAPRepPart
	if part.Unmarshal(plain) != nil || part.CTime.Unix() != s.time.Unix() || part.Cusec != s.micros {
		return unproved
	}
	if len(part.Subkey.KeyValue) > 0 {
		s.key = part.Subkey
	}
	return nil
}

// chooseLayer reads what the broker offers, and chooses none (RFC 4752, 3.1).
func (s *session) chooseLayer(token []byte) ([]byte, error) {
	offer, err := unwrap(token, s.key)
	if err != nil {
		return nil, err
	}
	if len(offer.Payload) != 4 || offer.Payload[0]&noLayer == 0 {
		return nil, errors.New("the broker wants a security layer of Kerberos, which Kafka does not have; use TLS")
	}
	kind, err := crypto.GetEtype(s.key.KeyType)
	if err != nil {
		return nil, err
	}
	choice := gssapi.WrapToken{Flags: offer.Flags & acceptorSubkey, EC: uint16(kind.GetHMACBitLength() / 8), Payload: []byte{noLayer, 0, 0, 0}}
	if err := choice.SetCheckSum(s.key, keyusage.GSSAPI_INITIATOR_SEAL); err != nil {
		return nil, err
	}
	return choice.Marshal()
}

// unwrap checks a signed token of the broker (RFC 4121, 4.2.6.2).
func unwrap(token []byte, key types.EncryptionKey) (*gssapi.WrapToken, error) {
	if len(token) > gssapi.HdrLen { // undo the rotation (RRC, RFC 4121, 4.2.5), which gokrb5 ignores
		body := token[gssapi.HdrLen:]
		n := int(binary.BigEndian.Uint16(token[6:])) % len(body)
		token = bytes.Join([][]byte{token[:gssapi.HdrLen], body[n:], body[:n]}, nil)
	}
	var t gssapi.WrapToken
	if err := t.Unmarshal(token, true); err != nil {
		return nil, fmt.Errorf("the broker's offer of security layers cannot be read: %w", err)
	}
	if ok, _ := t.Verify(key, keyusage.GSSAPI_ACCEPTOR_SEAL); !ok {
		return nil, errors.New("the signature of the broker's offer is wrong")
	}
	return &t, nil
}
