package cluster

// This file turns HTTPOptions and saved contexts into addresses and credentials.

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// HTTPOptions say which cluster ConnectHTTP reaches, and as whom. Files are read again for each
// connection, and TokenFile for each request, so other programs can renew them.
type HTTPOptions struct {
	// The HTTP ports of masters: "https://10.0.0.1:5050". One that runs is enough, because it names
	// the others. Empty: the hosts of the context's masters, with Port.
	URLs []string
	// A context of `cluster login`, which provides the certificates and the default project. If URLs
	// is empty too: CLUSTER_CONTEXT, or else the current context.
	Context string
	Port    int // 0: 5050.
	// PEM files, instead of those of a context. Without Authorities, the system's CAs are trusted.
	Certificate, Key, Authorities string
	// An access token, or a file with one. Empty: the certificate names the caller.
	Token, TokenFile string
	Timeout          time.Duration // How long each call looks for a leader. 0: 15 seconds.
}

func invalidOption(format string, values ...any) error {
	return &Error{Code: ErrInvalidArgument, Message: fmt.Sprintf(format, values...)}
}

// complete fills in the defaults and the context, and checks the result.
func (o *HTTPOptions) complete() error {
	if o.Timeout < 0 || o.Port < 0 || o.Port > 65535 {
		return invalidOption("Timeout must not be negative, and Port must be at most 65535")
	}
	if o.Timeout == 0 {
		o.Timeout = 15 * time.Second
	}
	if o.Port == 0 {
		o.Port = 5050
	}
	if (o.Certificate == "") != (o.Key == "") {
		return invalidOption("Certificate and Key need each other")
	}
	if o.Token != "" && o.TokenFile != "" {
		return invalidOption("set either Token or TokenFile")
	}
	o.URLs = append([]string(nil), o.URLs...)
	if o.Context != "" || len(o.URLs) == 0 {
		if err := o.readContext(); err != nil {
			return err
		}
	}
	for i, given := range o.URLs {
		o.URLs[i] = originOf(given)
		if o.URLs[i] == "" || o.URLs[i] != strings.TrimSuffix(given, "/") {
			return invalidOption("%q is no URL of a master; write https://HOST:PORT", given)
		}
		if !o.allows(o.URLs[i]) {
			return invalidOption("%s has no TLS, unlike the other options; write https://", given)
		}
	}
	_, err := o.tlsConfig()
	return err
}

// originOf returns "https://host:port", or "" if the text is no HTTP URL.
func originOf(text string) string {
	parsed, err := url.Parse(text)
	if err != nil || parsed.Hostname() == "" || parsed.Scheme != "http" && parsed.Scheme != "https" {
		return ""
	}
	return parsed.Scheme + "://" + parsed.Host
}

// allows reports whether requests may go to this origin. A client with TLS never sends plain text.
func (o *HTTPOptions) allows(origin string) bool {
	needsTLS := o.Certificate != "" || o.Authorities != ""
	for _, given := range o.URLs {
		needsTLS = needsTLS || strings.HasPrefix(given, "https:")
	}
	return strings.HasPrefix(origin, "https:") || origin != "" && !needsTLS
}

func configurationDirectory() (string, error) {
	if base := os.Getenv("XDG_CONFIG_HOME"); base != "" {
		return filepath.Join(base, "cluster"), nil
	}
	home, err := os.UserHomeDir()
	return filepath.Join(home, ".config", "cluster"), err
}

func (o *HTTPOptions) readContext() error {
	base, err := configurationDirectory()
	if err != nil {
		return &Error{Code: ErrNotFound, Message: "contexts need HOME or XDG_CONFIG_HOME"}
	}
	// As in commands, CLUSTER_DIR selects a local cluster instead of the current context.
	if o.Context == "" && os.Getenv("CLUSTER_DIR") == "" {
		if o.Context = os.Getenv("CLUSTER_CONTEXT"); o.Context == "" {
			current, _ := os.ReadFile(filepath.Join(base, "current-context"))
			o.Context = strings.TrimSpace(string(current))
		}
	}
	if o.Context == "" || o.Context == "local" {
		return invalidOption("no saved context is selected; set URLs, or run `cluster login`")
	}
	folder := filepath.Join(base, "contexts", o.Context, "pki")
	text, err := os.ReadFile(filepath.Join(folder, "identity.json"))
	if os.IsNotExist(err) || filepath.Base(o.Context) != o.Context {
		return &Error{Code: ErrNotFound,
			Message: "there is no context '" + o.Context + "'; `cluster context list` shows all"}
	}
	var saved struct {
		Trust struct{ Masters []string }
		Seeds []string
	}
	if err == nil {
		err = json.Unmarshal(text, &saved)
	}
	if err != nil {
		return invalidOption("cannot read the context in %s: %v", folder, err)
	}
	if o.Certificate == "" {
		o.Certificate, o.Key = filepath.Join(folder, "cert.pem"), filepath.Join(folder, "key.pem")
	}
	if o.Authorities == "" {
		o.Authorities = filepath.Join(folder, "ca.pem")
	}
	if len(o.URLs) > 0 {
		return nil
	}
	for _, master := range append(saved.Trust.Masters, saved.Seeds...) {
		if host, _, err := net.SplitHostPort(master); err == nil {
			o.URLs = append(o.URLs, "https://"+net.JoinHostPort(host, strconv.Itoa(o.Port)))
		}
	}
	if len(o.URLs) == 0 {
		return invalidOption("the context '%s' knows no masters; set URLs", o.Context)
	}
	return nil
}

func (o *HTTPOptions) tlsConfig() (*tls.Config, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if o.Authorities != "" {
		text, err := os.ReadFile(o.Authorities)
		if err != nil {
			return nil, invalidOption("Authorities: %v", err)
		}
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM(text) {
			return nil, invalidOption("%s has no certificate in the PEM format", o.Authorities)
		}
	}
	if o.Certificate != "" {
		pair, err := tls.LoadX509KeyPair(o.Certificate, o.Key)
		if err != nil {
			return nil, invalidOption("cannot use %s with %s: %v", o.Certificate, o.Key, err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	return config, nil
}

// token returns the token for one request. `own` is that of WithToken.
func (o *HTTPOptions) token(own *string) (string, error) {
	token := o.Token
	if own != nil {
		token = *own
	} else if o.TokenFile != "" {
		text, err := os.ReadFile(o.TokenFile)
		if err != nil {
			return "", invalidOption("TokenFile: %v", err)
		}
		token = string(text)
	} else if token == "" {
		return "", nil
	}
	// An empty token would give the permissions of the certificate.
	token = strings.TrimSpace(token)
	if token == "" || strings.IndexFunc(token, func(c rune) bool { return c <= ' ' || c > '~' }) >= 0 {
		return "", &Error{Code: ErrPermission, Message: "the token is empty or has invalid characters"}
	}
	return token, nil
}
