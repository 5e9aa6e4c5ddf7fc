package facts

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/internal/lazy"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/shown"
	"github.com/ottla-kafka/ottla/wire/text"
)

// Each explain function gets the affected partitions. It names the first one, and counts the others.

func explainNoLeader(_ GroupSample, in []PartitionSample) Cause {
	return Cause{
		Text:    fmt.Sprintf("Partition %v has no leader, so it cannot be read%s.", in[0].TopicPartition, andMore(in)),
		Next:    "Start a broker that has one of its replicas.",
		Command: command("topics describe", in[0].Topic),
	}
}

func explainTransaction(_ GroupSample, in []PartitionSample) Cause {
	p, t := in[0], in[0].transaction
	stops := fmt.Sprintf("stops read_committed consumers at offset %d of %v%s", t.Offset, p.TopicPartition, andMore(in))
	if t.Hanging {
		return Cause{
			Text:    fmt.Sprintf("An open transaction of %s, which no coordinator reports, %s.", t.Owner(), stops),
			Next:    "A reset does not help. Check whether the transaction hangs: then no timeout ends it.",
			Command: "ottla txns hanging --topic=" + shellWord(fmt.Sprint(p.Topic, ":", p.Partition)),
		}
	}
	return Cause{
		Text: fmt.Sprintf("The transaction of %q has been open for %s, and %s.", t.ID, shown.Seconds(t.Age.Seconds()), stops),
		Next: fmt.Sprintf("A reset does not help. This is normal if the producer commits seldom, as Flink does. "+
			"Otherwise check that producer: after its timeout of %s, Kafka discards the transaction's records.",
			shown.Seconds(t.Timeout.Seconds())),
		Command: command("txns describe", t.ID),
	}
}

func explainWaitingKey(_ GroupSample, in []PartitionSample) Cause {
	p := in[0]
	r, _ := p.waitingRecord()
	key := "A key"
	if p.key != "" {
		key = fmt.Sprintf("The key %q", p.key)
	}
	why := "where the handler has failed " + shown.Count(r.Attempts, "time")
	if r.Attempts == 0 {
		why = "and has not moved for " + shown.Seconds(p.Stalled.Seconds())
	}
	return Cause{
		Text:    fmt.Sprintf("%s waits at offset %d of %v, %s%s.", key, r.Offset, p.TopicPartition, why, andMore(in)),
		Next:    "Look at the consumer's log and at the record. Then mend the handler, or skip the record.",
		Command: showRecord(p.TopicPartition, r.Offset),
	}
}

func explainNoMembers(g GroupSample, _ []PartitionSample) Cause {
	next := "Start its consumers, or look in their logs for why they cannot join."
	if g.Type == admin.ClassicGroup && g.ProtocolType == "" { // no member has ever joined
		next = "Start its consumers, unless they assign their own partitions, as Flink does."
	}
	return Cause{Text: "The group has no members.", Next: next}
}

func explainRebalance(g GroupSample, _ []PartitionSample) Cause {
	return Cause{
		Text:    fmt.Sprintf("The group is in a rebalance (%s, %s).", g.State, shown.Count(len(g.Members), "member")),
		Next:    "If that lasts or repeats, look for a member that restarts or has a slow handler.",
		Command: command("groups members", g.ID),
	}
}

func explainStall(g GroupSample, in []PartitionSample) Cause {
	p, owner := in[0], "its consumer"
	for _, m := range g.Members {
		if slices.Contains(m.Assigned, p.TopicPartition) {
			owner = fmt.Sprintf("the client %q on %s", m.ClientID, text.Escape(strings.TrimPrefix(m.Host, "/")))
		}
	}
	where := fmt.Sprint("at offset ", p.Committed)
	if p.Committed < 0 {
		where = "without a committed offset"
	}
	return Cause{
		Text: fmt.Sprintf("Partition %v has stood still %s for at least %s, although records wait%s.",
			p.TopicPartition, where, shown.Seconds(p.Stalled.Seconds()), andMore(in)),
		Next:    fmt.Sprintf("Look at the log of %s, and at the next record. A pause or a retry delay also looks like this.", owner),
		Command: showRecord(p.TopicPartition, p.position()),
	}
}

