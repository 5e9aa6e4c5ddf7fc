package oidc

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"
	"unicode"

	"github.com/ottla-kafka/ottla/client/internal/jwt"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/client/seam/backoff"
	"github.com/ottla-kafka/ottla/client/seam/wait"
)

// maxResponseBytes bounds the response of a provider.
const maxResponseBytes = 1 << 20

// token requests a token. It retries temporary failures until RetryBackoffMax has passed.
func (p *provider) token(ctx context.Context) (sasl.Token, error) {
	if err := p.validate(); err != nil {
		return sasl.Token{}, &sasl.FinalError{Err: err}
	}
	connect, read, first, most := p.times()
	// One connection for each token: nothing is left open between them.
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, DialContext: (&net.Dialer{Timeout: connect}).DialContext,
		TLSClientConfig: p.TLS.Clone(), TLSHandshakeTimeout: connect, ResponseHeaderTimeout: read, DisableKeepAlives: true, ForceAttemptHTTP2: true}
	client := &http.Client{Transport: transport, Timeout: connect + read, CheckRedirect: checkRedirect}
	began := time.Now()
	delays := backoff.Exponential{First: first, Most: most}
	attempts := 0
	for round := 1; ; round++ {
		_, err := p.pause.left(time.Now())
		if err == nil {
			attempts++
			var t sasl.Token
			t, err = p.requestToken(ctx, client)
			if err == nil {
				p.worked.Store(true)
				t.Extensions = p.Extensions
				return t, nil
			}
		}
		next := delays.Exact(round) // with shorter waits, the last attempt would come earlier
		if left, paused := p.pause.left(time.Now()); paused != nil {
			next, err = max(next, left), paused
		}
		if p.isFinal(err) || next > most-time.Since(began) || wait.Sleep(ctx, next) != nil {
			return sasl.Token{}, p.failure(err, attempts, time.Since(began))
		}
	}
}

// failure adds the endpoint, the attempts and the time to the last error.
func (p *provider) failure(err error, attempts int, took time.Duration) error {
	address := p.Endpoint
	if u, bad := url.Parse(p.Endpoint); bad == nil {
		address = plainURL(u)
	}
	if wrapped := new(url.Error); errors.As(err, &wrapped) {
		err = wrapped.Err // url.Error would repeat the address, with its query
	}
	text := "1 attempt"
	if attempts != 1 {
		text = fmt.Sprintf("%d attempts", attempts)
	}
	failed := fmt.Errorf("the token endpoint %s gave no token (%s in %s): %w", address, text, took.Round(time.Millisecond), err)
	if p.isFinal(err) {
		return &sasl.FinalError{Err: failed}
	}
	return failed
}

// checkRedirect allows redirects within one host only, because the request has secrets.
func checkRedirect(next *http.Request, before []*http.Request) error {
	first := before[0].URL
	if next.URL.Host != first.Host || next.URL.Scheme != first.Scheme {
		return &refusal{fmt.Errorf("it redirects to %s, which is not followed", plainURL(next.URL))}
	}
	if len(before) > 3 {
		return &refusal{errors.New("it redirects again and again")}
	}
	return nil
}

// requestToken makes one attempt.
func (p *provider) requestToken(ctx context.Context, client *http.Client) (sasl.Token, error) {
	form, err := p.form(time.Now())
	if err != nil {
		return sasl.Token{}, &refusal{err}
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, p.Endpoint, strings.NewReader(form.Encode()))
	if err != nil {
		return sasl.Token{}, &refusal{err}
	}
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	req.Header.Set("Accept", "application/json")
	if p.Assertion == nil {
		id, secret := p.ClientID, string(p.ClientSecret)
		if p.EncodeHeader {
			id, secret = url.QueryEscape(id), url.QueryEscape(secret)
		}
		req.SetBasicAuth(id, secret)
	}
	sent := time.Now()
	resp, err := client.Do(req)
	if err != nil {
		return sasl.Token{}, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxResponseBytes+1))
	switch {
	case err != nil:
		return sasl.Token{}, err
	case len(body) > maxResponseBytes:
		return sasl.Token{}, &refusal{fmt.Errorf("its response has more than %d bytes", maxResponseBytes)}
	}
	t, err := parseResponse(resp.StatusCode, resp.Header.Get("Content-Type"), body, sent,
		string(p.ClientSecret), form.Get("assertion"), form.Get("client_assertion"))
	if err != nil && !p.isFinal(err) {
		p.pause.note(time.Now(), resp.Header.Get("Retry-After"), err)
	}
	return t, err
}

