package producer

import (
	"context"
	"fmt"
	"slices"
)

// Interceptor sees every record before it is sent, and later sees its result. It may add headers. The option
// [Intercept] adds an interceptor to a producer. An interceptor's methods are called from several goroutines at once.
// The module client/otelkafka has an interceptor for OpenTelemetry.
type Interceptor interface {
	// OnSend runs for each record that you send or submit, before its partition is chosen. It may change the record. It
	// returns ctx, or a context derived from ctx, for example one with a tracing span. The next interceptor gets that
	// context.
	//
	// If OnSend returns an error, the record is not sent, and the caller gets the error. OnSend does not run if ctx is
	// already done.
	OnSend(ctx context.Context, r *Record) (context.Context, error)
	// OnEnd runs once for each OnSend, with the context that OnSend has returned. It runs before the record's callback
	// and must not block. If err is nil, the record was acknowledged. Otherwise ack has no offset, and its partition is
	// -1 if none was chosen yet.
	//
	// The key, value and headers of r still point to the caller's memory, which the caller may reuse once Submit has
	// returned. If your program reuses that memory, read those fields in OnSend instead of OnEnd.
	OnEnd(ctx context.Context, r *Record, ack Ack, err error)
}

// interceptedRecord keeps a record and its contexts from OnSend to OnEnd. A producer without interceptors allocates
// none.
type interceptedRecord struct {
	record   Record
	contexts []context.Context // one for each interceptor whose OnSend has run
	inline   [1]context.Context
}

// intercept runs each interceptor's OnSend.
func (p *Producer) intercept(ctx context.Context, x *interceptedRecord) error {
	x.record.Headers = slices.Clip(x.record.Headers) // an append must not write to the caller's array
	x.contexts = x.inline[:0]
	values := ctx
	for _, in := range p.cfg.Interceptors {
		next, err := in.OnSend(values, &x.record)
		if next != nil {
			values = next
		}
		x.contexts = append(x.contexts, values)
		if err != nil {
			return notWritten(fmt.Errorf("interceptor %T: %w", in, err))
		}
	}
	return nil
}

func (p *Producer) notifyInterceptors(x *interceptedRecord, ack Ack, err error) {
	for i, ctx := range x.contexts {
		p.cfg.Interceptors[i].OnEnd(ctx, &x.record, ack, err)
	}
}
