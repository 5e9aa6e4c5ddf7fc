package profiles

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/lazy"
)

// Cmd groups the commands of 'ottla profiles'.
type Cmd struct {
	List     listCmd     `cmd:"" help:"List profiles."`
	Set      setCmd      `cmd:"" aliases:"create,add" help:"Create a profile, or change its settings."`
	Use      useCmd      `cmd:"" help:"Make a profile the current one."`
	Describe describeCmd `cmd:"" aliases:"show,print" help:"Show the settings of a profile, without secrets."`
	Delete   deleteCmd   `cmd:"" help:"Delete a profile. Shows its file first; --yes deletes it."`
}

// Help is the long text of --help.
func (*Cmd) Help() string {
	return `A profile holds the addresses, TLS settings and logins of a cluster and its schema registry.

    ottla profiles set prod --command-config client.properties
    ottla topics list --profile prod
    ottla profiles use prod

Commands use the current profile only if nothing else names a cluster:
-b, --command-config, OTTLA_BOOTSTRAP or KAFKA_BOOTSTRAP_SERVERS.
A profile's login goes only to its own addresses, unless you add --reuse-login.`
}

type listCmd struct{ cli.OutputFlag }

// Run prints a row for each profile. A file that cannot be read does not hide the others.
func (c *listCmd) Run(io cli.Streams) error {
	names, err := cli.ProfileNames()
	current, unreadable := cli.CurrentProfile()
	errs := []error{err, unreadable}
	t := cli.NewTable("profile", "current", "bootstrap", "security", "registry")
	for _, name := range names {
		p, err := cli.LoadProfile(name)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		cell := func(key string) any { return cli.NilIfEmpty(shownValue(key, p.Properties[key])) }
		t.Add(name, name == current, cell("bootstrap.servers"), cell("security.protocol"), cell("schema.registry.url"))
	}
	return io.Show(t, cli.JoinErrors(errs))
}

type setCmd struct {
	Name          string            `arg:"" name:"profile" help:"Name of the profile, such as prod."`
	Bootstrap     string            `name:"bootstrap-server" short:"b" aliases:"brokers" placeholder:"HOST:PORT,..." help:"Brokers to connect to."`
	CommandConfig string            `placeholder:"FILE" help:"Copy the properties of this file. It keeps secrets out of the shell's history."`
	Property      map[string]string `short:"X" placeholder:"KEY=VALUE" mapsep:"none" help:"Set a client property (may be repeated)."`
	Registry      string            `short:"r" placeholder:"URL" help:"Schema registry."`
	TokenCommand  string            `placeholder:"COMMAND" help:"Program that prints an OAuth token for the brokers."`
	Unset         []string          `placeholder:"KEY" help:"Remove a property (may be repeated)."`
	cli.ReuseFlag
	cli.TypeFlags
}

// Run merges the flags into the profile. It saves only settings that a client accepts.
func (c *setCmd) Run(io cli.Streams, line *kong.Context) error {
	p, err := cli.LoadProfile(c.Name)
	if errors.Is(err, fs.ErrNotExist) {
		p, err = cli.NewProfile(c.Name)
	}
	if err == nil {
		isCreate := !slices.Contains(line.Args[:2], "set")
		err = c.change(p, isCreate)
	}
	if err == nil {
		err = cli.CheckProperties(io, p.Properties)
	}
	if err != nil {
		return cli.Usagef("%w\nottla: the profile was not saved", err)
	}
	if err := p.Save(); err != nil {
		return err
	}
	io.Notef("saved %s; try it with 'ottla doctor --profile %s'", p.File, p.Name)
	return nil
}

// change applies the flags to p. The aliases create and add leave an existing profile as it is.
func (c *setCmd) change(p *cli.Profile, isCreate bool) error {
	typed := map[string]string{}
	if c.CommandConfig != "" {
		file, err := cli.ReadProperties(c.CommandConfig)
		if err != nil {
			return fmt.Errorf("--command-config: %w", err)
		}
		maps.Copy(typed, file)
	}
	for key, value := range c.Property {
		typed[strings.TrimSpace(key)] = value
	}
	if err := cli.RefuseTokenCommand(typed); err != nil {
		return fmt.Errorf("-X: %w", err)
	}
	if c.TokenCommand != "" {
		command, err := withAbsoluteProgram(c.TokenCommand)
		if err != nil {
			return err
		}
		typed[cli.TokenCommandKey] = command
	}
	cli.FoldRegistryURL(typed)
	if c.Registry != "" {
		typed["schema.registry.url"] = c.Registry
	}
	changed := maps.Clone(p.Properties)
	if err := c.apply(changed, typed); err != nil {
		return err
	}
	if err := c.SaveTypes(changed); err != nil {
		return err
	}
	if isCreate && len(p.Properties) > 0 && !maps.Equal(changed, p.Properties) {
		return fmt.Errorf("profile %s exists: change it with 'ottla profiles set', or delete it first", p.Name)
	}
	if err := p.CheckMove(changed, typed); err != nil && !c.ReuseLogin {
		return err
	}
	p.Properties = changed
	return nil
}

