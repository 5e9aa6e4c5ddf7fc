package console

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"html/template"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/records"
)

const (
	maxStreams   = 64
	rowsInterval = 100 * time.Millisecond // how long records are collected for one event
	redraw       = 500 * time.Millisecond // how often the rest of a page is rendered again
	writeTimeout = 10 * time.Second       // a browser that reads nothing for so long loses its stream
	keepAlive    = 15 * time.Second
)

// stream keeps a page up to date with server-sent events. It has no queue: it reads the next records after it has
// written the last ones. The events are:
//
//	parts     HTML; each element replaces the one with its id
//	rows      {html, count, cursor}: new records. A stream opened with tail=CURSOR continues after them.
//	decided   {at, html}: the transaction of a record in open=PARTITION/OFFSET,... has ended; html replaces its tag
//	problem   text: why records cannot be read
//	reload    the console was restarted, or the page's topic has changed; text: what to do with a draft
type stream struct {
	*view
	w           http.ResponseWriter
	tail        *records.Tail
	decided     chan records.Record // has room for all records of open=
	parts       template.HTML       // as last sent
	drawn, sent time.Time
}

// takeStream takes a slot of c.streams. If none is free, it has written the response.
func (c *Console) takeStream(w http.ResponseWriter) bool {
	select {
	case c.streams <- struct{}{}:
		return true
	default:
		http.Error(w, fmt.Sprintf("%d pages are open, which is the limit. Close some.", maxStreams), http.StatusServiceUnavailable)
		return false
	}
}

func (c *Console) stream(w http.ResponseWriter, q *http.Request, p page) {
	if !c.takeStream(w) {
		return
	}
	defer func() { <-c.streams }()
	s := &stream{view: c.view(q), w: w}
	s.show(p)
	shape, cursor := s.Query.Get("shape"), s.Query.Get("tail")
	open, err := parseOpen(s.Query.Get("open"))
	if err != nil {
		http.Error(w, err.Error(), statusOf(err))
		return
	}
	s.Query.Del("open")
	s.Query.Del("shape")
	s.Query.Del("tail")
	if cursor != "" && shape == s.Shape() {
		query, err := s.recordQuery(cursor)
		if err == nil {
			s.tail, err = c.source.Tail(query)
		}
		if err != nil {
			http.Error(w, err.Error(), statusOf(err))
			return
		}
		defer s.tail.Stop()
	}
	s.decided = make(chan records.Record, len(open))
	ctx, cancel := context.WithCancel(q.Context())
	var awaiting sync.WaitGroup
	defer awaiting.Wait()
	defer cancel()
	awaiting.Go(func() { c.awaitTransactions(ctx, s.Name, open, s.decided) }) // ends with the stream

	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("X-Accel-Buffering", "no") // keeps nginx from buffering the events
	w.Header().Set("Connection", "close")     // so that no later request inherits the write deadline
	for ; shape == s.Shape(); s.see(c.watcher.Look()) {
		if s.draw() != nil || s.reportDecided() != nil || s.follow() != nil {
			return
		}
	}
	advice := "This page is out of date. Send or copy your draft, and load it again."
	if !strings.HasPrefix(shape, c.run) { // the page's forms have the token of the earlier run
		advice = "The console was restarted. Copy your draft, and load the page again."
	}
	_ = s.event("reload", advice) // the stream ends either way
}

// Shape returns a text that changes when the page has to be reloaded, because a stream cannot update it.
func (v *view) Shape() string {
	if t := v.Topic(v.Name); t != nil && v.Section == "topics" {
		return fmt.Sprint(v.c.run, ".", t.ID, ".", len(t.Partitions))
	}
	if v.Section == "groups" && v.Group(v.Name) != nil {
		return v.c.run + ".group"
	}
	return v.c.run
}

// LiveParts renders the parts of the page that change. Some pages have none.
func (v *view) LiveParts() (template.HTML, error) {
	name := v.Page + "-live"
	if templates().Lookup(name) == nil {
		return "", nil
	}
	return v.Render(name, v)
}

func (s *stream) draw() error {
	if time.Since(s.drawn) < redraw {
		return nil
	}
	s.drawn = time.Now()
	s.wantSizes()
	parts, err := s.Render("live", s.view)
	if err != nil || (parts == s.parts && time.Since(s.sent) < keepAlive) {
		return err
	}
	s.parts = parts
	return s.event("parts", parts)
}

// follow waits briefly, and sends the records that have arrived.
func (s *stream) follow() error {
	if s.tail == nil {
		return wait.Sleep(s.ctx(), redraw)
	}
	update, problem := s.tail.Next(s.ctx(), rowsInterval)
	if update.Count > 0 {
		html, err := s.Render("rows", update.Records)
		if err == nil {
			err = s.event("rows", map[string]any{"html": html, "count": update.Count, "cursor": update.Cursor})
		}
		if err != nil {
			return err
		}
	}
	if problem == nil {
		return s.ctx().Err()
	}
	if err := s.event("problem", records.ErrorText(problem)); err != nil {
		return err
	}
	return wait.Sleep(s.ctx(), redraw)
}

func (s *stream) event(name string, data any) error {
	conn := http.NewResponseController(s.w)
	s.sent = time.Now()
	_ = conn.SetWriteDeadline(s.sent.Add(writeTimeout)) // a writer without deadlines still works
	if err := s.ctx().Err(); err != nil {               // checked last: Close sets a shorter deadline, which must stay
		return err
	}
	var line bytes.Buffer
	e := json.NewEncoder(&line)
	e.SetEscapeHTML(false)
	if err := e.Encode(data); err != nil {
		return err
	}
	if _, err := fmt.Fprintf(s.w, "event: %s\ndata: %s\n", name, line.Bytes()); err != nil {
		return err
	}
	if err := conn.Flush(); err != nil {
		return err
	}
	_ = conn.SetWriteDeadline(time.Time{}) // with HTTP/2 it would also end an idle stream
	return nil
}
