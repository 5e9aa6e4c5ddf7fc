package machine

import "time"

// This file keeps the failure of a record from the other records of its batch.

// partial reports whether records may fail alone.
func (c *Config) partial() bool { return c.Partial && !c.Transactional }

// hasYoungRecords reports whether some records of an expired batch have time left.
func (b *Batch) hasYoungRecords(now time.Time, cfg *Config) bool {
	return cfg.partial() && now.Before(b.Newest.Add(cfg.DeliveryTimeout))
}

// expireOldRecords fails the records of b that have had their delivery.timeout.ms.
func (b *Batch) expireOldRecords(v Verdict, eff *Effects) {
	v.Batch = b
	v.Partial = true
	v.Outcome = Unknown
	if b.Withdrawable() {
		v.Outcome = NotWritten
		b.rewriting = true
	}
	eff.Verdicts = append(eff.Verdicts, v)
}

// canSpareRecords reports whether a batch that was refused because of a record is worth another attempt.
//
// Brokers name the records since Kafka 2.4 (KIP-467). Without names, a grown batch is halved until it has batch.size.
// Going on to single records would take two requests for each, if all are invalid.
func (b *Batch) canSpareRecords(res *Result) bool {
	named := res.Complaint.named(b.Count)
	someAreGood := named < int(b.Count) && (named > 0 || b.Grown)
	return someAreGood && !b.probe
}

// spareGoodRecords has the named records removed from a refused batch, or else has it split.
func (b *Batch) spareGoodRecords(res *Result, eff *Effects) {
	b.retryWithoutCounting()
	if res.Complaint.named(b.Count) == 0 {
		b.split(eff)
		return
	}
	v := Verdict{Batch: b, Partial: true, Outcome: NotWritten, Code: res.Code, Result: *res}
	if b.maybeWritten { // the topic's configs may have allowed the earlier attempt
		v.Outcome = Unknown
		b.whole = new(splitInDoubt)
	}
	b.state = waiting
	b.rewriting = true
	eff.Verdicts = append(eff.Verdicts, v)
}

// named returns how many records of a batch of count records the complaint names. c may be nil.
func (c *Complaint) named(count int32) int {
	if c == nil {
		return 0
	}
	seen := map[int32]bool{}
	for _, e := range c.Records {
		if e.Index >= 0 && e.Index < count {
			seen[e.Index] = true
		}
	}
	return len(seen)
}
