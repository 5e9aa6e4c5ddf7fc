//go:build explore

package sdk

import (
	"context"

	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/txn/journal"
)

// session returns the session of a process for a purpose. One goroutine at a time uses each.
func (p *process) session(ctx context.Context, purpose string) (s *txn.Session, err error) {
	if p.w.locked(func() { s = p.sessions[purpose] }); s != nil {
		return s, nil
	}
	s, err = txn.New(ctx, p.cl, purpose+"-"+clientID(p.who), txn.TransactionTimeout(20*sec),
		txn.Producer(p.w.producerLimits))
	if err == nil {
		p.w.locked(func() { p.sessions[purpose] = s })
	}
	return s, err
}

// dropIfFenced does what the class Fenced advises: the next call makes a new session.
func (p *process) dropIfFenced(purpose string, err error) {
	if err != nil && txn.Class(err) == txn.Fenced {
		p.dropSession(purpose)
	}
}

func (p *process) dropSession(purpose string) {
	var s *txn.Session
	if p.w.locked(func() { s = p.sessions[purpose]; delete(p.sessions, purpose) }); s != nil {
		_ = s.Close() // the program has given its transaction up already
	}
}

// hold takes a lock that, unlike a mutex, lets virtual time pass.
func hold(ctx context.Context, lock chan struct{}) (release func(), err error) {
	select {
	case lock <- struct{}{}:
		return func() { <-lock }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (p *process) sessionDo(ctx context.Context, fill func(func(producer.Record) error) error) error {
	release, err := hold(ctx, p.turn)
	if err != nil {
		return err
	}
	defer release()
	s, err := p.session(ctx, "do")
	if err != nil {
		return err
	}
	err = s.Do(ctx, func(ctx context.Context, tx *txn.Tx) error {
		return fill(func(r producer.Record) error { return tx.Submit(ctx, r, nil) })
	})
	p.dropIfFenced("do", err)
	return err
}

// openJournal returns the journal of a process. All processes share its name and its database.
func (p *process) openJournal(ctx context.Context) (j *journal.Journal, err error) {
	release, err := hold(ctx, p.opening)
	if err != nil {
		return nil, err
	}
	defer release()
	w := p.w
	if w.locked(func() { j = p.journal }); j == nil {
		j, err = journal.Open(ctx, p.cl, journal.SQLite(w.database.DB), "shop", journal.Producer(p.w.producerLimits))
		w.locked(func() { p.journal = j })
	}
	return j, err
}

func (p *process) journalDo(ctx context.Context, fill func(func(producer.Record) error) error) error {
	j, err := p.openJournal(ctx)
	if err != nil {
		return err
	}
	return j.Do(ctx, func(_ context.Context, tx *journal.Tx) error {
		return fill(func(r producer.Record) error { return tx.Submit(r) })
	})
}