func (p *provider) form(now time.Time) (url.Values, error) {
	form := url.Values{}
	for name, value := range p.Parameters {
		form.Set(name, value)
	}
	if p.Scope != "" {
		form.Set("scope", p.Scope)
	}
	if p.Assertion == nil {
		form.Set("grant_type", "client_credentials")
		return form, nil
	}
	assertion, err := p.Assertion.make(now, !p.omitID)
	if err != nil {
		return nil, err
	}
	if p.exchange {
		form.Set("grant_type", "urn:ietf:params:oauth:grant-type:jwt-bearer")
		form.Set("assertion", assertion)
		return form, nil
	}
	form.Set("grant_type", "client_credentials")
	form.Set("client_assertion_type", "urn:ietf:params:oauth:client-assertion-type:jwt-bearer")
	form.Set("client_assertion", assertion)
	if p.ClientID != "" {
		form.Set("client_id", p.ClientID)
	}
	return form, nil
}

// parseResponse takes the token out of a response (RFC 6749, 5). Errors do not contain the secrets, even if the
// provider repeats them.
func parseResponse(status int, kind string, body []byte, sent time.Time, secrets ...string) (sasl.Token, error) {
	var response struct {
		Token       string      `json:"access_token"`
		IDToken     string      `json:"id_token"`
		Life        json.Number `json:"expires_in"`
		Error       string      `json:"error"`
		Description string      `json:"error_description"`
		Code        string      `json:"errorCode"` // some providers use these two instead
		Summary     string      `json:"errorSummary"`
	}
	notJSON := json.Unmarshal(body, &response)
	if ok := status == http.StatusOK || status == http.StatusCreated; !ok {
		text := fmt.Sprintf("%d %s", status, http.StatusText(status))
		for _, more := range []string{response.Error + response.Code, response.Description + response.Summary} {
			more = visible(more, secrets)
			if more != "" {
				text += ": " + more
			}
		}
		clientError := status >= 400 && status < 500
		temporary := status == http.StatusRequestTimeout || status == http.StatusTooManyRequests
		switch {
		case !clientError || temporary:
			return sasl.Token{}, errors.New(text)
		case deniesClient(cmp.Or(response.Error, response.Code)):
			return sasl.Token{}, &denial{errors.New(text)}
		}
		return sasl.Token{}, &refusal{errors.New(text)}
	}
	if notJSON != nil {
		media, _, _ := mime.ParseMediaType(kind)
		return sasl.Token{}, &refusal{fmt.Errorf("its response is not JSON, but %q: is this the address of the token endpoint?", visible(media, nil))}
	}
	response.Token = cmp.Or(response.Token, response.IDToken)
	if response.Token == "" {
		return sasl.Token{}, &refusal{errors.New("its response has no access_token")}
	}
	t := sasl.Token{Value: sasl.Secret(response.Token)}
	seconds, err := response.Life.Float64()
	hasLifetime := err == nil && seconds > 0 && seconds < 1<<32
	if hasLifetime && jwt.Read(response.Token).Expires.IsZero() {
		t.Expires = sent.Add(time.Duration(seconds * float64(time.Second))) // only for a token without the claim exp
	}
	return t, nil
}

// visible makes the provider's text safe for a log: one short line, without secrets.
func visible(text string, secrets []string) string {
	for _, s := range secrets {
		if s != "" {
			text = strings.ReplaceAll(text, s, "[redacted]")
		}
	}
	text = strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return ' '
	}, text)
	if runes := []rune(text); len(runes) > 300 {
		return string(runes[:300]) + "..."
	}
	return text
}
