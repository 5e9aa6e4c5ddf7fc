package service

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/draw"
	"github.com/ottla-kafka/ottla/txn"
)

// This file follows client/docs/upgrading.md where a default has changed since the last release. A step applies only to
// the programs that its text names, so all others compare the new default with the old one.
//
// Some steps concern no scenario: none recreates a topic, falls behind retention, or commits by hand.

// step adds an option to the upgraded program only. Both sides tell of it, because a report has the release's story.
func step[O any](list []O, words string, option O) []O {
	draw.Say("After the upgrade it sets %s.", words)
	if !upgraded {
		return list
	}
	return append(list, option)
}

// with adds an option to both sides. It is for the steps of earlier upgrades, which the last release needs too.
func with[O any](list []O, words string, option O) []O {
	draw.Say("It sets %s.", words)
	return append(list, option)
}

// maybeDefault adds an option that is the default, for half of the programs.
func maybeDefault(list []consumer.Option, option consumer.Option) []consumer.Option {
	if draw.Chance("dropsDefaults", 0.5) {
		return list
	}
	return append(list, option)
}

// upgradeClient adds the step for a reader of a distant broker. Each scenario runs with a GOMEMLIMIT that gives a budget.
func (p *pod) upgradeClient(list []client.Option, set []string) []client.Option {
	isDistant := p.network.roundTrip+p.network.slowdown.ofFetches() > 100*time.Millisecond
	if !slices.Contains(set, "MemoryBudget") && !p.produces() && isDistant {
		list = with(list, "MemoryBudget(0)", client.MemoryBudget(0))
	}
	return list
}

// withStart adds the options that say where a group or a share group starts.
func (p *pod) withStart(list []consumer.Option) []consumer.Option {
	switch {
	case p.fromLatest:
		return with(list, "From(Latest)", consumer.From(consumer.Latest))
	case p.is("share"): // the group's config has the start
		return list
	}
	return maybeDefault(list, consumer.From(consumer.Earliest))
}

// withIsolation adds the options that say whether a group waits for transactions.
func (p *pod) withIsolation(list []consumer.Option) []consumer.Option {
	switch {
	case p.abortAt > 0:
		return with(list, "Isolation(ReadUncommitted)", consumer.Isolation(consumer.ReadUncommitted))
	case p.noIsolation:
		return list
	}
	return maybeDefault(list, consumer.Isolation(consumer.ReadCommitted))
}

// upgradeRun adds the steps for Run and RunBatches. set has the names of the options that the program has chosen.
func (p *pod) upgradeRun(list []consumer.RunOption, set []string) []consumer.RunOption {
	unmarked := p.unmarked()
	if p.is("share") && p.schemas != nil {
		unmarked += p.undecodable()
	}
	hasLimit := slices.Contains(set, "DeadLettersPerMinute")
	if !hasLimit && unmarked > len(p.items)/12 {
		list, hasLimit = with(list, "DeadLettersPerMinute(0)", consumer.DeadLettersPerMinute(0)), true
	}

	if p.is("share") && !hasLimit {
		add := step[consumer.RunOption]
		if unmarked > 0 { // with bad jobs, the last release needs it too
			add = with
		}
		list = add(list, "DeadLetter", consumer.DeadLetter(deadLetterTopic))
		draw.Say("Its handler returns Unavailable in an outage.")
		p.mu.Lock()
		p.marksOutages = true
		p.mu.Unlock()
	}

	keepsOrder := p.is("RunBatches") && !slices.Contains(set, "Concurrency") && !slices.Contains(set, "RetryTopic")
	if keepsOrder && (p.unmarked() > 0 || p.hasMisfits()) {
		list = with(list, "Concurrency(2)", consumer.Concurrency(2))
	}

	sharesWorkers := p.is("Run") && len(p.topics) > 1 && !slices.Contains(set, "Concurrency")
	failsSlowly := p.network.slowdown.takes >= time.Second && p.schemas != nil && p.undecodable() > 0
	if sharesWorkers && failsSlowly {
		list = with(list, "Concurrency(32)", consumer.Concurrency(32))
	}
	return list
}

// upgradePipe is upgradeRun for Pipe and PipeBatches.
func (p *pod) upgradePipe(list []txn.PipeOption, set []string) []txn.PipeOption {
	if !slices.Contains(set, "DeadLettersPerMinute") && p.unmarked() > 10 {
		list = with(list, "DeadLettersPerMinute(0)", txn.DeadLettersPerMinute(0))
	}
	return list
}

// undecodable returns the number of records that are garbage, or of a type that the service does not read.
func (f *fixture) undecodable() (records int) {
	for _, it := range f.items {
		if it.garbage || f.schemas.roleOf(it) != wanted {
			records++
		}
	}
	return records
}

// hasMisfits reports whether the service's schema cannot read an older version that is written.
func (f *fixture) hasMisfits() bool {
	isOld := func(it *item) bool { return it.version == 1 }
	return f.schemas != nil && f.schemas.readerVersion == 3 && slices.ContainsFunc(f.items, isOld)
}

// unmarked returns the number of records that always fail with an error that is not Permanent.
func (f *fixture) unmarked() (records int) {
	for _, it := range f.items {
		if it.poison && !draw.Chance("Permanent", 0.5) {
			records++
		}
	}
	return records
}
