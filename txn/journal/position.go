package journal

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net/url"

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

// position is a group's next offset in one partition, as the database stores it.
type position struct {
	key         string // for the column topic; see positionKey
	partition   int32
	incarnation string // the id of the topic; empty if brokers have none
	next        int64
}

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

func (t sqlTransaction) advance(ctx context.Context, name string, to position) (bool, error) {
	n, err := t.Exec(ctx, `INSERT INTO ottla_journal_position AS p (name, topic, part, incarnation, next) VALUES ($1, $2, $3, $4, $5)
		ON CONFLICT (name, topic, part) DO UPDATE
		SET incarnation = COALESCE(NULLIF(excluded.incarnation, ''), p.incarnation), next = excluded.next
		WHERE p.next < excluded.next OR p.incarnation <> excluded.incarnation AND p.incarnation <> '' AND excluded.incarnation <> ''`,
		name, to.key, to.partition, to.incarnation, to.next)
	return n == 1, err
}
