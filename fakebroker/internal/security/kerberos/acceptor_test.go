package kerberos

import (
	"bytes"
	"encoding/binary"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/jcmturner/gokrb5/v8/asn1tools"
	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/gssapi"
	"github.com/jcmturner/gokrb5/v8/iana/chksumtype"
	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/iana/nametype"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/security"
)

const (
	realm  = "OTTLA.TEST"
	aes256 = etypeID.AES256_CTS_HMAC_SHA1_96
)

// service is a broker's key tab, from which tickets can be made without a server of the realm.
type service struct {
	file string
	keys *keytab.Keytab
}

func newService(t testing.TB, principals ...string) service {
	s := service{filepath.Join(t.TempDir(), "broker.keytab"), keytab.New()}
	for _, p := range principals {
		require.NoError(t, s.keys.AddEntry(p, realm, p+"-pw", time.Now(), 1, aes256))
	}
	b, err := s.keys.Marshal()
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(s.file, b, 0o600))
	return s
}

func (s service) conf(t testing.TB) security.Kerberos {
	rules, err := security.ParseKerberosRules(realm, []string{"DEFAULT"})
	require.NoError(t, err)
	return security.Kerberos{KeyTab: s.file, Principal: "kafka/localhost@" + realm, Rules: rules}
}

// request is what a client sends first, and the key of its ticket.
func (s service) request(t testing.TB, user, spn string, ends time.Duration, gssFlags ...uint32) ([]byte, types.EncryptionKey) {
	now := time.Now().UTC()
	ticket, key, err := messages.NewTicket(types.NewPrincipalName(nametype.KRB_NT_PRINCIPAL, user), realm, types.NewPrincipalName(nametype.KRB_NT_SRV_HST, spn), realm,
		types.NewKrbFlags(), s.keys, aes256, 1, now, now.Add(-time.Hour), now.Add(ends), now.Add(ends))
	require.NoError(t, err)
	auth, err := types.NewAuthenticator(realm, types.NewPrincipalName(nametype.KRB_NT_PRINCIPAL, user))
	require.NoError(t, err)
	sum := make([]byte, 24)
	for _, f := range gssFlags {
		sum[20] |= byte(f)
	}
	auth.Cksum = types.Checksum{CksumType: chksumtype.GSSAPI, Checksum: sum}
	req, err := messages.NewAPReq(ticket, key, auth)
	require.NoError(t, err)
	b, err := req.Marshal()
	require.NoError(t, err)
	return asn1tools.AddASNAppTag(slices.Concat(mechanism, isRequest, b), 0), key
}

// choose makes the last message.
func choose(t testing.TB, key types.EncryptionKey, payload string) []byte {
	kind, err := crypto.GetEtype(key.KeyType)
	require.NoError(t, err)
	w := gssapi.WrapToken{EC: uint16(kind.GetHMACBitLength() / 8), Payload: []byte(payload)}
	require.NoError(t, w.SetCheckSum(key, keyusage.GSSAPI_INITIATOR_SEAL))
	b, err := w.Marshal()
	require.NoError(t, err)
	return b
}

func TestTicketsBecomePrincipals(t *testing.T) {
	s := newService(t, "kafka/localhost")
	begin, err := New(s.conf(t))
	require.NoError(t, err)
	for _, c := range []struct {
		user   string
		mutual bool
		choice string
		want   string
	}{
		{"alice", true, "\x01\x00\x00\x00", "User:alice"},
		{"alice", false, "\x01\x00\x00\x00alice@OTTLA.TEST", "User:alice"},
		{"svc/app", false, "\x01\x00\x00\x00", "User:svc"},
	} {
		l, flags := begin(), []uint32{gssapi.ContextFlagInteg}
		if c.mutual {
			flags = append(flags, gssapi.ContextFlagMutual)
		}
		token, key := s.request(t, c.user, "kafka/localhost", time.Hour, flags...)
		response, who, err := l.Step(token, time.Now())
		require.NoError(t, err)
		require.Nil(t, who)
		if c.mutual {
			_, b, found := bytes.Cut(response, slices.Concat(mechanism, isReply))
			require.True(t, found)
			var reply messages.APRep
			require.NoError(t, reply.Unmarshal(b))
			plain, err := crypto.DecryptEncPart(reply.EncPart, key, keyusage.AP_REP_ENCPART)
			require.NoError(t, err)
			var part messages.EncAPRepPart
			require.NoError(t, part.Unmarshal(plain))
			require.WithinDuration(t, time.Now(), part.CTime, time.Minute)
			response, who, err = l.Step(nil, time.Now())
			require.NoError(t, err)
			require.Nil(t, who)
			require.EqualValues(t, part.SequenceNumber, binary.BigEndian.Uint64(response[8:]))
		}
		var offer gssapi.WrapToken
		require.NoError(t, offer.Unmarshal(response, true))
		require.Equal(t, []byte{1, 0, 0, 0}, offer.Payload)
		ok, err := offer.Verify(key, keyusage.GSSAPI_ACCEPTOR_SEAL)
		require.True(t, ok, err)
		response, who, err = l.Step(choose(t, key, c.choice), time.Now())
		require.NoError(t, err)
		require.Empty(t, response)
		require.Equal(t, &security.Identity{Principal: c.want}, who)
	}
}

