package manage

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/when"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// TxnsCmd groups the commands of 'ottla txns'.
type TxnsCmd struct {
	List     txnsListCmd     `cmd:"" help:"List transactional ids."`
	Describe txnsDescribeCmd `cmd:"" help:"Show the producers and open transactions of transactional ids."`
	Hanging  txnsHangingCmd  `cmd:"" help:"Find hanging transactions: open ones that no coordinator knows. They block read_committed consumers."`
	Abort    txnsAbortCmd    `cmd:"" help:"Abort open transactions. Shows them first; --execute aborts them."`
}

// searchFlags say where to look for hanging transactions.
type searchFlags struct {
	Topic      []string `placeholder:"NAME[:P,P...]" sep:"none" help:"Search only these topics or partitions, such as orders or orders:0,3 (may be repeated)."`
	Broker     *int32   `name:"broker-id" placeholder:"ID" help:"Search only partitions with a replica on this broker."`
	MaxTimeout string   `name:"max-transaction-timeout" aliases:"max-timeout" default:"15m" placeholder:"DURATION" help:"Ignore younger transactions. Use transaction.max.timeout.ms of the brokers (default: 15m)."`
}

// search converts the flags. Its errors are usage errors.
func (f *searchFlags) search() (admin.HangingSearch, error) {
	most, err := when.Duration(f.MaxTimeout)
	if err != nil {
		return admin.HangingSearch{}, fmt.Errorf("--max-transaction-timeout: %w", err)
	}
	out := admin.HangingSearch{Broker: f.Broker, MaxTimeout: max(most, time.Nanosecond)}
	for _, arg := range f.Topic {
		parts, whole, err := cli.ParseTopicPartitions(arg)
		if err != nil {
			return out, fmt.Errorf("--topic %s: %w", arg, err)
		}
		out.Partitions = append(out.Partitions, parts...)
		if whole != "" {
			out.Topics = append(out.Topics, whole)
		}
	}
	return out, nil
}

// findHanging returns the hanging transactions. The error for an unknown topic suggests a similar one.
func findHanging(ctx context.Context, s *cli.Session, search admin.HangingSearch) ([]admin.HangingTransaction, error) {
	if b := search.Broker; b != nil { // a search on an unknown broker would wrongly find nothing
		if err := s.BrokerError(ctx, *b); err != nil {
			return nil, err
		}
	}
	rows, err := s.Admin.HangingTransactions(ctx, search)
	if errors.Is(err, errcode.UnknownTopicOrPartition) {
		names := slices.Clone(search.Topics)
		for _, p := range search.Partitions {
			names = append(names, p.Topic)
		}
		_, missing := s.Topics(ctx, names...)
		if missing != nil {
			err = missing
		}
	}
	return rows, err
}

// txnIDs returns the transactional ids of the cluster.
func txnIDs(ctx context.Context, s *cli.Session) (ids []string, _ error) {
	rows, err := s.Admin.ListTransactions(ctx, admin.TransactionFilter{})
	for _, t := range rows {
		ids = append(ids, t.ID)
	}
	return ids, err
}

// describeTxns returns the transactional ids that could be described, and the joined errors of the others.
func describeTxns(ctx context.Context, s *cli.Session, ids []string) ([]admin.Transaction, error) {
	rows, _ := s.Admin.DescribeTransactions(ctx, ids...) // each row has its own error
	var errs []error
	good := rows[:0]
	existing := sync.OnceValues(func() ([]string, error) { return txnIDs(ctx, s) })
	for _, t := range rows {
		if errors.Is(t.Err, errcode.TransactionalIdNotFound) {
			known, _ := existing() // only for a suggestion
			t.Err = cli.NotFound("transactional id", t.ID, known, "see 'ottla txns list'", t.Err)
		}
		if t.Err != nil {
			errs = append(errs, t.Err)
			continue
		}
		good = append(good, t)
	}
	return good, cli.JoinErrors(cli.UniqueErrors(errs))
}

// timeCell returns a cell with a time in UTC, to the millisecond. The zero time gives an empty cell.
func timeCell(t time.Time) any {
	if t.IsZero() {
		return nil
	}
	return t.UTC().Format("2006-01-02T15:04:05.000Z")
}
