package request

import (
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Split divides items into those that may accepts and the rest. If it accepts all, items itself is returned.
func Split[T any](items []T, may func(*T) bool) (allowed, refused []T) {
	allowed = make([]T, 0, len(items)) // not nil, which some requests take for all items
	for i := range items {
		if may(&items[i]) {
			allowed = append(allowed, items[i])
		} else {
			refused = append(refused, items[i])
		}
	}
	if refused == nil {
		return items, nil
	}
	return allowed, refused
}

// Continue calls next unless all items of the request were rejected. In that case it sends an empty response, to which
// the Amend functions add the errors.
func (r *Request) Continue(left, refused int, next func()) {
	if left == 0 && refused > 0 {
		r.Respond(message.NewResponse(r.Key))
		return
	}
	next()
}

// Filter reduces items, which is a list of r's body, to those that may accepts, and continues with next. Before the
// response is sent, merge gets it, and the response that RespondError would give to the other items.
//
// items must point into r.Body: the error response is built from the body, while it briefly has only the refused items.
func Filter[T any, R message.Response](r *Request, items *[]T, may func(*T) bool, code errcode.Code, next func(),
	merge func(resp, failed R)) {
	allowed, refused := Split(*items, may)
	*items = refused
	failed := r.errorResponse(code).(R)
	*items = allowed

	r.Amend(func(resp message.Response) { merge(resp.(R), failed) })
	r.Continue(len(allowed), len(refused), next)
}
