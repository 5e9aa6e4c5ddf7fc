package cli

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// route is the address of one side, with the properties that may be used there.
//
// This file has the rule for all commands and for completion: a login goes only to the addresses of its own source,
// and a registry serves only the cluster of its own source. --reuse-login lifts both.
type route struct {
	side         *side
	address      string
	from         *source // of the address
	properties   map[string]string
	tokenCommand string // "" if the login has none
	profile      string // the name of the profile in use, or ""
}

// addressAlone returns properties that have nothing but the address.
func (r route) addressAlone() map[string]string { return map[string]string{r.side.keys[0]: r.address} }

// errNoRegistry is wrapped by the error for a cluster that has no registry in its source.
var errNoRegistry = errors.New("has no schema registry")

// brokerRoute returns where the brokers are.
func (c *Connection) brokerRoute() (route, error) {
	all, err := c.sources()
	if err != nil {
		return route{}, err
	}
	brokers := brokersSource(all)
	if err := c.checkOwnVariable(brokers); err != nil {
		return route{}, err
	}
	return c.routeTo(route{side: brokerSide, from: brokers})
}

// checkOwnVariable returns an error if a file or -X names other brokers than OTTLA_BOOTSTRAP. That variable stands for
// -b, and a file is often passed only for its login, so either may be meant.
func (c *Connection) checkOwnVariable(brokers *source) error {
	own := firstSource(c.read, func(s *source) bool { return s.variable == ownVariable })
	isChosen := c.Bootstrap != "" || brokers.origin > fromFile
	if own == nil || isChosen || brokers.sharesBroker(own) {
		return nil
	}
	return fmt.Errorf("two sources disagree on the cluster: %s (%s) and %s (%s)\nottla: use only one of them, or choose with -b HOST:PORT",
		brokers.shown(brokerSide), brokers.name, own.shown(brokerSide), ownVariable)
}

// brokersSource returns the strongest source that names brokers. The defaults do.
func brokersSource(all []*source) *source {
	return firstSource(all, func(s *source) bool { return s.address(brokerSide) != "" })
}

// registryRoute returns where the registry is.
func (c *Connection) registryRoute() (route, error) {
	all, err := c.sources()
	if err != nil {
		return route{}, err
	}
	brokers := brokersSource(all)
	for _, s := range all[1:] { // -b may only choose a broker of a file or a profile
		if brokers.origin == fromLine && s.isSaved() && s.covers(brokerSide, brokers) {
			brokers = s
		}
	}
	for _, s := range all {
		switch {
		case s.address(registrySide) == "":
		case c.registryFits(s, brokers):
			if err := c.checkCurrentProfile(s, brokers); err != nil {
				return route{from: s}, err
			}
			if err := c.checkOwnRegistry(s, brokers); err != nil {
				return route{}, err
			}
			return c.routeTo(route{side: registrySide, from: s})
		case s.isSaved(): // the user has asked for it, so no weaker source may take its place
			return route{from: s}, misfitError(s, brokers)
		}
	}
	advice := "add -r URL"
	if brokers.profile != nil {
		advice += fmt.Sprintf(", or save it with 'ottla profiles set %s -r URL'", brokers.profile.Name)
	}
	return route{}, fmt.Errorf("cluster %s (%s) %w: %s\nottla: the registry of another source is not used for it, "+
		"because there the same id is another schema",
		brokers.shown(brokerSide), brokers.name, errNoRegistry, advice)
}

// checkOwnRegistry returns an error if a file has a registry for any cluster, and the source of the brokers has another.
func (c *Connection) checkOwnRegistry(registry, brokers *source) error {
	servesAnyCluster := registry.origin == fromFile && !registry.names(brokerSide)
	hasOther := brokers.origin != fromDefaults && brokers.names(registrySide) && !brokers.covers(registrySide, registry)
	if !servesAnyCluster || !hasOther || c.registryOnly {
		return nil
	}
	return fmt.Errorf("two sources disagree on the registry: %s (%s) and %s (%s)\nottla: use only one of them, or choose with -r URL",
		registry.shown(registrySide), registry.name, brokers.shown(registrySide), brokers.name)
}

