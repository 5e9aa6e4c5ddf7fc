package machine

import "slices"

// firstLoad holds the other inputs of a stage task back until its tables that load first have been caught up once.
type firstLoad struct {
	tables []*Store
	inputs inputs // of the tables that are not loaded; nil once all are
	since  int64  // the clock when the task began to wait
}

// loadedNote says that the task has loaded a table: =loaded/STORE.
const loadedNote = "loaded/"

// findFirstLoad prepares the first load, unless an earlier commit has ended it.
func (st *StageTask) findFirstLoad() {
	plan := st.task.layout.Plan
	st.load.since = never
	for _, n := range plan.nodes {
		if !n.LoadsFirst {
			continue
		}
		list := st.inputsOf(plan.feeds[n.ID])
		if len(list) == 0 {
			continue
		}
		st.load.tables = append(st.load.tables, n.Stores[0])
		if _, loaded := st.task.saved.notes[loadedNote+n.Stores[0].Name]; !loaded {
			st.load.inputs = appendNew(st.load.inputs, list...)
		}
	}
}

// update ends the load when the tables are caught up.
func (l *firstLoad) update(now int64) {
	if l.inputs == nil {
		return
	}
	l.since = min(l.since, now) // the clock may have been set back
	if l.inputs.caughtUp() > l.since {
		l.inputs = nil
	}
}

// loadedNotes returns the notes of the stage tasks whose tables are loaded.
func (t *Task) loadedNotes() (notes []string) {
	for _, st := range t.StageTasks {
		for _, s := range st.load.tables {
			if st.load.inputs == nil {
				notes = append(notes, loadedNote+s.Name)
			}
		}
	}
	return notes
}

// holds reports whether an input waits for the load.
func (l *firstLoad) holds(in *Input) bool { return l.inputs != nil && !slices.Contains(l.inputs, in) }

// want makes the task find out when the tables have all that was written before the load began.
func (l *firstLoad) want() { l.inputs.want(l.since + 1) }

// checkFirstLoads reports the tables that cannot be loaded before the records that look them up.
func (p *Plan) checkFirstLoads() (errs mistakes) {
	var loading []*Feed
	for _, n := range p.nodes {
		if !n.LoadsFirst {
			continue
		}
		loading = append(loading, p.feeds[n.ID]...)
		if slices.ContainsFunc(p.feeds[n.ID], func(f *Feed) bool { return f.loop }) {
			errs.addf("%s cannot load first, because its rows come from the stage that would wait "+
				"for them: remove LoadFirst", n.Label)
		}
		if own := p.feeds[n.ID]; len(own) == len(own[0].stage.Inputs) {
			errs.addf("nothing would wait for %s to load first, because its stage has no other "+
				"input: call LoadFirst on the table that the join looks up", n.Label)
		}
	}

	for _, n := range p.nodes {
		if n.Lookup == nil || !n.Lookup.LoadsFirst {
			continue
		}
		for _, f := range p.feeds[n.Parents[0].ID] {
			if slices.Contains(loading, f) {
				errs.addf("%s cannot wait for its table, because its topic %q also fills a table "+
					"that loads first: remove LoadFirst", n.Label, f.Topic)
			}
		}
	}
	return errs
}
