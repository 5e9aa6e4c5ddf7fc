package journal

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"slices"

	"github.com/ottla-kafka/ottla/txn/journal/internal/sending"
)

// mysqlList is the table l of a statement's argument listOf. A join with it finds each row by its key. With "id IN", MySQL
// scans a small table.
const mysqlList = `JSON_TABLE(?, '$[*]' COLUMNS (
	id CHAR(32) CHARACTER SET ascii PATH '$.id', reason TEXT CHARACTER SET utf8mb4 PATH '$.reason')) l`

// maxListed keeps a list below the smallest default of max_allowed_packet, which is 16 MiB. A full page fits.
const maxListed = sending.MaxRows + 1000

type listEntry struct {
	ID     string `json:"id,omitempty"`
	Reason string `json:"reason,omitempty"`
}

func entriesOf(entries []listEntry, ids []sending.ID, reason string) []listEntry {
	for i := range ids {
		entries = append(entries, listEntry{hex.EncodeToString(ids[i][:]), reason})
	}
	return entries
}

func listOf(entries []listEntry) string {
	text, _ := json.Marshal(entries) // texts cannot fail
	return string(text)
}

// execListed runs a statement with mysqlList for all ids.
func (m *mysqlStore) execListed(ctx context.Context, statement string, ids []sending.ID) error {
	for part := range slices.Chunk(ids, maxListed) {
		if _, err := m.exec(ctx, statement, listOf(entriesOf(nil, part, ""))); err != nil {
			return err
		}
	}
	return nil
}

func (m *mysqlStore) deleteByKey(ctx context.Context, table, key string, ids []sending.ID) error {
	return m.execListed(ctx, `DELETE d FROM `+mysqlList+` STRAIGHT_JOIN `+table+` d FORCE INDEX (PRIMARY) ON d.`+key+` = UNHEX(l.id)`, ids)
}
