package main

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// flags returns those with which a later copy continues this one.
func (o outcome) flags() string {
	return regexp.MustCompile(`its own -o:(.*)`).FindStringSubmatch(o.errs)[1]
}

// tenantRows returns JSON lines for words such as ann=a. A word without a tenant is a tombstone.
func tenantRows(words string) (lines string) {
	for word := range strings.FieldsSeq(words) {
		value := "null"
		key, tenant, isRow := strings.Cut(word, "=")
		if isRow {
			value = fmt.Sprintf(`{"tenant":%q}`, tenant)
		}
		lines += fmt.Sprintf(`{"key":%q,"value":%s}`+"\n", key, value)
	}
	return lines
}

func TestAFilteredCopyHasNoKeyOfAnotherTenant(t *testing.T) {
	inBubble(t, func(t *testing.T, v virtual) {
		v.must("", "topics create users:3 -c cleanup.policy=compact")
		flags := ""
		for _, changes := range []string{"ann=a al=a amy=a bob=b cy=b cy", "bob=b dan=b dan ann", "eve=b bob al=b"} {
			v.must(tenantRows(changes), "produce users --input jsonl")
			flags = v.must("", "copy users of-a --create --filter tenant=a"+flags).flags()
		}
		require.Equal(t, "al al amy ann ann", sortedRows(v.must("", `consume of-a -e -f %k\n`)))
		require.Equal(t, map[string]string{"amy": `{"tenant":"a"}`}, v.table("of-a"))
	})
}

func TestAFilteredCopyDeletesNoRowOfAnotherWriter(t *testing.T) {
	inBubble(t, func(t *testing.T, v virtual) {
		v.must("", "topics create users all -c cleanup.policy=compact")
		v.must(tenantRows("bob=b"), "produce all --input jsonl")
		v.must(tenantRows("ann=a al=a amy=a bob=b"), "produce users --input jsonl")
		flags := v.must("", "copy users all --append --filter tenant=a").flags()

		v.must(tenantRows("cy=b al=b"), "produce all --input jsonl")
		for _, changes := range []string{"bob=b cy=b al=b ann", "bob cy amy=b"} {
			v.must(tenantRows(changes), "produce users --input jsonl")
			flags = v.must("", "copy users all --append --filter tenant=a"+flags).flags()
		}
		require.Equal(t, []string{"al", "bob", "cy"}, slices.Sorted(maps.Keys(v.table("all"))))
	})
}

func TestAFilteredCopyKnowsItsKeysInAnotherCluster(t *testing.T) {
	to, at := twoClusters(t)
	line(t, `"string"`, "registry register - -s named-key --type avro")
	line(t, "", "topics create named numbered -c cleanup.policy=compact")
	for _, c := range []struct{ topic, write, copy, read, ours, theirs string }{
		{"named", "--key-schema latest", "--register", "--decode", `"ann"`, `"bob"`},
		// Only their first five bytes differ, which a schema id would have.
		{"numbered", "--key-type int64", "--raw=key", "--key-type int64", "16777217", "33554433"},
	} {
		flags := ""
		for _, tenant := range []string{"a", "c"} {
			rows := fmt.Sprintf(`%s|{"tenant":%q}`+"\n"+`%s|{"tenant":"b"}`, c.ours, tenant, c.theirs)
			line(t, rows, "produce %s -k | %s", c.topic, c.write)
			flags = outcome{errs: said(t, "copy %s %[1]s --create --filter tenant=a %s %s %s", c.topic, c.copy, to, flags)}.flags()
		}
		require.Equal(t, c.ours+"=14,"+c.ours+"=-1,", printed(t, "consume %s -e -f %%k=%%S, %s %s", c.topic, c.read, at))
	}
}

func TestACopyContinuesOnlyWhatItsFlagsDescribe(t *testing.T) {
	for name, test := range map[string]func(v virtual, rest string){
		"the same line twice": func(v virtual, rest string) {
			v.must("d\n", "produce source")
			v.must("", rest)
			v.refuses("", rest, "--append")
			require.Equal(v, "a b c d", sortedRows(v.must("", "consume target -e")))
		},
		"a new partition": func(v virtual, rest string) {
			v.must("", "topics alter source -p 2")
			v.must("", "topics alter target -p 2")
			v.must("d\n", "produce source -p 1")
			v.must("", rest)
			require.Equal(v, "a b c d", sortedRows(v.must("", "consume target -e")))
		},
		"a new source": func(v virtual, rest string) {
			v.must("", "topics delete source -y")
			v.must("", "topics create source")
			v.refuses("", rest, "is not the topic that the earlier run has read")
			v.must("e\nf\ng\nh\n", "produce source")
			v.refuses("", rest+" --append", "is not the topic that the earlier run has read")
		},
		"a new target": func(v virtual, rest string) {
			v.must("", "topics delete target -y")
			v.refuses("", rest, "lacks what the earlier run has written")
			v.must("", "topics create target")
			v.must("x\ny\nz\n", "produce target")
			v.refuses("", rest+" --append", "lacks what the earlier run has written")
		},
		"a flag that is cut": func(v virtual, rest string) {
			o := v.within(time.Minute, "", rest[:len(rest)-3])
			require.Equal(v, cli.ExitUsage, o.code)
			require.Contains(v, o.errs, "copy the whole flag")
		},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(_ *testing.T, v virtual) {
				v.must("a\nb\nc\n", "produce source")
				test(v, "copy source target --create"+v.must("", "copy source target --create").flags())
			}, fakebroker.Topic("source", 1))
		})
	}
}

func TestTheFlagsOfARefusedCopyDoNotGetAroundTheCheckOfItsKeys(t *testing.T) {
	inBubble(t, func(t *testing.T, v virtual) {
		v.must("", "topics create java:6 other:6")
		v.must(numberedRows("user", 60), "produce java -k :")
		v.must(numberedRows("user", 60), "produce other -k : --partitioner librdkafka")
		first := v.within(time.Hour, "", "copy java other --append")
		require.Contains(t, first.errs, "--keep-partitions")
		v.refuses("", "copy java other --append"+first.flags(), "--keep-partitions")
		require.Len(t, v.places("other"), 60)
	})
}

func TestAMisplacedTombstoneDoesNotHideTheRightOneFromAFilteredCopy(t *testing.T) {
	for _, copiesBetween := range []bool{false, true} {
		inBubble(t, func(t *testing.T, v virtual) {
			v.must("", "topics create users:3 -c cleanup.policy=compact")
			flags := ""
			for i, step := range []struct{ changes, partition string }{{"ann=a", "2"}, {"ann", "0"}, {"ann", "2"}} {
				v.must(tenantRows(step.changes), "produce users --input jsonl -p "+step.partition)
				if i != 1 || copiesBetween {
					flags = v.must("", "copy users of-a --create --filter tenant=a"+flags).flags()
				}
			}
			require.Equal(t, "14,-1,", v.must("", `consume of-a -e -p 2 -f %S,`).out)
		})
	}
}

func TestAFilteredCopyThatStartsAgainSaysThatOldRowsStay(t *testing.T) {
	inBubble(t, func(t *testing.T, v virtual) {
		v.must("", "topics create users -c cleanup.policy=compact")
		v.must(tenantRows("ann=a"), "produce users --input jsonl")
		first := v.must("", "copy users of-a --create --filter tenant=a")
		require.NotContains(t, first.errs, "warning")
		require.NotContains(t, v.must("", "copy users of-a --filter tenant=a"+first.flags()).errs, "warning")
		require.Contains(t, v.must("", "copy users of-a --append --filter tenant=a").errs, "deletes none of the rows")
	})
}
