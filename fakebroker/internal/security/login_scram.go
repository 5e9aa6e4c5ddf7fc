package security

import (
	"cmp"
	"crypto/rand"
	"errors"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/scram"
)

// scramLogin is a SCRAM login, with a password or a delegation token.
type scramLogin struct {
	scram.Conversation
	accounts *Accounts
	token    *Token // that the client logs in with; nil for a password
}

func (a *Accounts) scram(m scram.Mechanism) *scramLogin {
	l := &scramLogin{Conversation: scram.Conversation{Mechanism: m, Nonce: rand.Text(), Seed: a.Seed()}, accounts: a}
	l.Find = func(user string) *scram.Credential { return a.credential(m, user) }
	return l
}

// credential returns a user's SCRAM credential. One in the cluster's metadata wins over one derived from Users.
func (a *Accounts) credential(m scram.Mechanism, user string) *scram.Credential {
	return cmp.Or(a.Scram(m, user), a.derive(m)[user])
}

// derive returns the credentials of Users. The first login derives all of them, so the time of a login does not reveal
// which users exist.
func (a *Accounts) derive(m scram.Mechanism) map[string]*scram.Credential {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.derived == nil {
		a.derived = map[scram.Mechanism]map[string]*scram.Credential{}
	}
	if a.derived[m] == nil {
		a.derived[m] = map[string]*scram.Credential{}
		for name, password := range a.Users {
			a.derived[m][name] = m.FromPassword(password, m.Salt(a.Seed(), name), scram.LeastIterations)
		}
	}
	return a.derived[m]
}

// Step implements Login.
func (l *scramLogin) Step(token []byte, now time.Time) ([]byte, *Identity, error) {
	l.FindToken = func(id string) *scram.Credential {
		if l.accounts.Token == nil {
			return nil
		}
		l.token = l.accounts.Token(id)
		if l.token == nil || !now.Before(l.token.Ends) {
			return nil
		}
		return l.Mechanism.FromPassword(l.token.Password, l.Mechanism.Salt(l.Seed, id), scram.LeastIterations)
	}
	text, name, err := l.Conversation.Step(string(token))
	switch {
	case errors.Is(err, scram.ErrAuthorizationID):
		return nil, nil, Refusal{textOtherUser, err}
	case err != nil:
		return nil, nil, Invalid(l.Mechanism.String(), err)
	case name == "":
		return []byte(text), nil, nil
	}
	if l.token != nil {
		return []byte(text), &Identity{Principal: l.token.Owner, Ends: l.token.Ends, ByToken: true}, nil
	}
	return []byte(text), &Identity{Principal: user(name)}, nil
}