// checkCurrentProfile returns an error if SCHEMA_REGISTRY_URL would serve a broker of OTTLA_BOOTSTRAP for which the
// current profile has another registry.
func (c *Connection) checkCurrentProfile(registry, brokers *source) error {
	isBare := brokers.origin == fromLine || brokers.variable == ownVariable
	isGuess := registry.origin == fromVariables && isBare && !variableSource(commonVariable).sharesBroker(brokers)
	if !isGuess || c.registryOnly {
		return nil
	}
	name, _ := CurrentProfile() // the command does not use this profile, so a broken one must not stop it
	p, err := LoadProfile(name)
	if err != nil {
		return nil
	}
	current, own := p.source(fromCurrentProfile), registrySide.addressIn(p.Properties)
	agree := current.covers(registrySide, registry)
	if own == "" || agree || !current.sharesBroker(brokers) {
		return nil
	}
	return fmt.Errorf("cluster %s (%s) %w: SCHEMA_REGISTRY_URL is not %s, which %s has for it\n"+
		"ottla: add --profile %s, or name the registry with -r URL",
		brokers.shown(brokerSide), brokers.name, errNoRegistry,
		registrySide.shown(own), current.name, p.Name)
}

func misfitError(s, brokers *source) error {
	return fmt.Errorf("cluster %s (%s) %w: the registry %s of %s is for %s\n"+
		"ottla: add --reuse-login if that is the same cluster, or name the registry with -r URL",
		brokers.shown(brokerSide), brokers.name, errNoRegistry,
		s.shown(registrySide), s.name, s.shown(brokerSide))
}

// registryFits reports whether the registry of s belongs to the brokers in use.
func (c *Connection) registryFits(s, brokers *source) bool {
	namesBrokers := s.names(brokerSide)
	fileHasLogin := brokers.origin == fromFile && len(registrySide.loginKeys(brokers.properties)) > 0
	switch {
	case s.origin == fromVariables && fileHasLogin: // the variable may be left over from other work
		return false
	case s.origin == fromLine, s.sharesBroker(brokers):
		return true
	case s.origin == fromDefaults:
		return c.registryOnly && brokers.origin == fromVariables
	case s.origin == fromVariables && c.registryOnly:
		return true
	case s.origin == fromVariables:
		return !namesBrokers && defaults().sharesBroker(brokers)
	}
	return !namesBrokers || c.ReuseLogin
}

// routeTo merges the properties for the address of to.from. It fails if that would send a login to a stranger.
func (c *Connection) routeTo(to route) (route, error) {
	of, from := to.side, to.from
	to.address = from.address(of)
	to.properties = map[string]string{}
	if empty := c.emptyFlag(of); empty != "" && !c.isOnLine(from) {
		return to, emptyError(empty)
	}
	var owners []*source // of the login in use
	for _, s := range c.read {
		own := maps.Clone(s.properties)
		if hasBrokerSecret(to.properties) { // the login of a stronger source wins
			delete(own, TokenCommandKey)
		}
		maps.DeleteFunc(own, func(key, _ string) bool {
			_, overridden := to.properties[key]
			return overridden || slices.Contains(of.keys, key) || IsTypeKey(key)
		})
		login := of.loginKeys(own)
		urlHasLogin := of == registrySide && strings.Contains(to.address, "@")
		switch {
		case s.origin == fromCurrentProfile && !c.mayLogIn(s, to): // the user has not asked for it
			continue
		case len(login) == 0:
		case urlHasLogin && s.origin > from.origin && !c.ReuseLogin:
			dropLogin(own, of, c.mayLogIn(s, to))
		case !c.mayLogIn(s, to):
			return to, strangerError(s, to, login)
		}
		if len(of.loginKeys(own)) > 0 || (urlHasLogin && s == from) {
			owners = append(owners, s)
		}
		maps.Copy(to.properties, own)
		if s.profile != nil {
			to.profile = s.profile.Name
		}
	}
	for _, s := range owners {
		if err := of.checkDetours(s, to.properties, to.address, s.isLoose(of)); err != nil && !c.ReuseLogin {
			return to, err
		}
	}
	to.properties[of.keys[0]] = to.address
	to.tokenCommand = to.properties[TokenCommandKey]
	delete(to.properties, TokenCommandKey) // no client knows it
	return to, nil
}

