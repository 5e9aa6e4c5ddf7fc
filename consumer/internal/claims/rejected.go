package claims

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer/internal/output"
	"github.com/ottla-kafka/ottla/producer"
	producerseam "github.com/ottla-kafka/ottla/producer/seam"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// A broker may reject one record of a transaction, for its size or its content. This file finds the input of that record.

// mostRejections is how many rejections in a row suggest that a topic's config is wrong, and not the records.
const mostRejections = 10

// An input is a record whose output is in a transaction.
type input struct {
	part   *transactionPart
	out    *output.Output
	offset int64
}

// inputs returns those of the transaction, in its order.
func (x *transaction) inputs() (all []input) {
	x.visit(func(in input, _ *producer.Record, _ int) bool {
		if len(all) == 0 || all[len(all)-1] != in {
			all = append(all, in)
		}
		return true
	})
	return all
}

// findRejected follows a transaction that has failed with a rejection, and precedes x.failed. Its error ends the transform.
func (s *sender) findRejected(x *transaction, failure error) error {
	inputs := x.inputs()
	search := output.NewSearch(len(inputs))
	accepting := map[string]bool{}
	for group := search.Next(); group != nil; group = search.Next() {
		trial := s.try(x, inputs, group, accepting)
		if trial.Failure != nil && !producerseam.IsRejection(trial.Failure) {
			break // the next transaction meets that failure too, if it lasts
		}
		search.Tried(trial)
	}

	if len(search.Rejected) == 0 { // as when the config of the topic has just been corrected
		s.unexplained++
		if s.unexplained < mostRejections {
			return nil
		}
		return failure
	}

	for _, i := range slices.Sorted(maps.Keys(search.Rejected)) {
		if err := s.reject(inputs[i], search.Rejected[i], accepting); err != nil {
			return err
		}
	}
	return nil
}

// try makes a trial transaction with some of the inputs. It adds the topics that accept a record to accepting.
func (s *sender) try(x *transaction, inputs []input, group []int, accepting map[string]bool) output.Trial {
	numbers := make(map[input]int, len(group))
	for _, i := range group {
		numbers[inputs[i]] = i
	}
	visit := func(f func(i int, r *producer.Record) bool) {
		x.visit(func(in input, r *producer.Record, _ int) bool {
			i, wanted := numbers[in]
			return !wanted || f(i, r)
		})
	}
	accepted, named, err := s.Writer.Try(s.ctx, func(yield func(*producer.Record, *producer.Ack, bool) bool) {
		visit(func(i int, r *producer.Record) bool { return yield(r, nil, inputs[i].out.Large) })
	})

	trial := output.Trial{Failure: err, Named: map[int]error{}, Open: map[int]bool{}}
	n := 0
	visit(func(i int, r *producer.Record) bool {
		switch {
		case accepted[n]:
			accepting[r.Topic] = true
		case named[n] != nil:
			trial.Named[i] = named[n]
		default:
			trial.Open[i] = true
		}
		n++
		return true
	})
	return trial
}

// reject notes the rejection of one input's output. Its error ends the transform.
func (s *sender) reject(in input, cause error, accepting map[string]bool) error {
	tooLarge := errors.Is(cause, errcode.MessageTooLarge) || errors.Is(cause, errcode.RecordListTooLarge)
	if in.out.Letter && tooLarge && !in.out.Large { // its input may have fitted only with compression
		in.out.Large = true
		return nil
	}

	in.part.held.update(func(p *output.Partition) { p.Reject(in.offset, cause) })
	op, _ := errors.AsType[*client.OpError](cause)
	if in.out.Letter || op == nil {
		return nil
	}
	s.rejectedInARow[op.Topic]++
	if accepting[op.Topic] {
		delete(s.rejectedInARow, op.Topic)
	}
	if s.rejectedInARow[op.Topic] < mostRejections || !s.DeadLettersUnlimited {
		return nil
	}
	return fmt.Errorf("consumer: Transform: topic %s has rejected the output of %d records and accepted none in between, the last "+
		"for %s offset %d; check the config of the topic, or set DeadLettersPerMinute if the records are at fault: %w",
		op.Topic, mostRejections, in.part.of.TopicPartition, in.offset, cause)
}

// noteAccepted follows a committed transaction.
func (s *sender) noteAccepted(x *transaction) {
	if x.hasOutput() {
		s.unexplained = 0
	}
	for _, topic := range x.topics {
		delete(s.rejectedInARow, topic)
	}
}
