package schemajson

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/seam"
	"github.com/ottla-kafka/ottla/fakebroker/registry"
)

// schemaBody is the request that registers, checks or looks up a schema.
type schemaBody struct {
	Type       string           `json:"schemaType,omitempty"`
	Schema     string           `json:"schema"`
	References []seam.Reference `json:"references,omitempty"`
	contract
}

func subjectPath(subject string) string { return "/subjects/" + url.PathEscape(subject) }

// create gives the target a new subject with the history and the compatibility level of the source's.
func (t *Translator) create(ctx context.Context, subject string, history []version) error {
	ctx = context.WithoutCancel(ctx) // half a history would have an old version as its latest
	level, own := t.levels(ctx, subject, history[0].Subject)
	if level != own {
		t.setLevel(ctx, subject, level, "compatibility "+level+", as in the source")
	}

	// The source's level may have been another when a version was added. Its history is a fact, so it is not checked.
	isUnchecked := false
	defer func() {
		if isUnchecked {
			t.setLevel(ctx, subject, level, "compatibility "+level+" again")
		}
	}()
	for _, v := range history {
		at, err := t.add(ctx, subject, v)
		if hasStatus(err, http.StatusConflict) && !isUnchecked && level != "" {
			isUnchecked = t.setLevel(ctx, subject, "NONE", "compatibility NONE while its history is added")
			at, err = t.add(ctx, subject, v)
		}
		switch {
		case v.deleted && hasStatus(err, http.StatusUnprocessableEntity): // perhaps no record has it
			t.Report(Step{Subject: subject, Action: Warns, Detail: fmt.Sprintf("lacks the deleted version %d: %v", v.Version.Version, err)})
		case err != nil:
			return fmt.Errorf("version %d of %s: %w", v.Version.Version, v.Subject, err)
		case v.deleted:
			t.delete(ctx, at)
		}
	}
	return nil
}

// levels returns the compatibility levels that apply to a subject of the source and to one of the target. If the
// source's cannot be read, it warns, and both are the target's.
func (t *Translator) levels(ctx context.Context, subject, source string) (ofSource, ofTarget string) {
	type config struct {
		Level string `json:"compatibilityLevel"`
	}
	const inherited = "?defaultToGlobal=true"
	var from, to config
	_ = t.To.Request(ctx, "GET", "/config/"+url.PathEscape(subject)+inherited, nil, &to) // then it is set in any case
	err := t.From.Get(ctx, &from, inherited, "config", source)
	if hasStatus(err, http.StatusNotFound) { // older registries do not know the parameter
		err = t.From.Get(ctx, &from, "", "config")
	}
	if err != nil {
		t.Report(Step{Subject: subject, Action: Warns, Detail: fmt.Sprintf("does not get the source's compatibility level: %v", err)})
		return to.Level, to.Level
	}
	return from.Level, to.Level
}

// setLevel only warns of a failure, because a user who may register schemas need not have the right to configure them.
func (t *Translator) setLevel(ctx context.Context, subject, level, detail string) (ok bool) {
	step := Step{Subject: subject, Action: Configures, Detail: detail}
	if !t.DryRun {
		err := t.To.Request(ctx, "PUT", "/config/"+url.PathEscape(subject), map[string]string{"compatibility": level}, new(any))
		if err != nil {
			step.Action, step.Detail = Warns, fmt.Sprintf("does not get the compatibility level %s: %v", level, err)
		}
	}
	t.Report(step)
	return step.Action == Configures
}

// delete deletes a version softly, as it is in the source.
func (t *Translator) delete(ctx context.Context, at located) {
	step := Step{Subject: at.Subject, Action: Configures, Detail: fmt.Sprintf("version %d is deleted, as in the source", at.Version)}
	if !t.DryRun {
		err := t.To.Request(ctx, "DELETE", fmt.Sprintf("%s/versions/%d", subjectPath(at.Subject), at.Version), nil, new(any))
		if err != nil {
			step.Action, step.Detail = Warns, fmt.Sprintf("keeps version %d, which the source has deleted: %v", at.Version, err)
		}
	}
	t.Report(step)
}

// checkCompatible makes a dry run fail as add would. It checks only a version that follows the target's own latest.
func (t *Translator) checkCompatible(ctx context.Context, subject string, v version) error {
	if _, planned := t.planned[subject]; planned || !t.DryRun {
		return nil
	}
	body, ok, _ := t.bodyOf(ctx, v, t.locateImport)
	var result struct {
		Compatible bool `json:"is_compatible"`
		Messages   []string
	}
	path := "/compatibility" + subjectPath(subject) + "/versions?verbose=true"
	if !ok || t.To.Request(ctx, "POST", path, body, &result) != nil || result.Compatible {
		return nil // if the check cannot be made, add finds out
	}
	return &registry.Error{Code: http.StatusConflict, Message: "it is incompatible: " + strings.Join(result.Messages, "; ")}
}

// add registers a version, after its imports.
func (t *Translator) add(ctx context.Context, subject string, v version) (at located, err error) {
	body, _, err := t.bodyOf(ctx, v, func(ctx context.Context, key translated, v version) (located, bool, error) {
		at, err := t.ensure(ctx, key, v)
		return at, true, err
	})
	if err == nil {
		at, err = t.post(ctx, subject, body)
	}
	if err != nil {
		return at, err
	}

	t.remember(translated{subject, v.ID, false}, at)
	if !v.deleted {
		t.remember(translated{subject, v.ID, true}, at)
	}
	detail := fmt.Sprintf("version %d of %s", v.Version.Version, v.Subject)
	if v.contract != (contract{}) {
		detail += ", with its metadata and rules"
	}
	t.Report(Step{Subject: subject, Action: Registers, Detail: detail, Version: at.Version})
	return at, nil
}

func (t *Translator) post(ctx context.Context, subject string, body schemaBody) (at located, err error) {
	if t.DryRun {
		latest, _, err := t.latest(ctx, subject)
		if t.planned == nil {
			t.planned = map[string]located{}
		}
		t.planned[subject] = located{Subject: subject, Version: latest.Version + 1}
		return t.planned[subject], err
	}

	err = t.To.Request(ctx, "POST", subjectPath(subject)+"/versions", body, &at)
	if err == nil && at.Version == 0 { // older registries respond only with the id
		err = t.To.Request(ctx, "POST", subjectPath(subject), body, &at)
	}
	at.Subject = subject
	return at, err
}