// dropLogin removes the properties of a login. A client certificate can stay, because it does not replace a password.
func dropLogin(properties map[string]string, of *side, keepCertificate bool) {
	maps.DeleteFunc(properties, func(key, _ string) bool {
		return of.isLogin(key) && !(keepCertificate && strings.Contains(key, ".ssl."))
	})
}

// mayLogIn reports whether the login of s may go to an address.
func (c *Connection) mayLogIn(s *source, to route) bool {
	if c.ReuseLogin || s.has(to.side, to.address) {
		return true
	}
	// Before Tab, the address that a loose login is meant for may still be missing.
	return s.isLoose(to.side) && (!c.Unfinished || c.isOnLine(to.from))
}

// isLoose reports whether the login of the source is typed for whichever address the command uses.
func (s *source) isLoose(of *side) bool {
	return s.origin == fromLine || (s.origin == fromFile && !s.names(of))
}

// isOnLine reports whether the command line itself names the source.
func (c *Connection) isOnLine(s *source) bool {
	return s.origin <= fromFile || (s.origin == fromNamedProfile && c.Profile != "")
}

// emptyFlag returns a flag that could have named the side's address, and is empty. It returns "" if there is none.
func (c *Connection) emptyFlag(of *side) string {
	for key, value := range c.Property {
		if slices.Contains(of.keys, strings.TrimSpace(key)) && strings.TrimSpace(value) == "" {
			return "-X " + key
		}
	}
	for _, flag := range c.emptyFlags {
		if c.registryOnly || (flag == "registry") == (of == registrySide) {
			return "--" + flag
		}
	}
	return ""
}

func strangerError(s *source, to route, login []string) error {
	own := "names no " + to.side.noun
	if address := s.address(to.side); address != "" {
		own = "is for " + to.side.shown(address)
	}
	return fmt.Errorf("%s has a login (%s) and %s, but the %s is %s (%s). Nothing was sent\n"+
		"ottla: use only one of them, or add --reuse-login to send that login there",
		s.name, strings.Join(login, ", "), own, to.side.noun, to.side.shown(to.address), to.from.name)
}

// CheckMove returns an error if changed has other addresses than the profile, and keeps its login or registry.
// typed has the keys that the user has set again.
func (p *Profile) CheckMove(changed, typed map[string]string) error {
	old := p.source(fromNamedProfile)
	for _, of := range []*side{brokerSide, registrySide} {
		address := of.addressIn(changed)
		kept := slices.DeleteFunc(of.loginKeys(p.Properties), func(key string) bool {
			_, again := typed[key]
			return again || changed[key] == ""
		})
		keepsURLLogin := strings.Contains(address, "@") && of.addressIn(typed) == ""
		if err := of.checkDetours(old, changed, address, false); err != nil && (len(kept) > 0 || keepsURLLogin) {
			return err
		}
		if len(kept) == 0 || old.has(of, address) {
			continue
		}
		owner := "was saved without this " + of.noun // an earlier edit may have removed its address
		if old.names(of) {
			owner = fmt.Sprintf("is for the %s %s", of.noun, old.shown(of))
		}
		return fmt.Errorf("the login of profile %s %s, and would go to %s\n"+
			"ottla: add --reuse-login to keep it, set it again, or remove it with --unset %s", p.Name, owner,
			of.shown(address), strings.Join(kept, ","))
	}
	registry := registrySide.addressIn(p.Properties)
	keepsRegistry := registry != "" && registry == registrySide.addressIn(changed) && registrySide.addressIn(typed) == ""
	if keepsRegistry && !old.sharesBroker(&source{properties: changed}) {
		return fmt.Errorf("the registry %s of profile %s is for its old brokers\nottla: name the registry with -r URL, "+
			"or remove it with --unset schema.registry.url", registrySide.shown(registry), p.Name)
	}
	return nil
}
