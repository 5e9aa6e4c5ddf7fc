// Package kerberos is the broker's side of GSSAPI logins (RFC 4121, RFC 4752). It is the only package of the broker
// that imports gokrb5. It checks tickets with a keytab, and never contacts a KDC.
package kerberos

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/gssapi"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/jcmturner/gokrb5/v8/types"

	"github.com/ottla-kafka/ottla/fakebroker/internal/security"
)

// noLayer is the only security layer that Kafka has: none. TLS does that.
const noLayer = 1

// Acceptor holds the keytab and the replay cache that all logins at a listener share.
type Acceptor struct {
	conf    security.Kerberos
	service []string // of the principal: kafka, and the host
	realm   string
	seen    replays

	mu    sync.Mutex
	keys  *keytab.Keytab
	stamp os.FileInfo // of the key tab when it was read
}

// New reads the keytab and returns the function that begins a login.
func New(conf security.Kerberos) (func() security.Login, error) {
	name, realm, _ := strings.Cut(conf.Principal, "@")
	a := &Acceptor{conf: conf, service: strings.Split(name, "/"), realm: realm}
	a.stamp, _ = os.Stat(conf.KeyTab) // nil after an error, which readKeys reports
	keys, err := readKeys(conf.KeyTab)
	if err != nil {
		return nil, err
	}
	a.keys = keys
	var others []string
	for i := range keys.Entries {
		p := &keys.Entries[i].Principal
		if p.Realm == realm && slices.Equal(p.Components, a.service) {
			return func() security.Login { return &login{acceptor: a} }, nil
		}
		others = append(others, strings.Join(p.Components, "/")+"@"+p.Realm)
	}
	return nil, fmt.Errorf("the key tab %s has no key of %s; it has %s",
		conf.KeyTab, conf.Principal, cmp.Or(strings.Join(slices.Compact(others), ", "), "none at all"))
}

// readKeys reads a key tab. gokrb5 panics on some that are cut off.
func readKeys(file string) (keys *keytab.Keytab, err error) {
	defer func() {
		if recover() != nil {
			keys, err = nil, fmt.Errorf("the key tab %s is damaged", file)
		}
	}()
	b, err := readFile(file)
	if err != nil {
		return nil, fmt.Errorf("the key tab %s cannot be read: %w", file, err)
	}
	keys = keytab.New()
	if keys.Unmarshal(b) != nil { // the error of gokrb5 quotes the file, with its keys
		return nil, fmt.Errorf("the key tab %s is damaged", file)
	}
	return keys, nil
}

// maxFileSize is far above any keytab. It stops a data file or a device that was named by mistake.
const maxFileSize = 16 << 20

// readFile is os.ReadFile with a limit.
func readFile(name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, maxFileSize+1))
	if len(b) > maxFileSize {
		return nil, fmt.Errorf("it is larger than the limit of %d MiB: is this the right file?", maxFileSize>>20)
	}
	return b, err
}

// current returns the keys. It reads a keytab again that has changed, and keeps the old keys if that fails.
func (a *Acceptor) current() *keytab.Keytab {
	now, _ := os.Stat(a.conf.KeyTab)
	a.mu.Lock()
	keys, old := a.keys, a.stamp
	a.mu.Unlock()
	unchanged := now != nil && old != nil && os.SameFile(now, old) && now.Size() == old.Size() &&
		now.ModTime().Equal(old.ModTime())
	if now == nil || unchanged {
		return keys
	}
	fresh, err := readKeys(a.conf.KeyTab)
	if err != nil {
		return keys
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.keys, a.stamp = fresh, now
	return fresh
}

// login is one login:
//
//	client                            broker
//	ticket and time            ──►    the time, to prove that it could read the ticket
//	nothing                    ──►    the security layers: none
//	the layer                  ──►    nothing
//
// Java's clients want no proof. They get the layers at once.
type login struct {
	acceptor  *Acceptor
	step      int
	principal string
	key       types.EncryptionKey // signs what follows the ticket
	sequence  uint64
}

// Step implements security.Login.
func (l *login) Step(token []byte, now time.Time) (response []byte, who *security.Identity, err error) {
	defer func() {
		if r := recover(); r != nil { // gokrb5 panics on some malformed tokens
			response = nil
			who = nil
			err = security.Invalid(security.GSSAPI, fmt.Errorf("a token that cannot be read: %v", r))
		}
	}()
	l.step++
	switch l.step {
	case 1:
		response, err = l.accept(token, now)
	case 2:
		if len(token) > 0 {
			err = errors.New("the client did not wait for the security layers")
			break
		}
		response, err = l.offer()
	case 3:
		err = l.choice(token)
		if err == nil {
			who, err = l.identity()
		}
	default:
		err = errors.New("the login is over")
	}
	if err != nil {
		return nil, nil, security.Invalid(security.GSSAPI, err)
	}
	return response, who, nil
}

func (l *login) identity() (*security.Identity, error) {
	name, err := l.acceptor.conf.Rules.Name(l.principal)
	return &security.Identity{Principal: "User:" + name}, err
}

// offer returns the signed message that lists the security layers.
func (l *login) offer() ([]byte, error) {
	kind, err := crypto.GetEtype(l.key.KeyType)
	if err != nil {
		return nil, err
	}
	w := gssapi.WrapToken{Flags: 1, EC: uint16(kind.GetHMACBitLength() / 8), SndSeqNum: l.sequence, Payload: []byte{noLayer, 0, 0, 0}}
	if err := w.SetCheckSum(l.key, keyusage.GSSAPI_ACCEPTOR_SEAL); err != nil {
		return nil, err
	}
	return w.Marshal()
}

// choice checks the last message, which only the owner of the ticket can sign. As in Apache Kafka, the authorization id
// in it is ignored.
func (l *login) choice(token []byte) error {
	if len(token) > gssapi.HdrLen { // undo the rotation (RRC, RFC 4121, 4.2.5), which gokrb5 ignores
		body := token[gssapi.HdrLen:]
		n := int(binary.BigEndian.Uint16(token[6:])) % len(body)
		token = slices.Concat(token[:gssapi.HdrLen], body[n:], body[:n])
	}
	var w gssapi.WrapToken
	if err := w.Unmarshal(token, false); err != nil {
		return fmt.Errorf("the choice of a security layer cannot be read: %w", err)
	}
	if ok, _ := w.Verify(l.key, keyusage.GSSAPI_INITIATOR_SEAL); !ok {
		return errors.New("the signature of the last message is wrong")
	}
	if len(w.Payload) < 4 || w.Payload[0] != noLayer {
		return errors.New("the client chose a security layer that was not offered")
	}
	return nil
}
