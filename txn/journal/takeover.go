package journal

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/txn/journal/internal/driver"
)

// Versions 1 and 2 of the tables keep their rows in ottla_journal. Each row belongs to a member, which one process
// holds with a lease, and which has a transactional id. With its records, that process has committed the number of
// their last row as an offset of the group with the same id: the witness. So rows up to the witness are in Kafka.

// member is a row of ottla_journal_member.
type member struct {
	number     int
	generation int64 // rises when another process takes the member
	holder     string
	expires    int64 // 0 if it is released
	isValid    bool
}

// members returns those that are not released, or have rows.
func (s sqlStore) members(ctx context.Context, name string) (all []member, err error) {
	var exist bool
	err = s.query(ctx, scanInto(&exist), `SELECT `+s.hasTable("ottla_journal_member")+` AND `+s.hasTable("ottla_journal"))
	if err != nil || !exist {
		return nil, err
	}
	err = s.scan(ctx, s.db, func(ctx context.Context, q driver.Querier) error {
		all = nil
		return q.Query(ctx, func(found driver.Row) error {
			var m member
			err := found.Scan(&m.number, &m.generation, &m.holder, &m.expires, &m.isValid)
			all = append(all, m)
			return err
		}, `SELECT number, generation, holder, expires, expires >= `+s.now+` FROM ottla_journal_member m WHERE name = $1
			AND (expires <> 0 OR EXISTS (SELECT 1 FROM ottla_journal j WHERE j.name = m.name AND j.member = m.number)) ORDER BY number`, name)
	})
	if stateOf(err) == "42501" {
		err = fmt.Errorf("%w; while the tables of v0.7.0 exist, the role needs SELECT and UPDATE on ottla_journal_member, "+
			"and SELECT and DELETE on ottla_journal", err)
	}
	return all, err
}

func (s sqlStore) running(ctx context.Context, name string) (processes []string, err error) {
	all, err := s.members(ctx, name)
	for _, m := range all {
		if m.isValid {
			processes = append(processes, processOf(m.holder))
		}
	}
	return slices.Compact(processes), err
}

func (s sqlStore) awaitEnd(ctx context.Context, name string) (renewing []string, err error) {
	var first map[int]int64 // the ends of the leases
	for {
		all, err := s.members(ctx, name)
		valid := map[int]int64{}
		for _, m := range all {
			if !m.isValid {
				continue
			}
			valid[m.number] = m.expires
			if first != nil && first[m.number] != m.expires {
				renewing = append(renewing, processOf(m.holder))
			}
		}
		if err != nil || len(valid) == 0 || len(renewing) > 0 {
			return slices.Compact(renewing), err
		}
		first = valid
		if err := wait.Sleep(ctx, 100*time.Millisecond); err != nil {
			return nil, fmt.Errorf("a process of v0.7.0 or earlier still has its lease: %w", err)
		}
	}
}

// errOlderRelease is for processes of the predecessor. They send their own rows, in no order with those of the outbox.
func errOlderRelease(processes []string) error {
	return fmt.Errorf("v0.7.0 or earlier is running with this journal (%s), so records with the same key can change places: "+
		"stop all of its processes, and then start the new ones", strings.Join(processes, ", "))
}

func (s sqlStore) abandoned(ctx context.Context, name string) (bool, error) {
	all, err := s.members(ctx, name)
	return slices.ContainsFunc(all, func(m member) bool { return !m.isValid }), err
}

func (s sqlStore) takeOver(ctx context.Context, j *Journal) error {
	all, err := s.members(ctx, j.name)
	for _, m := range all {
		if err == nil && !m.isValid {
			err = (&takeover{sqlStore: s, j: j, member: m}).run(ctx)
		}
	}
	if err == nil || errors.Is(err, errTaken) {
		return nil
	}
	return fmt.Errorf("taking over the rows of ottla_journal: %w", err)
}

var errTaken = errors.New("another process has taken the member")

// takeover moves the rows of one member. It can stop at any step, and the next one continues.
type takeover struct {
	sqlStore
	j *Journal
	member
	witnesses map[string]int64 // by topic; nil until there is a row
	sent      int64            // the highest witness of the topics of the rows so far
}

// takeoverPage keeps a statement's arguments below the limits of the databases.
const takeoverPage = 200

// formerNumbers moves the rows' numbers below all that the outbox draws, whatever has happened to the sequence.
const formerNumbers = -1 << 62

