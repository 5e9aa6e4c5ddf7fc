package journal

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestStatementsThatMayEndATransactionAreKnownByTheirFirstWords(t *testing.T) {
	for want, statements := range map[effect][]string{
		keeps: {"select 1;", "-- name: Add :exec\nINSERT INTO t VALUES (?)", "/* a\nb */ (SELECT 1) UNION (SELECT 2)", "# a\nupdate t",
			"WITH a AS (SELECT 1) SELECT * FROM a", "SHOW WARNINGS", "SET @n = ROW_COUNT()", "LOAD DATA LOCAL INFILE 'a' INTO TABLE t",
			`UPDATE t SET a = 'it\'s; drop', b = "c;d", c = 'e'';f' -- g; drop`, "SELECT `a;drop` /* b; drop */ FROM t; SELECT 2",
			"CREATE TEMPORARY TABLE t (n INT)", "CREATE OR REPLACE TEMPORARY TABLE t (n INT)"},
		savepoints: {"ROLLBACK TO s", "ROLLBACK WORK TO s", "SAVEPOINT s", "RELEASE SAVEPOINT s"},
		mayEnd: {"CALL p()", "ROLLBACK", "BEGIN", "EXECUTE s", "SET @@AutoCommit = 1", "/*!50000 TRUNCATE t */", "", "ANALYZE TABLE t",
			"INSERT INTO t VALUES (';'); TRUNCATE t", "\n create table if not exists t (n INT)", "/* a */ DROP TABLE t", "COMMIT",
			"-- select\n/*! FLUSH TABLES */"},
	} {
		for _, statement := range statements {
			require.Equal(t, want, effectOf(statement), statement)
		}
	}
}

func TestCommentsAndQuotesEndWhereTheServerEndsThem(t *testing.T) {
	for want, statements := range map[effect][]string{
		keeps: {"--\n-- Add an event\n--\nINSERT INTO t VALUES (1)", "--\r\nSELECT 1", "/*MarkPaid*/ UPDATE t SET a = 1", "/**/SELECT 1",
			"/*/ ; drop */ SELECT 1", "SELECT 1; -- the end", "SELECT 1;;--", "SELECT /*+ BKA(t) */ 1 /*!50000 , 2 */; SELECT 'a\\\\'",
			"CREATE /* a */ TEMPORARY TABLE t (n INT)", `INSERT INTO t VALUES ('C:\', ';')`},
		savepoints: {"--\nROLLBACK -- a\nTO s", "SELECT 1; SAVEPOINT s; SELECT 2"},
		mayEnd: {"--\nCREATE TABLE a AS\nSELECT 1", "SELECT 1;--\nTRUNCATE t", "SELECT 1--1; TRUNCATE t", "/**/ TRUNCATE t /* */ SELECT",
			"/*M! TRUNCATE t */", "SELECT 1; /*M!100000 TRUNCATE t */", "-- only a comment", "/* SELECT 1", "SET /* a */ PASSWORD = 'b'",
			"SET `autocommit` = 1", "SELECT `a\\`; TRUNCATE `t`", "CREATE TABLE `a` LIKE temporary", "SELECT 1; 'a'",
			`INSERT INTO t VALUES ('C:\'); TRUNCATE t`, `SELECT 'C:\'; TRUNCATE t; SELECT 'a'`,
			`SELECT 'a\''; TRUNCATE t; SELECT '`},
	} {
		for _, statement := range statements {
			assert.Equal(t, want, effectOf(statement), statement)
		}
	}
}

// Each statement has 4 MB.
func BenchmarkEffectOf(b *testing.B) {
	for name, parts := range map[string][3]string{
		"literals": {"INSERT INTO t VALUES ", `(17, 'a; b', "it\'s"), `, "(0, '', '')"},
		"numbers":  {"INSERT INTO t VALUES ", "(17, -1), ", "(0, ';')"},
		"comments": {"", "-- a;\n/* b */", "SELECT 1"},
		"set":      {"SET @a = '", "ä; a", "'"},
		"unclosed": {"SELECT '", `\'\';`, `\'`},
	} {
		statement := parts[0] + strings.Repeat(parts[1], 4_000_000/len(parts[1])) + parts[2]
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				effectOf(statement)
			}
		})
	}
}
