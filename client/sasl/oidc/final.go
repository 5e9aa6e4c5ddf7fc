package oidc

import "errors"

// denial is the provider's own rejection of this client, such as for a revoked secret.
type denial struct{ error }

// refusal is a failure that looks like a wrong configuration, such as 404, a web page or a missing file.
type refusal struct{ error }

// isFinal reports whether no retry can fix err. A configuration that has produced a token is right, so a later refusal
// is temporary: an ingress responds with 404 or a maintenance page while the provider restarts.
func (p *provider) isFinal(err error) bool {
	_, denied := errors.AsType[*denial](err)
	_, refused := errors.AsType[*refusal](err)
	return denied || (refused && !p.worked.Load())
}

// deniesClient reports whether code is one of OAuth's permanent errors (RFC 6749, 4.1.2.1 and 5.2). The field alone
// proves nothing, because gateways also call theirs "error".
func deniesClient(code string) bool {
	switch code {
	case "invalid_request", "invalid_client", "invalid_grant", "invalid_scope",
		"unauthorized_client", "unsupported_grant_type", "access_denied":
		return true
	}
	return false
}
