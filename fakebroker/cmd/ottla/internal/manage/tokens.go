package manage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/when"
)

// TokensCmd groups the commands for delegation tokens.
type TokensCmd struct {
	List   tokensListCmd   `cmd:"" aliases:"describe" help:"List the tokens that you may see."`
	Create tokensCreateCmd `cmd:"" help:"Create a token, and print its password, the HMAC."`
	Renew  tokensRenewCmd  `cmd:"" help:"Extend the expiry time of tokens."`
	Expire tokensExpireCmd `cmd:"" aliases:"delete" help:"Expire tokens now. Shows them first; --yes expires them."`
}

func tokenRows(tokens []admin.Token) *cli.Table {
	t := cli.NewTable("token", "owner", "renewers", "issued", "expires", "last")
	for _, k := range tokens {
		t.Add(k.ID, k.Owner, k.Renewers, formatSecond(k.Issued), formatSecond(k.Expires), formatSecond(k.Last))
	}
	return t
}

func formatSecond(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// tokensListCmd prints a row for each token, without its password.
type tokensListCmd struct {
	cli.TableCmd
	Owner []string `sep:"none" placeholder:"USER" help:"Only tokens of this user (may be repeated)."`
}

// RunConnected lists tokens.
func (c *tokensListCmd) RunConnected(ctx context.Context, s *cli.Session) error {
	tokens, err := s.Admin.DescribeTokens(ctx, principals(c.Owner)...)
	return s.Show(tokenRows(tokens), err)
}

func principals(names []string) (all []string) {
	for _, n := range names {
		all = append(all, cli.ParsePrincipal(n))
	}
	return all
}

// tokensCreateCmd creates a token.
type tokensCreateCmd struct {
	cli.TableCmd
	Owner   string   `placeholder:"USER" help:"Owner of the token. Default: the authenticated user."`
	Renewer []string `sep:"none" placeholder:"USER" help:"A user who may renew the token, besides its owner (may be repeated)."`
	Life    string   `placeholder:"DURATION" help:"Maximum lifetime including renewals, such as 36h or 7d. Default: the broker's limit."`
}

// Run creates the token and prints how to log in with it.
func (c *tokensCreateCmd) Run(ctx context.Context, io cli.Streams) error {
	life, err := parseLifetime("tokens create: --life", c.Life)
	if err != nil {
		return err
	}
	t := admin.NewToken{Owner: cli.ParsePrincipal(c.Owner), Renewers: principals(c.Renewer), Life: life}
	return c.WithSession(ctx, io, func(s *cli.Session) error {
		made, err := s.Admin.CreateToken(ctx, t)
		if err != nil {
			return err
		}
		io.Notef("to log in with it, use SCRAM with the token as the user and the HMAC as the password, and tokenauth=\"true\" in sasl.jaas.config")
		rows := cli.NewTable("token", "hmac", "owner", "expires", "last")
		rows.Add(made.ID, string(made.HMAC), made.Owner, formatSecond(made.Expires), formatSecond(made.Last))
		return io.PrintTable(rows)
	})
}

func parseLifetime(flag, text string) (time.Duration, error) {
	if text == "" {
		return 0, nil
	}
	d, err := when.Duration(text)
	if err == nil && d < time.Millisecond {
		err = errors.New("expected more than nothing")
	}
	if err != nil {
		return 0, cli.Usagef("%s: %w", flag, err)
	}
	return d, nil
}

// tokensRenewCmd renews tokens.
type tokensRenewCmd struct {
	cli.TableCmd
	Tokens []string `arg:"" name:"token" help:"Ids of tokens."`
	For    string   `placeholder:"DURATION" help:"New expiry time, counted from now, such as 24h. Default: the broker's delegation.token.expiry.time.ms."`
}

// Run renews tokens and prints when they expire.
func (c *tokensRenewCmd) Run(ctx context.Context, io cli.Streams) error {
	life, err := parseLifetime("tokens renew: --for", c.For)
	if err != nil {
		return err
	}
	return c.WithSession(ctx, io, func(s *cli.Session) error {
		tokens, err := findTokens(ctx, s, c.Tokens)
		errs := []error{err}
		for i := range tokens {
			t := &tokens[i]
			expires, err := s.Admin.RenewToken(ctx, *t, life)
			if err != nil {
				errs = append(errs, fmt.Errorf("token %s: %w", t.ID, err))
				continue
			}
			t.Expires = expires
		}
		return io.Show(tokenRows(tokens), errors.Join(errs...))
	})
}

// findTokens looks up tokens by id. Requests to renew or expire a token need its HMAC.
func findTokens(ctx context.Context, s *cli.Session, ids []string) ([]admin.Token, error) {
	all, err := s.Admin.DescribeTokens(ctx)
	if err != nil {
		return nil, err
	}
	var found []admin.Token
	var missing []string
	for _, id := range ids {
		if i := slices.IndexFunc(all, func(t admin.Token) bool { return t.ID == id }); i >= 0 {
			found = append(found, all[i])
		} else {
			missing = append(missing, id)
		}
	}
	if len(missing) > 0 {
		return found, fmt.Errorf("this login sees no token %s: 'ottla tokens list' shows those that it does", strings.Join(missing, ", "))
	}
	return found, nil
}

// tokensExpireCmd expires tokens, after it has shown them.
type tokensExpireCmd struct {
	cli.TableCmd
	Tokens []string `arg:"" name:"token" help:"Ids of tokens."`
	Yes    bool     `short:"y" aliases:"execute" help:"Expire them. Without this flag, the command only shows them."`
}

// RunConnected prints the tokens, and expires them with --yes.
func (c *tokensExpireCmd) RunConnected(ctx context.Context, s *cli.Session) error {
	tokens, err := findTokens(ctx, s, c.Tokens)
	print := s.PrintTable(tokenRows(tokens))
	errs := []error{err}
	if c.Yes {
		for _, t := range tokens {
			errs = append(errs, s.Admin.ExpireToken(ctx, t))
		}
	} else if len(tokens) > 0 {
		s.Notef("nothing was ended: add --yes to end these tokens")
	}
	return cmp.Or(errors.Join(errs...), print)
}
