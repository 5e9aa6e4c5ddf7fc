//go:build unix

package journals

import (
	"database/sql"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/txn/journal"
)

const mysqlSample = "journal-mysql"

// mysqlDialects has one for each of mysqlKinds.
func mysqlDialects() (all []dialect) {
	for _, kind := range mysqlKinds {
		all = append(all, dialect{name: mysqlSample, with: journal.MySQL, schema: journal.MySQLSchema, bytes: `_binary x'%x'`,
			open: func(t *testing.T) *sql.DB {
				server := sharedMySQL(t, kind)
				return server.open(t, server.newDatabase(t), nil)
			}})
	}
	return all
}

// The first sample is in testdata. A baseline has one if it was moved with OTTLA_MYSQL.
func TestReleasedMySQLJournalsOpen(t *testing.T) {
	needsMySQL(t)
	t.Parallel()
	files, err := filepath.Glob(filepath.Join(releasedDir, "*", mysqlSample+".sql"))
	require.NoError(t, err)
	for i, d := range mysqlDialects() {
		for _, file := range append(files, filepath.Join("testdata", mysqlSample+".sql")) {
			t.Run(filepath.Base(filepath.Dir(file))+"/"+mysqlKinds[i], func(t *testing.T) {
				d.requireOpensWhole(t, strings.TrimSuffix(file, ".sql"))
			})
		}
	}
}
