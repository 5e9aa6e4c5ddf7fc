package kafkacli

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/wire/message"
)

// TokensCmd is Apache Kafka's kafka-delegation-tokens, with its flags and its output. Unlike that tool it does not echo
// --hmac, which is a password.
type TokensCmd struct {
	cli.Connection
	Create   bool `help:"Create a token for the authenticated user."`
	Renew    bool `help:"Renew a token."`
	Expire   bool `help:"Expire a token."`
	Describe bool `help:"List tokens."`

	MaxLifeTime int64    `name:"max-life-time-period" default:"-1" help:"Maximum lifetime of the token in ms. -1 is the broker's limit."`
	Renewer     []string `name:"renewer-principal" sep:"none" placeholder:"TYPE:NAME" help:"A user who may renew the token, besides its owner."`
	Owner       []string `name:"owner-principal" sep:"none" placeholder:"TYPE:NAME" help:"Owner of the tokens to list, or of the new token."`
	HMAC        string   `name:"hmac" placeholder:"BASE64" help:"HMAC of the token to renew or expire."`
	RenewTime   int64    `name:"renew-time-period" default:"-1" help:"New expiry time in ms from now. -1 is the broker's default."`
	ExpiryTime  int64    `name:"expiry-time-period" default:"-1" help:"Expiry time in ms from now. -1 expires the token at once."`
}

// Run creates, renews, expires or describes delegation tokens.
func (c *TokensCmd) Run(ctx context.Context, io cli.Streams) error {
	hmac, err := base64.StdEncoding.DecodeString(c.HMAC)
	switch {
	case !exactlyOne(c.Create, c.Renew, c.Expire, c.Describe):
		err = errors.New("choose one of --create, --renew, --expire and --describe")
	case err != nil:
		err = errors.New("--hmac: expected base64, as --create and --describe print it")
	case (c.Renew || c.Expire) && len(hmac) == 0:
		err = errors.New("--renew and --expire need the --hmac of the token")
	}
	for _, p := range slices.Concat(c.Renewer, c.Owner) {
		if kind, name, _ := strings.Cut(p, ":"); kind == "" || name == "" {
			err = fmt.Errorf("%q is no principal: expected TYPE:NAME, such as User:alice", p)
		}
	}
	if err != nil {
		return cli.Usagef("kafka-delegation-tokens: %w", err)
	}
	return c.WithSession(ctx, io, func(s *cli.Session) error {
		switch {
		case c.Create:
			return c.create(ctx, s)
		case c.Describe:
			return c.describe(ctx, s)
		case c.Renew:
			resp, err := s.Client.Request(ctx, client.Controller(), &message.RenewDelegationTokenRequest{Hmac: hmac, RenewPeriodMs: c.RenewTime})
			if err == nil {
				io.Printf("Completed renew operation. New expiry date : %s\n", formatMinute(resp.(*message.RenewDelegationTokenResponse).ExpiryTimestampMs))
			}
			return err
		}
		resp, err := s.Client.Request(ctx, client.Controller(), &message.ExpireDelegationTokenRequest{Hmac: hmac, ExpiryTimePeriodMs: c.ExpiryTime})
		if err == nil {
			io.Printf("Completed expire operation. New expiry date : %s\n", formatMinute(resp.(*message.ExpireDelegationTokenResponse).ExpiryTimestampMs))
		}
		return err
	})
}

func (c *TokensCmd) create(ctx context.Context, s *cli.Session) error {
	req := message.NewCreateDelegationTokenRequest()
	req.MaxLifetimeMs = c.MaxLifeTime
	for _, p := range c.Renewer {
		kind, name, _ := strings.Cut(p, ":")
		req.Renewers = append(req.Renewers, message.CreatableRenewers{PrincipalType: kind, PrincipalName: name})
	}
	to := client.Controller()
	if len(c.Owner) > 0 {
		kind, name, _ := strings.Cut(c.Owner[0], ":")
		req.OwnerPrincipalType, req.OwnerPrincipalName = &kind, &name
		to = to.Versions(3, 0) // older versions would create the token for the caller
	}
	s.Printf("Calling create token operation with renewers :%s , max-life-time-period :%d\n", javaList(c.Renewer), c.MaxLifeTime)
	resp, err := s.Client.Request(ctx, to, req)
	if err != nil {
		return err
	}
	r := resp.(*message.CreateDelegationTokenResponse)
	s.Printf("Created delegation token with tokenId : %s\n", r.TokenId)
	tokenTable(s, []any{r.TokenId, base64.StdEncoding.EncodeToString(r.Hmac), r.PrincipalType + ":" + r.PrincipalName,
		r.TokenRequesterPrincipalType + ":" + r.TokenRequesterPrincipalName, javaList(c.Renewer),
		formatMinute(r.IssueTimestampMs), formatMinute(r.ExpiryTimestampMs), formatMinute(r.MaxTimestampMs)})
	return nil
}

func (c *TokensCmd) describe(ctx context.Context, s *cli.Session) error {
	req := message.NewDescribeDelegationTokenRequest()
	req.Owners = nil // nil means all tokens that the caller may see
	text := "Calling describe token operation for current user."
	for _, p := range c.Owner {
		kind, name, _ := strings.Cut(p, ":")
		req.Owners = append(req.Owners, message.DescribeDelegationTokenOwner{PrincipalType: kind, PrincipalName: name})
		text = "Calling describe token operation for owners: " + javaList(c.Owner)
	}
	resp, err := s.Client.Request(ctx, client.AnyBroker(), req)
	if err != nil {
		return err
	}
	tokens := resp.(*message.DescribeDelegationTokenResponse).Tokens
	s.Printf("%s\nTotal number of tokens : %d", text, len(tokens)) // tokenTable ends this line
	var rows [][]any
	for _, t := range tokens {
		var renewers []string
		for _, r := range t.Renewers {
			renewers = append(renewers, r.PrincipalType+":"+r.PrincipalName)
		}
		rows = append(rows, []any{t.TokenId, base64.StdEncoding.EncodeToString(t.Hmac), t.PrincipalType + ":" + t.PrincipalName,
			t.TokenRequesterPrincipalType + ":" + t.TokenRequesterPrincipalName, javaList(renewers),
			formatMinute(t.IssueTimestamp), formatMinute(t.ExpiryTimestamp), formatMinute(t.MaxTimestamp)})
	}
	tokenTable(s, rows...)
	return nil
}

// tokenTable prints tokens as Kafka's tool does, with an empty line before each row.
func tokenTable(s *cli.Session, rows ...[]any) {
	for _, row := range append([][]any{{"TOKENID", "HMAC", "OWNER", "REQUESTER", "RENEWERS", "ISSUEDATE", "EXPIRYDATE", "MAXDATE"}}, rows...) {
		s.Printf("\n%-15s %-30s %-15s %-15s %-25s %-15s %-15s %-15s\n", row...)
	}
}

func formatMinute(ms int64) string { return time.UnixMilli(ms).Format("2006-01-02T15:04") }

func javaList(items []string) string { return "[" + strings.Join(items, ", ") + "]" }
