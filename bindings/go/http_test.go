package cluster

// Scripted masters cause the failures that tests/system/test_http_clients.py cannot time.

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// scriptedMaster responds to each call with the next text, and closes the connection. It returns
// its URL and the bodies of the calls.
func scriptedMaster(t *testing.T, responses ...string) (string, chan string) {
	bodies := make(chan string, len(responses))
	var count atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, request *http.Request) {
		if request.Method == http.MethodPost {
			response := responses[count.Add(1)-1]
			body, _ := io.ReadAll(request.Body)
			bodies <- string(body)
			socket, _, _ := out.(http.Hijacker).Hijack()
			io.WriteString(socket, response)
			socket.Close()
		}
	}))
	t.Cleanup(server.Close)
	return server.URL, bodies
}

// frozenMaster responds to nothing after the first call, and then closes the channel.
func frozenMaster(t *testing.T) (string, chan struct{}) {
	frozen := make(chan struct{})
	var isFrozen atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, request *http.Request) {
		io.Copy(io.Discard, request.Body)
		if request.Method == http.MethodPost && !isFrozen.Swap(true) {
			close(frozen)
		}
		if isFrozen.Load() {
			<-request.Context().Done()
		}
	}))
	t.Cleanup(server.Close)
	return server.URL, frozen
}

func httpClientOf(t *testing.T, timeout time.Duration, urls ...string) *Client {
	client, err := ConnectHTTP(HTTPOptions{URLs: urls, Timeout: timeout})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	return client
}

const httpSuccess = "HTTP/1.0 200 OK\r\n\r\n"

func TestHTTPRepeatsALostChangeWithItsKey(t *testing.T) {
	url, bodies := scriptedMaster(t, "", httpSuccess+"{}", httpSuccess+"{}")
	client := httpClientOf(t, time.Minute, url)
	for i := 0; i < 2; i++ {
		if _, err := client.ServiceAPI().Restart(context.Background(), "web"); err != nil {
			t.Fatal(err)
		}
	}
	if first, again, next := <-bodies, <-bodies, <-bodies; first != again || first == next {
		t.Fatal(first, again, next)
	}
}

func TestHTTPReportsWhetherACommandMayHaveRun(t *testing.T) {
	for response, wanted := range map[string]Error{
		"":                                 {Code: ErrNoLeader, MayHaveBeenApplied: true},
		"HTTP/1.0 502 Bad Gateway\r\n\r\n": {Code: ErrNoLeader, MayHaveBeenApplied: true},
		httpSuccess + "[1]":                {Code: ErrProtocol, MayHaveBeenApplied: true},
		"HTTP/1.0 404 No\r\n\r\n" + `{"error":"there is no POST /x","code":"not_found"}`: {Code: ErrUnsupported},
	} {
		url, bodies := scriptedMaster(t, response, httpSuccess+"{}")
		_, err := httpClientOf(t, time.Minute, url).ExecAPI().Run(context.Background(), "web", []string{"true"})
		if !errors.Is(err, wanted.Code) || MayHaveBeenApplied(err) != wanted.MayHaveBeenApplied || len(bodies) != 1 {
			t.Errorf("%q: %v", response, err)
		}
	}
}

func TestHTTPErrorsHaveTheirReason(t *testing.T) {
	failure := errorInJSON([]byte(`{"error":"x","code":"permission","reason":{"name":"missing_right","values":{"right":"run"}}}`))
	if failure.Reason.Name != "missing_right" || failure.Reason.Values["right"] != "run" {
		t.Fatalf("the reason is %v", failure.Reason)
	}
}

func TestHTTPResumesEventsButNotLogs(t *testing.T) {
	torn := httpSuccess + "{\"cursor\":\"c7\"}\n{"
	url, bodies := scriptedMaster(t, torn, httpSuccess+"{}\n", torn)
	client := httpClientOf(t, time.Minute, url)
	events, _ := client.MonitoringAPI().Events(context.Background())
	if !events.Next() || !events.Next() || events.Next() || events.Err() != nil {
		t.Fatal(events.Err())
	}
	if _, again := <-bodies, <-bodies; again != `{"cursor":"c7"}` {
		t.Fatal(again)
	}
	logs, _ := client.TaskAPI().Logs(context.Background(), "web")
	if !logs.Next() || logs.Next() || !errors.Is(logs.Err(), ErrNoLeader) || MayHaveBeenApplied(logs.Err()) {
		t.Fatal(logs.Err())
	}
}

func TestHTTPLeavesAFrozenMaster(t *testing.T) {
	frozen, _ := frozenMaster(t)
	other, _ := scriptedMaster(t, httpSuccess+"[]")
	if _, err := httpClientOf(t, 4*time.Second, frozen, other).JobAPI().List(context.Background()); err != nil {
		t.Fatal(err)
	}
}

func TestHTTPCallsEndWithTheirContextOrClient(t *testing.T) {
	for _, wanted := range []error{context.Canceled, ErrClosed} {
		url, frozen := frozenMaster(t)
		client := httpClientOf(t, time.Minute, url)
		ctx, cancel := context.WithCancel(context.Background())
		defer cancel()
		go func(closes bool) {
			if <-frozen; closes {
				client.Close()
			} else {
				cancel()
			}
		}(wanted == ErrClosed)
		events, _ := client.MonitoringAPI().Events(ctx)
		if _, err := client.ServiceAPI().Restart(ctx, "web"); !errors.Is(err, wanted) || !MayHaveBeenApplied(err) {
			t.Fatal(err)
		}
		if events.Next() || !errors.Is(events.Err(), wanted) || MayHaveBeenApplied(events.Err()) {
			t.Fatal(events.Err())
		}
	}
}

func TestHTTPOptionsAreChecked(t *testing.T) {
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	for wanted, options := range map[string]HTTPOptions{
		"write https://HOST:PORT": {URLs: []string{"127.0.0.1:1"}},
		"has no TLS":              {URLs: []string{"http://127.0.0.1:1", "https://127.0.0.1:1"}},
		"no context 'lab'":        {Context: "lab"},
		"cluster login":           {Context: "local"},
	} {
		if _, err := ConnectHTTP(options); err == nil || !strings.Contains(err.Error(), wanted) {
			t.Errorf("%s: %v", wanted, err)
		}
	}
}

func FuzzResult(f *testing.F) {
	for _, text := range []string{`{"id":[1]}`, `{"id":{}}`, `{"stages":"a"}`, `{"ended_at":{"":1}}`, `true`} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		if _, err := decodeJSON[JobInfo](text); err != nil && !errors.Is(err, ErrProtocol) {
			t.Fatal(err)
		}
	})
}
