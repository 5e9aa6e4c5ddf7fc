package draw

import (
	"fmt"
	"slices"
	"sync"
)

// Source decides all choices of a run.
type Source struct {
	Seed  uint64
	Rerun int               // 0 in the first run of a scenario
	Given map[string]string // values by name, which replace the random ones
	Plain bool              // all choices that are not given are plain
}

// Choice is a choice that is not plain.
type Choice struct {
	Name, Value string
	Smaller     string `json:",omitempty"` // a value between this one and the plain one
}

func (c Choice) String() string { return c.Name + "=" + c.Value }

var (
	source Source

	mu      sync.Mutex
	choices []Choice
	story   []string
)

// Start begins a scenario. Call it before all other functions.
func Start(s Source) {
	source = s
	choices, story = nil, nil
}

// choose returns the given, the plain or the random value, and records it. A bad given value panics.
func choose[T comparable](name string, plain, random T, parse func(string) (T, error)) T {
	value := random
	if source.Plain {
		value = plain
	}
	if text, ok := source.Given[name]; ok {
		given, err := parse(text)
		if err != nil {
			panic(fmt.Sprintf("the choice %s cannot be %q: %v", name, text, err))
		}
		value = given
	}

	mu.Lock()
	defer mu.Unlock()
	if value != plain && indexOf(name) < 0 {
		choices = append(choices, Choice{Name: name, Value: fmt.Sprint(value)})
	}
	return value
}

func indexOf(name string) int {
	return slices.IndexFunc(choices, func(c Choice) bool { return c.Name == name })
}

func oneOf(text string, words []string) (string, error) {
	if !slices.Contains(words, text) {
		return "", fmt.Errorf("use one of %q", slices.Compact(slices.Clone(words)))
	}
	return text, nil
}

func offerSmaller(name string, value int) {
	mu.Lock()
	defer mu.Unlock()
	choices[indexOf(name)].Smaller = fmt.Sprint(value)
}

// Say adds a sentence to the description of the scenario, unless it is already there.
func Say(format string, args ...any) {
	sentence := fmt.Sprintf(format, args...)
	mu.Lock()
	defer mu.Unlock()
	if !slices.Contains(story, sentence) {
		story = append(story, sentence)
	}
}

// Made returns the choices so far that are not plain, and the sentences of Say.
func Made() ([]Choice, []string) {
	mu.Lock()
	defer mu.Unlock()
	return slices.Clone(choices), slices.Clone(story)
}
