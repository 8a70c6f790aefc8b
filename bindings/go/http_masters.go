package cluster

// This file sends a request to whichever master leads, and repeats it where that is safe.

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	apiPath          = "/cluster/v1/"
	mastersAgeMax    = 10 * time.Second // Then the next call asks for the list of masters again.
	retryPauseStep   = 25 * time.Millisecond
	retryPauseMax    = 500 * time.Millisecond
	smallResponseMax = 1 << 20
)

type httpRequest struct {
	target       string // Below apiPath, with the query.
	body         []byte
	token        *string // That of WithToken.
	isChange     bool
	isRepeatable bool
}

// httpFailure is the end of one attempt.
type httpFailure struct {
	err         *Error
	leader      string // The master has redirected to this origin.
	isUntrusted bool   // One side has rejected the other's certificate.
	wasServed   bool   // The master has held the request for a while, and was alive meanwhile.
}

type httpMasters struct {
	options   HTTPOptions
	transport *http.Transport

	mutex    sync.Mutex
	current  string   // The origin that has responded last.
	others   []string // It has named these.
	probedAt time.Time
}

func newHTTPMasters(options HTTPOptions) *httpMasters {
	dialer := &net.Dialer{Timeout: options.Timeout / 3}
	dialTLS := func(ctx context.Context, network, address string) (net.Conn, error) {
		config, err := options.tlsConfig()
		if err != nil {
			return nil, err
		}
		return (&tls.Dialer{NetDialer: dialer, Config: config}).DialContext(ctx, network, address)
	}
	return &httpMasters{options: options, current: options.URLs[0], transport: &http.Transport{
		DialContext: dialer.DialContext, DialTLSContext: dialTLS, DisableCompression: true,
		MaxIdleConnsPerHost: 16, IdleConnTimeout: time.Minute}}
}

// known returns all origins, the current one first, and whether that has responded recently.
func (m *httpMasters) known() (origins []string, isFresh bool) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	seen := map[string]bool{}
	for _, origin := range append(append([]string{m.current}, m.others...), m.options.URLs...) {
		if !seen[origin] && m.options.allows(originOf(origin)) {
			seen[origin] = true
			origins = append(origins, origin)
		}
	}
	return origins, time.Since(m.probedAt) < mastersAgeMax
}

// send passes the body of a successful response to `read`, which must close it, now or later. An
// error of `read` counts as a lost connection.
func (m *httpMasters) send(ctx context.Context, request httpRequest, read func(io.ReadCloser) error) error {
	if ctx.Err() != nil {
		return contextEnded(ctx, false)
	}
	untried, isFresh := m.known()
	untrusted := map[string]bool{}
	mayHaveApplied := false
	deadline := time.Now().Add(m.options.Timeout)
	for count := 0; ; count++ {
		origin := untried[0]
		failure := m.attempt(ctx, origin, request, !isFresh || count > 0 || !request.isRepeatable, read)
		if failure == nil {
			return nil
		}
		mayHaveApplied = mayHaveApplied || request.isChange && failure.err.MayHaveBeenApplied
		failure.err.MayHaveBeenApplied = mayHaveApplied
		if ctx.Err() != nil {
			return contextEnded(ctx, mayHaveApplied)
		}
		all, _ := m.known()
		if failure.isUntrusted {
			untrusted[origin] = true
		}
		if failure.wasServed {
			deadline = time.Now().Add(m.options.Timeout)
		}
		mayPass := needsOtherMaster(failure.err) || failure.isUntrusted && len(untrusted) < len(all)
		if !mayPass || mayHaveApplied && !request.isRepeatable || time.Now().After(deadline) {
			return failure.err
		}
		if untried = untried[1:]; len(untried) == 0 {
			untried = all
		}
		if failure.leader != "" {
			untried = append([]string{failure.leader}, untried...)
		}
		length := time.Duration(count) * retryPauseStep
		if length > retryPauseMax {
			length = retryPauseMax
		}
		if pause(ctx, length) != nil {
			return contextEnded(ctx, mayHaveApplied)
		}
	}
}

func needsOtherMaster(err *Error) bool { return err.Code == ErrNoLeader || err.Code == ErrClosed }

// attempt asks one master. A probe finds a dead one while the request is certainly not applied.
func (m *httpMasters) attempt(ctx context.Context, origin string, request httpRequest, probesFirst bool,
	read func(io.ReadCloser) error) *httpFailure {
	token, err := m.options.token(request.token)
	if err != nil {
		return &httpFailure{err: err.(*Error)}
	}
	if probesFirst {
		if err := m.learn(ctx, origin); err != nil {
			return connectionFailure(origin, err, false)
		}
	}
	watched, end := context.WithCancel(ctx)
	var wasServed atomic.Bool
	go m.watch(watched, end, origin, request.isRepeatable, &wasServed)
	var failure *httpFailure
	response, err := m.roundTrip(watched, http.MethodPost, origin+apiPath+request.target, token, request.body)
	if err != nil {
		failure = connectionFailure(origin, err, true)
	} else if response.StatusCode != http.StatusOK {
		failure = m.refusalIn(origin, response)
	} else if err = read(watchedBody{response.Body, end}); err != nil {
		failure = connectionFailure(origin, err, true)
	} else {
		return nil
	}
	end()
	failure.wasServed = wasServed.Load()
	return failure
}