// withAbsoluteProgram replaces a program such as ./token.sh by its full path. In another directory, the profile would
// run another program.
func withAbsoluteProgram(command string) (string, error) {
	words, err := cli.SplitCommand(command)
	if err != nil || filepath.IsAbs(words[0]) || filepath.Base(words[0]) == words[0] {
		return command, err
	}
	words[0], err = filepath.Abs(words[0])
	for i, word := range words {
		words[i] = "'" + strings.ReplaceAll(word, "'", `'"'"'`) + "'"
	}
	return strings.Join(words, " "), err
}

func (c *setCmd) apply(properties, typed map[string]string) error {
	for _, key := range c.Unset {
		if _, ok := properties[key]; !ok {
			return cli.NotFound("property", key, slices.Sorted(maps.Keys(properties)), "", nil)
		}
		delete(properties, key)
	}
	maps.Copy(properties, typed)
	brokers := cmp.Or(c.Bootstrap, c.Property["bootstrap.servers"], properties["metadata.broker.list"],
		properties["bootstrap.servers"])
	if brokers == "" {
		return errors.New("a profile needs brokers: add -b HOST:PORT")
	}
	delete(properties, "metadata.broker.list") // librdkafka's name
	properties["bootstrap.servers"] = brokers
	for key, value := range properties { // the profile is used from any directory
		if !strings.HasSuffix(key, ".location") && !strings.HasSuffix(key, ".file") &&
			!strings.HasPrefix(key, "java.security.") {
			continue
		}
		if _, err := os.Stat(strings.TrimSpace(value)); err == nil {
			properties[key], err = filepath.Abs(strings.TrimSpace(value))
			if err != nil {
				return err
			}
		}
	}
	return nil
}

type useCmd struct {
	Name string `arg:"" optional:"" name:"profile" help:"Name of the profile."`
	None bool   `help:"Use no profile by default."`
}

// Run sets the current profile, and warns of variables that would win over it.
func (c *useCmd) Run(io cli.Streams) error {
	if c.None == (c.Name != "") {
		return cli.Usagef("profiles use: name a profile, or use --none")
	}
	if c.None {
		return cli.SetCurrentProfile("")
	}
	if _, err := cli.LoadProfile(c.Name); err != nil {
		return err
	}
	if os.Getenv("SCHEMA_REGISTRY_URL") != "" {
		io.Notef("SCHEMA_REGISTRY_URL is set, and wins over the current profile " +
			"in 'ottla registry': unset it")
	}
	variables := []string{"OTTLA_PROFILE", "OTTLA_BOOTSTRAP", "KAFKA_BOOTSTRAP_SERVERS"}
	for _, variable := range variables {
		if os.Getenv(variable) != "" {
			io.Notef("%s is set, and wins over the current profile: unset it", variable)
		}
	}
	return cli.SetCurrentProfile(c.Name)
}

type describeCmd struct {
	cli.OutputFlag
	Name string `arg:"" name:"profile" help:"Name of the profile."`
}

// Run prints the properties by key.
func (c *describeCmd) Run(io cli.Streams) error {
	p, err := cli.LoadProfile(c.Name)
	if err != nil {
		return err
	}
	t := cli.NewTable("property", "value")
	for _, key := range slices.Sorted(maps.Keys(p.Properties)) {
		t.Add(key, shownValue(key, p.Properties[key]))
	}
	return io.PrintTable(t)
}

// publicKey matches the keys that are known to hold no secret. The values of all others are hidden.
var publicKey = lazy.Regexp(`^(bootstrap\.servers|acks|(client|group|transactional)\.id|` +
	`client\.rack|client\.dns\.lookup)$|` +
	`\.(protocols?|mechanisms?|type|location|algorithm|source|username|level|reset|ms|bytes|size)$`)

func shownValue(key, value string) string {
	switch {
	case value == "" || publicKey().MatchString(key) || cli.IsTypeKey(key):
		return value
	case strings.HasSuffix(key, ".url") && !strings.ContainsAny(value, "@?"): // no login, and no token in a query
		return value
	}
	return "(hidden)"
}

type deleteCmd struct {
	Name string `arg:"" name:"profile" help:"Name of the profile."`
	Yes  bool   `short:"y" aliases:"execute" help:"Delete it. Without this flag, the command only shows its file."`
}

// Run also deletes a profile whose file cannot be parsed.
func (c *deleteCmd) Run(io cli.Streams) error {
	p, err := cli.NewProfile(c.Name)
	if err != nil {
		return cli.UsageError(err)
	}
	if c.Yes {
		return p.Delete()
	}
	if _, err := cli.LoadProfile(c.Name); errors.Is(err, fs.ErrNotExist) {
		return err
	}
	io.Notef("nothing was deleted: add --yes to delete %s", p.File)
	return nil
}
