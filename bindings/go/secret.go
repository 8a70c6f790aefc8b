//go:build cgo && !cluster_pure

package cluster

// #include "shim.h"
//
// static inline told shim_make_secret(char** out) { return tell(cluster_make_secret(out)); }
import "C"

import "os"

// SecretFromEnvironment returns the variable CLUSTER_SECRET, or "".
//
//	export CLUSTER_SECRET=$(openssl rand -base64 32)
func SecretFromEnvironment() string { return os.Getenv("CLUSTER_SECRET") }

// MakeSecret returns a random secret for NodeOptions or RuntimeOptions.
func MakeSecret() (string, error) {
	var text *C.char
	if err := refusal(C.shim_make_secret(&text)); err != nil {
		return "", err
	}
	defer C.cluster_text_free(text)
	return C.GoString(text), nil
}
