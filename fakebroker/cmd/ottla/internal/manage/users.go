package manage

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"golang.org/x/term"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/wire/text"
)

// UsersCmd groups the commands for SCRAM users.
type UsersCmd struct {
	List   usersListCmd   `cmd:"" aliases:"describe" help:"List the SCRAM users."`
	Set    usersSetCmd    `cmd:"" aliases:"create,add" help:"Create a user, or give it a new password. Reads the password from stdin."`
	Delete usersDeleteCmd `cmd:"" help:"Delete users. Shows them first; --yes deletes them."`
}

// usersListCmd prints a row for each user.
type usersListCmd struct {
	cli.TableCmd
	Users []string `arg:"" optional:"" name:"user" help:"User names. Default: all."`
}

func userTable(users []admin.User) *cli.Table {
	t := cli.NewTable("user", "mechanisms", "iterations")
	for _, u := range users {
		if u.Err == nil {
			names := make([]string, len(u.Mechanisms))
			for i, m := range u.Mechanisms {
				names[i] = m.String()
			}
			t.Add(u.Name, names, u.Iterations)
		}
	}
	return t
}

// RunConnected lists users by name.
func (c *usersListCmd) RunConnected(ctx context.Context, s *cli.Session) error {
	users, err := s.Admin.DescribeUsers(ctx, c.Users...)
	return s.Show(userTable(users), err)
}

// usersSetCmd sets a password.
type usersSetCmd struct {
	cli.Connection
	User      string   `arg:"" help:"User name."`
	Mechanism []string `placeholder:"NAME" help:"Only for this mechanism, SCRAM-SHA-256 or SCRAM-SHA-512 (may be repeated). Default: both."`
}

// Run reads the password from stdin, because other users of the machine can see a command line.
func (c *usersSetCmd) Run(ctx context.Context, io cli.Streams) error {
	var mechanisms []admin.ScramMechanism
	known := []admin.ScramMechanism{admin.ScramSHA256, admin.ScramSHA512}
	for _, name := range c.Mechanism {
		i := slices.IndexFunc(known, func(m admin.ScramMechanism) bool { return strings.EqualFold(m.String(), name) })
		if i < 0 {
			return cli.Usagef("users set: --mechanism %s: expected SCRAM-SHA-256 or SCRAM-SHA-512", name)
		}
		mechanisms = append(mechanisms, known[i])
	}
	password, err := readPassword(io)
	if err != nil {
		return cli.Usagef("users set: stdin: %w", err)
	}
	if password == "" {
		return cli.Usagef("users set: there is no password on stdin: write it there, as in 'ottla users set alice < password.txt'")
	}
	return c.WithSession(ctx, io, func(s *cli.Session) error { return s.Admin.SetPassword(ctx, c.User, password, mechanisms...) })
}

// readPassword returns the first line of stdin. On a terminal it prompts, and shows nothing of what is typed.
func readPassword(std cli.Streams) (string, error) {
	if keyboard, ok := std.In.(*os.File); ok && cli.IsTerminal(keyboard) {
		// In raw mode Ctrl-C is a key, so it cannot end the command while the echo is off.
		before, err := term.MakeRaw(int(keyboard.Fd()))
		if err != nil {
			return "", err
		}
		defer term.Restore(int(keyboard.Fd()), before)
		both := struct {
			io.Reader
			io.Writer
		}{keyboard, cli.Unescaped(std.Err)}
		password, err := term.NewTerminal(both, "").ReadPassword("Password: ")
		if err == io.EOF { // Ctrl-C or Ctrl-D
			fmt.Fprint(both, "\r\n")
			err = cli.ErrInterrupted
		}
		return password, err
	}

	lines := bufio.NewScanner(text.NewReader(std.In))
	if !lines.Scan() && errors.Is(lines.Err(), bufio.ErrTooLong) {
		return "", errors.New("the first line is longer than 64 KiB: expected a password")
	}
	if err := cmp.Or(lines.Err(), text.Check(lines.Bytes())); err != nil {
		return "", err
	}
	return strings.TrimRight(lines.Text(), "\r"), nil
}

// usersDeleteCmd deletes users, after it has shown them.
type usersDeleteCmd struct {
	cli.TableCmd
	Users []string `arg:"" name:"user" help:"User names."`
	Yes   bool     `short:"y" aliases:"execute" help:"Delete them. Without this flag, the command only shows them."`
}

// RunConnected prints the users, and deletes them with --yes.
func (c *usersDeleteCmd) RunConnected(ctx context.Context, s *cli.Session) error {
	users, err := s.Admin.DescribeUsers(ctx, c.Users...)
	print := s.PrintTable(userTable(users))
	if c.Yes {
		_, err = s.Admin.DeleteUsers(ctx, c.Users...)
	} else if len(users) > 0 {
		s.Notef("nothing was deleted: add --yes to delete these users")
	}
	return cmp.Or(err, print)
}