func explainFastInput(g GroupSample, in []PartitionSample) Cause {
	var sum Rates
	for _, p := range in {
		sum.Written += p.Outpaced.Written
		sum.Finished += p.Outpaced.Finished
	}
	sum = cmp.Or(g.Outpaced, sum)
	where, next := shown.Count(len(in), "partition"), "Run more handlers or members, or make the handler faster."
	if len(in) == 1 {
		where, next = in[0].TopicPartition.String(), "Make the handler faster, or spread the keys over more partitions."
	}
	return Cause{
		Text: fmt.Sprintf("The input is faster than the group: %s records a second arrive in %s, and it finishes %s.",
			shown.Rounded(sum.Written), where, shown.Rounded(sum.Finished)),
		Next: next,
	}
}

func explainDeletedOffset(_ GroupSample, in []PartitionSample) Cause {
	p := in[0]
	return Cause{
		Text: fmt.Sprintf("Retention or a deletion has passed the committed offset %d of %v, which now starts at %d%s.",
			p.Committed, p.TopicPartition, p.Start, andMore(in)),
		Next: "Reset that offset, or auto.offset.reset decides where the group continues. Consider a longer retention.",
	}
}

func explainUnreadTopic(in []PartitionSample) Cause {
	var lag int64
	topics := map[string]bool{}
	for _, p := range in {
		lag += p.Lag
		topics[p.Topic] = true
	}
	names := in[0].Topic
	if len(topics) > 1 {
		names += " and " + shown.Count(len(topics)-1, "more topic")
	}
	return Cause{
		Kind: unreadTopic,
		Text: fmt.Sprintf("No member subscribes to %s, whose committed offsets add %s to the lag.", names, shown.Number(lag)),
		Next: "If that is a mistake, correct the consumers' topics. Otherwise ignore this lag, " +
			"or remove it with the command 'groups delete-offsets'.",
	}
}

func andMore(in []PartitionSample) string {
	if len(in) == 1 {
		return ""
	}
	return fmt.Sprintf(" (1 of %s)", shown.Count(len(in), "such partition"))
}

func showRecord(tp admin.TopicPartition, offset int64) string {
	return command(fmt.Sprintf("consume -o %d:%d -n 1", tp.Partition, offset), tp.Topic)
}

// command returns a line of ottla with a name that any client may have chosen.
func command(words, name string) string {
	if strings.HasPrefix(name, "-") {
		words += " --"
	}
	return "ottla " + words + " " + shellWord(name)
}

// WithFlags returns the causes with connection flags in their commands, so that a pasted one reaches the same cluster.
func WithFlags(causes []Cause, flags string) []Cause {
	causes = slices.Clone(causes)
	for i, c := range causes {
		own := flags
		if !strings.HasPrefix(c.Command, "ottla consume ") { // the others refuse a registry
			own = withoutRegistry(flags)
		}
		words, name, hasDashes := strings.Cut(c.Command, " -- ")
		if hasDashes && !strings.Contains(words, "'") { // otherwise they are part of a name
			causes[i].Command = words + " " + own + " -- " + name
		} else if c.Command != "" {
			causes[i].Command += " " + own
		}
	}
	return causes
}

// quotedWord matches one word of a line for a shell.
var quotedWord = lazy.Regexp(`(?:'[^']*'|"(?:\\.|[^"])*"|\\.|\S)+`)

// withoutRegistry removes -r or --registry, with its value, from flags that are quoted for a shell.
func withoutRegistry(flags string) string {
	var kept []string
	for words := quotedWord().FindAllString(flags, -1); len(words) > 0; words = words[1:] {
		switch word := words[0]; {
		case len(words) > 1 && (word == "-r" || word == "--registry"):
			words = words[1:]
		case !strings.HasPrefix(word, "-r") && !strings.HasPrefix(word, "--registry="):
			kept = append(kept, word)
		}
	}
	return strings.Join(kept, " ")
}

func shellWord(name string) string { return shown.ShellLine(text.Escape(name)) }