func TestWrongTicketsAreRefused(t *testing.T) {
	s := newService(t, "kafka/localhost", "http/localhost")
	begin, err := New(s.conf(t))
	require.NoError(t, err)
	refused := func(says string, token []byte, now time.Time) {
		t.Helper()
		_, who, err := begin().Step(token, now)
		require.ErrorContains(t, err, says)
		require.Nil(t, who)
		var r security.Refusal
		require.ErrorAs(t, err, &r)
		require.Equal(t, "Authentication failed during authentication due to invalid credentials with SASL mechanism GSSAPI", r.Text)
	}
	now := time.Now()
	right, key := s.request(t, "alice", "kafka/localhost", time.Hour)
	other, _ := s.request(t, "alice", "http/localhost", time.Hour)
	refused("the ticket is for http/localhost@OTTLA.TEST", other, now)
	old, _ := s.request(t, "alice", "kafka/localhost", -10*time.Minute)
	refused("the ticket ended 10m", old, now)
	refused("the clocks of client and broker differ by 6m", right, now.Add(6*time.Minute))
	refused("no request of Kerberos", []byte("x"), now)
	forged, _ := newService(t, "kafka/localhost", "x").request(t, "alice", "kafka/localhost", time.Hour)
	forged[len(forged)-1]++
	refused("does not own the ticket", forged, now)

	l := begin()
	_, _, err = l.Step(right, now)
	require.NoError(t, err)
	refused("used before", right, now)
	_, _, err = l.Step(choose(t, key, "\x04\x00\x00\x00"), now)
	require.ErrorContains(t, err, "was not offered")
	again, _ := s.request(t, "alice", "kafka/localhost", time.Hour)
	l = begin()
	_, _, err = l.Step(again, now)
	require.NoError(t, err)
	_, _, err = l.Step(choose(t, key, "\x01\x00\x00\x00"), now)
	require.ErrorContains(t, err, "signature", "the key of another ticket")
}

func TestKeyTabsThatCannotWork(t *testing.T) {
	s := newService(t, "http/localhost")
	_, err := New(s.conf(t))
	require.ErrorContains(t, err, "has no key of kafka/localhost@OTTLA.TEST; it has http/localhost@OTTLA.TEST")
	require.NoError(t, os.WriteFile(s.file, []byte{5, 2, 0, 0, 0, 90, 0, 1, 0, 100}, 0o600))
	_, err = New(s.conf(t))
	require.ErrorContains(t, err, s.file)
	require.NoError(t, os.Truncate(s.file, maxFileSize))
	_, err = readFile(s.file)
	require.NoError(t, err)
	require.NoError(t, os.Truncate(s.file, 4*maxFileSize))
	_, err = New(s.conf(t))
	require.ErrorContains(t, err, "larger than the limit of 16 MiB")
}

// A new key of the broker counts as soon as it is in the key tab.
func TestChangedKeyTabsAreRead(t *testing.T) {
	s := newService(t, "kafka/localhost")
	begin, err := New(s.conf(t))
	require.NoError(t, err)
	next := service{s.file, keytab.New()}
	require.NoError(t, next.keys.AddEntry("kafka/localhost", realm, "new", time.Now(), 1, aes256))
	token, _ := next.request(t, "alice", "kafka/localhost", time.Hour)
	_, _, err = begin().Step(token, time.Now())
	require.ErrorContains(t, err, "may have an old key")
	b, err := next.keys.Marshal()
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(s.file, append(b, 0, 0, 0, 0), 0o600))
	token, _ = next.request(t, "alice", "kafka/localhost", time.Hour)
	_, _, err = begin().Step(token, time.Now())
	require.NoError(t, err)
}

func TestReplaysAreBounded(t *testing.T) {
	var r replays
	now := time.Unix(0, 0)
	for i := range 3*maxRequests + 1 {
		require.True(t, r.first(binary.BigEndian.AppendUint32(nil, uint32(i)), now))
	}
	require.LessOrEqual(t, len(r.newer)+len(r.older), 2*maxRequests)
	require.False(t, r.first(binary.BigEndian.AppendUint32(nil, 3*maxRequests), now))
	require.False(t, r.first(binary.BigEndian.AppendUint32(nil, 3*maxRequests), now.Add(2*skew+1)), "still within the clocks' difference")
}

// FuzzRequest lets strangers say anything: nobody gets in without a ticket, and nothing breaks.
func FuzzRequest(f *testing.F) {
	s := newService(f, "kafka/localhost")
	begin, err := New(s.conf(f))
	require.NoError(f, err)
	right, key := s.request(f, "alice", "kafka/localhost", time.Hour)
	now := time.Now()
	f.Add(right, []byte{}, choose(f, key, "\x01\x00\x00\x00"))
	f.Add(right[:len(right)/2], []byte{5, 4}, []byte{})
	f.Add([]byte("\x60\x0d\x06\x09\x2a\x86\x48\x86\xf7\x12\x01\x02\x02\x01\x00"), []byte{}, []byte{})
	f.Fuzz(func(t *testing.T, first, second, third []byte) {
		l := begin()
		for _, token := range [][]byte{first, second, third} {
			_, who, err := l.Step(token, now)
			if who != nil && who.Principal != "User:alice" {
				t.Fatalf("%+v", who)
			}
			if err != nil {
				return
			}
		}
	})
}

func TestADamagedKeyTabIsNotPrinted(t *testing.T) {
	s := newService(t, "kafka/localhost")
	whole, err := os.ReadFile(s.file)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(s.file, whole[:len(whole)-1], 0o600))
	_, err = readKeys(s.file)
	require.EqualError(t, err, "the key tab "+s.file+" is damaged")
}
