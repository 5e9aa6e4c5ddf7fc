package machine

import (
	"fmt"
	"slices"
	"strings"
)

// The offsets of a group that is not used expire all together, and the notes with them. The state stays. So do the
// records that were on their way through a repartition topic, so its end is no place to continue. Its start is, because
// a clean stop trims it.

// The prices of continuing from a time, of continuing from the start of the repartition topics, and of a reset.
const (
	priceOfTime = "Each partition then continues at its first record with a timestamp from TIME on. Processed records from " +
		"there on count twice, in state and output, and unprocessed ones before it are lost. So this is exact only if the " +
		"application had no lag, and the timestamps are right. If in doubt, an earlier TIME loses less and repeats more"
	priceOfStarts = "Processed records that are still in a repartition topic count twice: a few after a stop under traffic, " +
		"or those of the last 30 s before a crash"
	priceOfReset = "That counts no record twice in state, but writes all output again, and the state lacks the records that " +
		"the inputs no longer have"
)

// ExpiryError is the error for an application that has run before, and has no offsets. Only those said what was
// processed, so no remedy is always exact.
func (p *Plan) ExpiryError() error {
	resume, price := p.resetOffsetsCommand(p.Sources, "--to-datetime TIME")+" with the time of the stop", priceOfTime
	if topics := p.Repartitions(); len(topics) > 0 {
		resume += ", and " + p.resetOffsetsCommand(topics, "--to-earliest")
		price += ". " + priceOfStarts
	}
	return fmt.Errorf("it has run before, but the group %q has no offsets, so records would count twice. The group was "+
		"deleted, or was not used for offsets.retention.minutes. There are two choices, and each has a price. "+
		"(1) To keep the state, run %s. %s. (2) To build the state again, run %s. %s",
		p.App, resume, price, p.resetCommandWithoutGroup(), priceOfReset)
}

// ForgottenError is the error for repartition topics that have records but no offsets, after those of the inputs were set.
func (p *Plan) ForgottenError(topics []string) error {
	return fmt.Errorf("the offsets of the group %q were set, but not those of the repartition topics %q, whose records "+
		"may count twice. (1) To keep the state, run %s. %s. (2) To build the state again, run %s. %s", p.App, topics,
		p.resetOffsetsCommand(topics, "--to-earliest"), priceOfStarts, p.resetCommandWithoutGroup(), priceOfReset)
}

func (p *Plan) resetOffsetsCommand(topics []string, to string) string {
	return fmt.Sprintf("'ottla groups reset-offsets %s --topic %s %s --execute'", p.App, strings.Join(topics, " --topic "), to)
}

// resetCommandWithoutGroup is ResetCommand with the internal topics, which the command otherwise learns from the offsets.
func (p *Plan) resetCommandWithoutGroup() string {
	topics := p.Repartitions()
	for _, s := range p.Stores {
		topics = append(topics, s.Topic)
	}
	words := slices.Insert(topics, 0, "ottla streams reset "+p.App)
	return "'" + strings.Join(words, " --delete-topic ") + "'"
}
