//go:build cgo && !cluster_pure

package cluster

// #include "shim.h"
import "C"

// WebOptions are the settings for serving the web UI, its HTTP API and the metrics for Prometheus.
type WebOptions struct {
	Listen      string // Empty: 127.0.0.1:5050. Port 0 selects a free port; see Node.WebURL.
	Advertise   string // Where other members redirect to. Empty: Listen.
	ClusterName string
	// PEM files for HTTPS: all three or none. Clients need a certificate of these authorities.
	Certificate, Key, Authorities string

	AllowsLogins bool // HTTPS also admits clients with a token or a login instead.
	Insecure     bool // Allow plain HTTP on an address that other machines reach.
	OIDC         OIDCProvider
}

// OIDCProvider is a provider of OpenID Connect, with which people log in.
type OIDCProvider struct {
	Issuer       string // Empty: there is none.
	ClientID     string
	ClientSecret string
	Scopes       string // "openid email". Empty: the usual ones that the provider lists.
	NameClaim    string // Empty: "email".
	GroupsClaim  string // Empty: "groups".
	Callback     string // Empty: at the address that the browser used.
	Authorities  string // A PEM file. Empty: those that the system trusts.
	TrustsEmail  bool   // Accept an address that comes without the claim email_verified.
	LocalUsers   string // Local users whose names logins may have: "alice bob", or "*" for all.
}

// WebURL returns where the web UI listens, "http://127.0.0.1:5050", or "" without NodeOptions.Web.
func (n *Node) WebURL() string {
	return n.text(func(to *C.char, capacity C.size_t) C.size_t {
		return C.cluster_node_web_url(n.raw(), to, capacity)
	})
}

func (o *WebOptions) in(memory *arena) *C.cluster_web_options {
	given := (*C.cluster_web_options)(memory.take(C.sizeof_cluster_web_options))
	given.size = C.sizeof_cluster_web_options
	given.allows_logins = flag(o.AllowsLogins)
	given.insecure = flag(o.Insecure)
	given.listen = memory.chars(o.Listen)
	given.advertise = memory.chars(o.Advertise)
	given.cluster_name = memory.chars(o.ClusterName)
	given.certificate = memory.chars(o.Certificate)
	given.key = memory.chars(o.Key)
	given.authorities = memory.chars(o.Authorities)
	given.oidc_issuer = memory.chars(o.OIDC.Issuer)
	given.oidc_client_id = memory.chars(o.OIDC.ClientID)
	given.oidc_client_secret = memory.chars(o.OIDC.ClientSecret)
	given.oidc_scopes = memory.chars(o.OIDC.Scopes)
	given.oidc_name_claim = memory.chars(o.OIDC.NameClaim)
	given.oidc_groups_claim = memory.chars(o.OIDC.GroupsClaim)
	given.oidc_callback = memory.chars(o.OIDC.Callback)
	given.oidc_authorities = memory.chars(o.OIDC.Authorities)
	given.oidc_trusts_email = flag(o.OIDC.TrustsEmail)
	given.oidc_local_users = memory.chars(o.OIDC.LocalUsers)
	return given
}