// watch ends a request whose master has stopped responding without closing the connection.
func (m *httpMasters) watch(ctx context.Context, end func(), origin string, isRepeatable bool, wasServed *atomic.Bool) {
	defer end()
	timeout := m.options.Timeout
	if isRepeatable {
		timeout /= 3
	}
	for pause(ctx, m.options.Timeout/5) == nil {
		if _, err := m.probe(ctx, origin, timeout); err != nil {
			return
		}
		wasServed.Store(true)
	}
}

type watchedBody struct {
	io.ReadCloser
	endWatch func()
}

func (b watchedBody) Close() error {
	defer b.endWatch()
	return b.ReadCloser.Close()
}

// learn makes a master that responds the current one, and notes the others that it names.
func (m *httpMasters) learn(ctx context.Context, origin string) error {
	text, err := m.probe(ctx, origin, m.options.Timeout/3)
	if err != nil {
		return err
	}
	var session struct {
		Others []string `json:"other_masters"`
	}
	m.mutex.Lock()
	defer m.mutex.Unlock()
	m.current, m.probedAt = origin, time.Now()
	if json.Unmarshal(text, &session) == nil && len(session.Others) > 0 {
		m.others = append(session.Others, origin)
	}
	return nil
}

func (m *httpMasters) probe(ctx context.Context, origin string, timeout time.Duration) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	response, err := m.roundTrip(ctx, http.MethodGet, origin+apiPath+"session", "", nil)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	return io.ReadAll(io.LimitReader(response.Body, smallResponseMax))
}

func (m *httpMasters) roundTrip(ctx context.Context, method, url, token string, body []byte) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("X-Cluster-Request", "1")
	if token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	return m.transport.RoundTrip(request)
}

func (m *httpMasters) refusalIn(origin string, response *http.Response) *httpFailure {
	defer response.Body.Close()
	text, err := io.ReadAll(io.LimitReader(response.Body, smallResponseMax))
	if err != nil {
		return connectionFailure(origin, err, true)
	}
	failure := &httpFailure{err: errorInJSON(text)}
	if failure.err == nil {
		failure.err = &Error{Code: ErrProtocol, Message: fmt.Sprintf("%s responds with %s: %.200q", origin, response.Status, text)}
		if response.StatusCode >= 500 { // A proxy has lost its master.
			failure.err.Code, failure.err.MayHaveBeenApplied = ErrNoLeader, true
		} else if response.StatusCode == http.StatusRequestEntityTooLarge {
			failure.err.Code = ErrTooLarge
		}
	}
	if response.StatusCode == http.StatusTemporaryRedirect {
		if failure.leader = originOf(response.Header.Get("Location")); !m.options.allows(failure.leader) {
			failure.err = &Error{Code: ErrProtocol, Message: origin + " redirects to an address without TLS"}
		}
	}
	return failure
}

// errorInJSON returns nil unless the text is an error of the HTTP API.
func errorInJSON(text []byte) *Error {
	var body struct {
		Error, Code    string
		MayHaveApplied bool `json:"may_have_applied"`
		Reason         *TypedReason
	}
	if json.Unmarshal(text, &body) != nil || body.Error == "" || body.Code == "" {
		return nil
	}
	if strings.HasPrefix(body.Error, "there is no POST ") {
		return &Error{Code: ErrUnsupported, Message: "the master is older than this client: " + body.Error}
	}
	failure := &Error{Code: ErrFailed, Message: body.Error, MayHaveBeenApplied: body.MayHaveApplied,
		Reason: body.Reason}
	for number, code := range errorCodes {
		if code.word == body.Code {
			failure.Code = Code(number)
		}
	}
	return failure
}

func connectionFailure(origin string, err error, maybeSent bool) *httpFailure {
	network := &net.OpError{}
	errors.As(err, &network)
	failure := &httpFailure{err: &Error{Code: ErrNoLeader, Message: origin + ": " + err.Error(),
		MayHaveBeenApplied: maybeSent && network.Op != "dial"}}
	failure.isUntrusted = network.Op == "remote error" || errors.As(err, &x509.UnknownAuthorityError{}) ||
		errors.As(err, &x509.HostnameError{}) || errors.As(err, &x509.CertificateInvalidError{})
	if failure.isUntrusted {
		failure.err.Code = ErrPermission
		failure.err.Message += "; check the certificates, or run `cluster context refresh`"
	} else if errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		failure.err.Message = origin + " does not respond"
	}
	return failure
}
