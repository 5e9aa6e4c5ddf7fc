package journal

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net/url"
	"sync"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/wire"
)

// The rows of ottla_journal_position, in version 2 of the tables:
//
//	topic           part   incarnation   next
//	orders          -1     billing       0      the group that owns the rows "orders": the first that has read the topic
//	orders          3      topic id      17     the position of that group
//	orders/audit    3      topic id      12     the position of another group
//
// Version 1 has only rows of the second kind, and one insert makes version 2 of it. No column changes, so an upgrade
// needs no right to alter tables, and old and new processes of one group can run side by side.
//
// Rows with the topic "/sender" are left from v0.6.0 and v0.7.0, and nothing reads them.

// position is a group's next offset in one partition, as the database stores it.
type position struct {
	key         string // for the column topic; see positionKey
	partition   int32
	incarnation string // the id of the topic; empty if brokers have none
	next        int64
}

// progress is what Pipe has seen of a partition's stored position, in this process or in the one that wrote the note. A
// database that has gone back has a lower one, and has lost the changes of the records between the two.
type progress struct {
	incarnation string
	first       int64 // the first offset that it was given
	next        int64 // the last position that the database has confirmed; 0 if there is none
}

// expected returns the least position that the database must have before it takes this offset. It is 0 for an offset
// that the program reads again, and for the first of a topic: an operator may have skipped the records before it.
func (p *progress) expected(incarnation string, offset int64) int64 {
	if p.next == 0 || p.incarnation != incarnation {
		*p = progress{incarnation: incarnation, first: offset}
	}
	if offset < p.next {
		return 0
	}
	return p.next
}

// rewound returns the progress of a database that has gone back to stored, and the first record that it has lost.
func (p progress) rewound(stored int64) (_ progress, from int64) {
	p.next = stored
	if stored == 0 {
		return p, p.first
	}
	return p, stored
}

// isOf reports whether the progress may be that of the topic with this id.
func (p progress) isOf(topic wire.UUID) bool {
	return p.incarnation == "" || topic.IsZero() || p.incarnation == topic.String()
}

// progresses keeps the progress of each partition between its claims, and between two calls of Pipe. A failover often
// ends a Pipe, and the next one must still notice what is lost, even if its offset has no note. Other owners meanwhile only
// raise the position.
type progresses struct {
	mu sync.Mutex
	of map[groupPartition]progress
}

type groupPartition struct {
	group string
	consumer.TopicPartition
}

func (p *progresses) load(key groupPartition) progress {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.of[key]
}

func (p *progresses) store(key groupPartition, seen progress) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.of == nil {
		p.of = map[groupPartition]progress{}
	}
	p.of[key] = seen
}

// forgotten is the error of a transaction that finds a lower position than the database has confirmed.
type forgotten struct{ stored int64 } // 0 if the database has none for this topic

func (forgotten) Error() string { return "journal: the database has lost the position" }

// groupText escapes a group id for the table, since it may have bytes that a text column rejects.
func groupText(group string) string { return url.PathEscape(group) }

// positionKey names the positions of a group in a topic. No topic name has a slash, so keys cannot collide.
func positionKey(topic, group, owner string) string {
	if group == owner {
		return topic
	}
	key := topic + "/" + group
	if len(key) > wire.MaxTopicName { // the width of the column
		return fmt.Sprintf("/%x", sha256.Sum256([]byte(key)))
	}
	return key
}

// findPositionKey returns the key of a group's positions in a topic.
func (j *Journal) findPositionKey(ctx context.Context, topic, group string) (string, error) {
	owner, inherited, err := j.db.owner(ctx, j.name, topic, groupText(group))
	if inherited {
		j.log.Warn("kafka journal: a group takes over positions that named no group, and skips the records before them",
			"name", j.name, "topic", topic, "group", group)
	}
	return positionKey(topic, groupText(group), owner), err
}

func (s sqlStore) owner(ctx context.Context, name, topic, group string) (owner string, inherited bool, err error) {
	var unowned bool // counted first: afterwards other partitions of this group add positions
	err = s.query(ctx, scanInto(&unowned), `SELECT COALESCE(min(part), -1) >= 0 FROM ottla_journal_position
		WHERE name = $1 AND topic = $2`, name, topic)
	if err != nil {
		return "", false, err
	}
	added, err := s.exec(ctx, `INSERT INTO ottla_journal_position (name, topic, part, incarnation, next)
		VALUES ($1, $2, -1, $3, 0) ON CONFLICT DO NOTHING`, name, topic, group)
	if err != nil {
		return "", false, err
	}
	err = s.query(ctx, scanInto(&owner), `SELECT incarnation FROM ottla_journal_position
		WHERE name = $1 AND topic = $2 AND part = -1`, name, topic)
	return owner, unowned && added == 1, err
}

func (t sqlTransaction) advance(ctx context.Context, name string, to position, expected int64) (bool, error) {
	if expected > 0 {
		return t.advanceFrom(ctx, name, to, expected)
	}
	n, err := t.Exec(ctx, `INSERT INTO ottla_journal_position AS p (name, topic, part, incarnation, next) VALUES ($1, $2, $3, $4, $5)
		ON CONFLICT (name, topic, part) DO UPDATE
		SET incarnation = COALESCE(NULLIF(excluded.incarnation, ''), p.incarnation), next = excluded.next
		WHERE p.next < excluded.next OR p.incarnation <> excluded.incarnation AND p.incarnation <> '' AND excluded.incarnation <> ''`,
		name, to.key, to.partition, to.incarnation, to.next)
	return n == 1, err
}

// ownPosition selects the row of a position, unless that belongs to an earlier topic of the same name.
const ownPosition = `name = $1 AND topic = $2 AND part = $3 AND (incarnation IN ($4, '') OR $4 = '')`

// advanceFrom needs a second statement only if it has moved nothing.
func (t sqlTransaction) advanceFrom(ctx context.Context, name string, to position, expected int64) (bool, error) {
	n, err := t.Exec(ctx, `UPDATE ottla_journal_position SET next = $5, incarnation = COALESCE(NULLIF($4, ''), incarnation)
		WHERE `+ownPosition+` AND next >= $6 AND next < $5`, name, to.key, to.partition, to.incarnation, to.next, expected)
	if err != nil || n == 1 {
		return err == nil, err
	}

	var stored int64
	err = t.Query(ctx, scanInto(&stored), `SELECT next FROM ottla_journal_position WHERE `+ownPosition,
		name, to.key, to.partition, to.incarnation)
	if err == nil && stored < to.next {
		return false, forgotten{stored}
	}
	return false, err
}
