package schemajson

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strconv"

	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/seam"
)

// contract is what a registry stores beside a schema. A rule may say that a field is encrypted.
type contract struct {
	Metadata *json.RawMessage `json:"metadata,omitempty"`
	Rules    *json.RawMessage `json:"ruleSet,omitempty"`
}

// version is a version of a subject of the source.
type version struct {
	seam.Version
	contract
	deleted bool // only softly, so records may still have it
}

// history returns all versions of a subject of the source, the oldest first. A subject that does not exist has none.
func (t *Translator) history(ctx context.Context, subject string) ([]version, error) {
	if all, ok := t.histories[subject]; ok {
		return all, nil
	}
	var numbers, live []int
	for query, list := range map[string]*[]int{"?deleted=true": &numbers, "": &live} {
		err := t.From.Get(ctx, list, query, "subjects", subject, "versions")
		if err != nil && !hasStatus(err, http.StatusNotFound) {
			return nil, err
		}
	}

	var all []version
	for _, number := range slices.Sorted(slices.Values(numbers)) {
		v, err := t.version(ctx, subject, number)
		if err != nil {
			return nil, err
		}
		v.deleted = !slices.Contains(live, number)
		all = append(all, v)
	}
	if t.histories == nil {
		t.histories = map[string][]version{}
	}
	t.histories[subject] = all
	return all, nil
}

func (t *Translator) version(ctx context.Context, subject string, number int) (v version, err error) {
	err = t.From.Get(ctx, &v, "?deleted=true", "subjects", subject, "versions", strconv.Itoa(number))
	v.Subject = subject
	return v, err
}

// imported returns the version that a reference names.
func (t *Translator) imported(ctx context.Context, ref seam.Reference) (version, error) {
	history, err := t.history(ctx, ref.Subject)
	if err != nil && !t.canDoWithout(err) {
		return version{}, err
	}
	if i := slices.IndexFunc(history, func(v version) bool { return v.Version.Version == ref.Version }); i >= 0 {
		return history[i], nil
	}
	return t.version(ctx, ref.Subject, ref.Version) // -1 is the latest
}