func (t *takeover) run(ctx context.Context) error {
	// This waits for the member's open transactions, and afterwards it gets no more rows. Its lease stays expired, so
	// that no Open takes this process for one of the predecessor.
	n, err := t.exec(ctx, `UPDATE ottla_journal_member SET generation = generation + 1, holder = $1, expires = 1
		WHERE name = $2 AND number = $3 AND generation = $4`, t.j.holder, t.j.name, t.number, t.generation)
	if err != nil || n == 0 {
		return cmp.Or(err, errTaken)
	}
	t.generation++

	for after := int64(0); ; {
		rows, err := t.page(ctx, after)
		if err != nil {
			return err
		}
		if len(rows) > 0 && t.witnesses == nil {
			t.j.log.Info("kafka journal: taking over the rows of an earlier release", "name", t.j.name, "process", processOf(t.holder))
			t.witnesses, err = t.j.kafka.witnesses(ctx, t.number, t.j.mark())
			if err != nil {
				return err
			}
		}
		if err := t.move(ctx, after, rows); err != nil || len(rows) == 0 {
			return err
		}
		after = rows[len(rows)-1].n
	}
}

type formerRow struct {
	n, created int64
	records    []byte
}

func (t *takeover) page(ctx context.Context, after int64) (rows []formerRow, err error) {
	err = t.scan(ctx, t.db, func(ctx context.Context, q driver.Querier) error {
		rows = nil
		return q.Query(ctx, func(found driver.Row) error {
			var r formerRow
			err := found.Scan(&r.n, &r.created, &r.records)
			rows = append(rows, r)
			return err
		}, `SELECT n, created, records FROM ottla_journal WHERE name = $1 AND member = $2 AND n > $3 AND part = 1 ORDER BY n LIMIT $4`,
			t.j.name, t.number, after, takeoverPage)
	})
	return rows, err
}

// move deletes a page, and copies its unsent rows, in one transaction. Without rows, it releases the member.
func (t *takeover) move(ctx context.Context, after int64, rows []formerRow) error {
	expires, last := 0, after
	if len(rows) > 0 {
		expires, last = 1, rows[len(rows)-1].n
	}
	insert, args := t.copies(rows)
	return t.atomically(ctx, t.db, func(ctx context.Context, q driver.Querier) error {
		n, err := q.Exec(ctx, `UPDATE ottla_journal_member SET expires = $1 WHERE name = $2 AND number = $3 AND generation = $4 AND holder = $5`,
			expires, t.j.name, t.number, t.generation, t.j.holder)
		if err != nil || n == 0 {
			return cmp.Or(err, errTaken)
		}
		if len(rows) == 0 { // a database that has gone back meanwhile has earlier rows again, and the next takeover finds them
			_, err = q.Exec(ctx, `DELETE FROM ottla_journal WHERE name = $1 AND member = $2 AND part <> 1`, t.j.name, t.number)
			return err
		}
		n, err = q.Exec(ctx, `DELETE FROM ottla_journal WHERE name = $1 AND member = $2 AND n > $3 AND n <= $4`, t.j.name, t.number, after, last)
		if err != nil || n == 0 || insert == "" { // with none, an attempt without a response has moved them
			return err
		}
		_, err = q.Exec(ctx, insert, args...)
		return err
	})
}

// copies returns the insert of the rows that are not in Kafka, or "". An id is a hash of the row, so the receipts name
// it again after the restore of a backup from before the takeover.
func (t *takeover) copies(rows []formerRow) (insert string, args []any) {
	keys := make([][]byte, len(rows))
	for i, r := range rows {
		records, _ := decode(nil, r.records) // the sender holds a damaged row
		for _, record := range records {
			keys[i] = appendKey(keys[i], &record)
			t.sent = max(t.sent, t.witnesses[record.Topic])
		}
	}

	var values []string
	args = []any{t.j.name}
	for i, r := range rows {
		if r.n <= t.sent {
			continue
		}
		id := sha256.Sum256(append(fmt.Appendf(nil, "%s %d %d %d ", t.j.mark(), t.number, r.n, r.created), r.records...))
		at := len(args)
		values = append(values, fmt.Sprintf(`($1, $%d, %d, %d, $%d, $%d)`, at+1, formerNumbers+r.n, r.created, at+2, at+3))
		args = append(args, id[:16], keys[i], append([]byte{}, r.records...))
	}
	if len(values) == 0 {
		return "", nil
	}
	return `INSERT INTO ottla_outbox (name, id, n, created, keys, records) VALUES ` + strings.Join(values, ", ") + ` ON CONFLICT DO NOTHING`, args
}

// witnesses ignores offsets with another mark, which belong to tables that were dropped.
func (k brokers) witnesses(ctx context.Context, member int, mark string) (map[string]int64, error) {
	s, err := txn.New(ctx, k.cl, fmt.Sprintf("journal-%s-%d", k.name, member), k.opts...)
	if err != nil {
		return nil, err
	}
	session{s: s}.close()
	found, err := admin.New(k.cl).ListGroupOffsets(ctx, s.ID()) // waits for open transactions
	all := map[string]int64{}
	for _, o := range found {
		if o.Metadata == mark {
			all[o.Topic] = max(all[o.Topic], o.Offset)
		}
	}
	return all, err
}
