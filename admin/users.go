package admin

import (
	"context"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/sha512"
	"errors"
	"fmt"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// ScramMechanism is a variant of SCRAM authentication. The numbers are Kafka's.
type ScramMechanism int8

// The mechanisms.
const (
	ScramSHA256 ScramMechanism = 1
	ScramSHA512 ScramMechanism = 2
)

// String returns the name that clients use, such as SCRAM-SHA-256.
func (m ScramMechanism) String() string {
	switch m {
	case ScramSHA256:
		return "SCRAM-SHA-256"
	case ScramSHA512:
		return "SCRAM-SHA-512"
	}
	return fmt.Sprintf("UNKNOWN(%d)", int8(m))
}

// scramIterations is Kafka's default, and the least that brokers accept.
const scramIterations = 4096

// User is a row of DescribeUsers: a SCRAM user that the cluster stores. Brokers never return passwords.
type User struct {
	Name       string
	Mechanisms []ScramMechanism // for which the user has a credential
	Iterations []int            // of each mechanism
	Err        error
}

// DescribeUsers returns SCRAM users by name, or all of them if you name none. A user that does not exist is an error in its row that
// matches errcode.ResourceNotFound. It needs brokers from 2.7 on.
func (a *Admin) DescribeUsers(ctx context.Context, names ...string) ([]User, error) {
	req := message.NewDescribeUserScramCredentialsRequest()
	for _, n := range unique(names) {
		req.Users = append(req.Users, message.UserName{Name: n})
	}
	resp, err := request[*message.DescribeUserScramCredentialsResponse](ctx, a, client.AnyBroker(), req)
	hasRows := resp != nil && len(resp.Results) != 0 && resp.ErrorCode == 0
	if err != nil && !hasRows {
		if resp != nil {
			err = topError(err, "describe", "users", resp.ErrorCode, resp.ErrorMessage)
		}
		return nil, err
	}
	rows := make([]User, 0, len(resp.Results))
	var errs []error
	for _, r := range resp.Results {
		u := User{Name: r.User, Err: rowError("describe user", r.User, r.ErrorCode, r.ErrorMessage)}
		sortBy(r.CredentialInfos, func(c message.CredentialInfo) int8 { return c.Mechanism })
		for _, c := range r.CredentialInfos {
			u.Mechanisms, u.Iterations = append(u.Mechanisms, ScramMechanism(c.Mechanism)), append(u.Iterations, int(c.Iterations))
		}
		rows, errs = append(rows, u), append(errs, u.Err)
	}
	sortBy(rows, func(u User) string { return u.Name })
	return rows, joinErrors(errs)
}

// SetPassword creates a SCRAM user, or gives it a new password. Without mechanisms it is for ScramSHA256 and ScramSHA512. The password
// does not leave this process. It needs brokers from 2.7 on.
func (a *Admin) SetPassword(ctx context.Context, user, password string, mechanisms ...ScramMechanism) error {
	if password == "" { // the broker gets only a hash, and cannot notice
		return fmt.Errorf("set password of %s: the password is empty, and clients refuse to log in with that", user)
	}
	if len(mechanisms) == 0 {
		mechanisms = []ScramMechanism{ScramSHA256, ScramSHA512}
	}
	for _, m := range mechanisms { // one request each, because a request may name a user only once
		salt := []byte(rand.Text())
		key, err := m.salted(password, salt)
		if err != nil {
			return fmt.Errorf("set password of %s: %w", user, err)
		}
		err = a.alterUser(ctx, "set password of", user, &message.AlterUserScramCredentialsRequest{Upsertions: []message.ScramCredentialUpsertion{
			{Name: user, Mechanism: int8(m), Iterations: scramIterations, Salt: salt, SaltedPassword: key}}})
		if err != nil {
			return err
		}
	}
	return nil
}

func (m ScramMechanism) salted(password string, salt []byte) ([]byte, error) {
	if m == ScramSHA512 {
		return pbkdf2.Key(sha512.New, password, salt, scramIterations, sha512.Size)
	}
	return pbkdf2.Key(sha256.New, password, salt, scramIterations, sha256.Size)
}

func (a *Admin) alterUser(ctx context.Context, op, user string, req *message.AlterUserScramCredentialsRequest) error {
	return a.retry(ctx, throttled, func(ctx context.Context) error {
		resp, err := request[*message.AlterUserScramCredentialsResponse](ctx, a, client.Controller(), req)
		switch {
		case err != nil:
			return err
		case len(resp.Results) == 0:
			return leftOut(op, user)
		}
		return rowError(op, user, resp.Results[0].ErrorCode, resp.Results[0].ErrorMessage)
	})
}

// DeletedUser is a row of DeleteUsers.
type DeletedUser struct {
	Name string
	Err  error
}

// DeleteUsers deletes SCRAM users with all their mechanisms. Authenticated connections stay open. It needs brokers from
// 2.7 on.
func (a *Admin) DeleteUsers(ctx context.Context, names ...string) ([]DeletedUser, error) {
	names = unique(names)
	if len(names) == 0 { // DescribeUsers without names would return all users
		return nil, context.Cause(ctx)
	}
	users, err := a.DescribeUsers(ctx, names...)
	if users == nil {
		rows := make([]DeletedUser, len(names))
		for i := range rows {
			rows[i] = DeletedUser{names[i], err}
		}
		return rows, err
	}
	rows, errs := make([]DeletedUser, len(users)), make([]error, len(users))
	a.sideBySide(len(users), func(i int) {
		errs[i] = a.deleteUser(ctx, users[i])
		rows[i] = DeletedUser{users[i].Name, errs[i]}
	})
	return rows, joinErrors(errs)
}

// deleteUser deletes the credentials of a user, one in each request. A request may name a user only once.
func (a *Admin) deleteUser(ctx context.Context, u User) error {
	if u.Err != nil {
		return u.Err
	}
	for _, m := range u.Mechanisms {
		deletion := message.ScramCredentialDeletion{Name: u.Name, Mechanism: int8(m)}
		req := &message.AlterUserScramCredentialsRequest{Deletions: []message.ScramCredentialDeletion{deletion}}
		err := a.alterUser(ctx, "delete user", u.Name, req)
		// If it is missing, an earlier attempt has succeeded, and its response was lost.
		if err != nil && !errors.Is(err, errcode.ResourceNotFound) {
			return err
		}
	}
	return nil
}
