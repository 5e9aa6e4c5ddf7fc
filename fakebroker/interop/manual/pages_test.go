package manual

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const (
	root       = "../../.."
	modulePath = "github.com/ottla-kafka/ottla"

	indexPage    = "client/docs/README.md"
	tutorialPage = "client/docs/tutorial.md"
)

var links = regexp.MustCompile(`\]\(([^)\s]+)\)`)

type page struct {
	name   string // below the root, with slashes
	prose  string // the text outside blocks and hidden lines
	blocks []block
	hidden []string
}

type block struct {
	language string
	line     int // of its first line of code
	code     string
	declared string // by the hidden "go:" lines before it
	file     string // from the hidden "file:" line before it
}

func readPage(t *testing.T, name string) page {
	text, err := os.ReadFile(filepath.Join(root, name))
	require.NoError(t, err)
	p := page{name: name}
	var open *block
	var prose, declared strings.Builder
	number, file := 0, ""
	for line := range strings.Lines(string(text)) {
		number++
		trimmed := strings.TrimSpace(line)
		language, fence := strings.CutPrefix(trimmed, "```")
		hidden, isHidden := strings.CutPrefix(trimmed, "<!--")
		switch {
		case open != nil && fence:
			p.blocks, open = append(p.blocks, *open), nil
		case open != nil:
			open.code += line
		case fence:
			open = &block{language: language, line: number + 1, declared: declared.String(), file: file}
			declared.Reset()
			file = ""
		case isHidden:
			hidden = strings.TrimSpace(strings.TrimSuffix(hidden, "-->"))
			if code, ok := strings.CutPrefix(hidden, "go:"); ok {
				declared.WriteString(code + "\n")
			}
			if name, ok := strings.CutPrefix(hidden, "file: "); ok {
				file = name
			}
			p.hidden = append(p.hidden, hidden)
		default:
			prose.WriteString(line)
		}
	}
	require.Nil(t, open, "%s: a block is not closed", name)
	p.prose = prose.String()
	return p
}

func glob(t *testing.T, patterns ...string) (pages []page) {
	for _, pattern := range patterns {
		files, err := filepath.Glob(filepath.Join(root, pattern))
		require.NoError(t, err)
		require.NotEmpty(t, files, pattern)
		for _, file := range files {
			name, err := filepath.Rel(root, file)
			require.NoError(t, err)
			pages = append(pages, readPage(t, filepath.ToSlash(name)))
		}
	}
	return pages
}

func manual(t *testing.T) []page { return glob(t, "client/docs/*.md", "fakebroker/docs/*.md") }

// linked returns the files to which a part of a page links, as paths below the root.
func linked(p page, prose string) (files []string) {
	for _, link := range links.FindAllStringSubmatch(prose, -1) {
		if file, _, _ := strings.Cut(link[1], "#"); file != "" {
			files = append(files, path.Join(path.Dir(p.name), file))
		}
	}
	return files
}

func TestTheIndexListsEachPageOnce(t *testing.T) {
	index := readPage(t, indexPage)
	count := map[string]int{indexPage: 1}
	for _, file := range linked(index, index.prose) {
		count[file]++
	}
	for _, p := range manual(t) {
		assert.Equal(t, 1, count[p.name], "the links of %s to %s", indexPage, p.name)
	}
	readme := readPage(t, "README.md")
	assert.Contains(t, linked(readme, readme.prose), indexPage)
}

// forMaintainers finds the project's own goals, commit hashes, and sections that belong into .github.
var forMaintainers = regexp.MustCompile(`(?i)\b(aims?|goals?|for maintainers)\b|(, |is |\*)missed\b|\b[0-9a-f]{7,40}\b`)

// maintainersWords returns the words of text that mean nothing to a user.
func maintainersWords(text string) (found []string) {
	text = uuid.ReplaceAllString(text, "")
	for _, word := range forMaintainers.FindAllString(text, -1) {
		isNumber := strings.Trim(word, "0123456789") == ""
		if !isNumber {
			found = append(found, word)
		}
	}
	return found
}

var uuid = regexp.MustCompile(`[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`)

func TestUsersPagesHaveNoAimsAndNoCommits(t *testing.T) {
	for _, bad := range []string{"| Aim |", "the goal of 0.5", "0.8, missed", "`d1e0cc0`", "## For maintainers"} {
		assert.NotEmpty(t, maintainersWords(bad), bad)
	}
	assert.Empty(t, maintainersWords("A replica has missed 86400000 claims."))

	others := glob(t, "README.md", "fakebroker/*.md", "*/KEYS.md", ".github/CHANGELOG.md")
	for _, p := range append(manual(t), others...) {
		assert.Empty(t, maintainersWords(p.prose), "%s is for users: move these to a page in .github", p.name)
	}
}

func TestLinksLeadSomewhere(t *testing.T) {
	checked := 0
	for _, p := range append(manual(t), glob(t, "*.md", "*/*.md")...) {
		for _, link := range links.FindAllStringSubmatch(spans.ReplaceAllString(p.prose, ""), -1) {
			if strings.Contains(link[1], "://") {
				continue
			}
			checked++
			file, anchor, _ := strings.Cut(link[1], "#")
			target := p.name
			if file != "" {
				target = path.Join(path.Dir(p.name), file)
			}
			_, err := os.Stat(filepath.Join(root, target))
			if assert.NoError(t, err, "%s: link %s", p.name, link[1]) && anchor != "" {
				assert.Contains(t, anchors(readPage(t, target)), anchor, "%s: link %s", p.name, link[1])
			}
		}
	}
	require.NotZero(t, checked)
}

// anchors returns the ids that GitHub gives to the headings of a page.
func anchors(p page) (ids []string) {
	for _, heading := range regexp.MustCompile(`(?m)^#+ (.*)$`).FindAllStringSubmatch(p.prose, -1) {
		id := regexp.MustCompile(`[^\w\- ]`).ReplaceAllString(strings.ToLower(heading[1]), "")
		ids = append(ids, strings.ReplaceAll(id, " ", "-"))
	}
	return ids
}
