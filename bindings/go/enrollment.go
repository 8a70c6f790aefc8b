//go:build cgo && !cluster_pure

package cluster

// #include "shim.h"
//
// static inline told shim_login(const char* directory, const char* token) {
//   return tell(cluster_login(directory, token));
// }
import "C"

import (
	"context"
	"sync"
	"time"
)

// Enrollment says how a node gets its identity from the cluster's own CA. Set one of Create, Token
// and Adopt, or none if the NodeOptions have a Secret and Peers. The directory keeps the identity,
// so later starts may pass the same options, or none.
type Enrollment struct {
	Create bool // Creates a CA and a cluster of one master that enforces permissions.
	// Joins with a token from Client.CreateJoinToken, which decides whether the node is a member.
	Token string
	Adopt string // Takes over the identity in this folder (cert.pem, key.pem, ca.pem).

	Advertise           string        // Where the others reach this node. Empty: its Listen.
	Hosts               []string      // Further names and addresses for its HTTPS certificate.
	SecretsKeyFile      string        // For Create and Adopt: the secrets key to copy.
	CertificateLifetime time.Duration // For Create. 0: 90 days.
	// For joining. 0: until the context's deadline, or else 8 seconds, or 10 minutes with Peers.
	Timeout time.Duration
	// With Peers: the namespace of the copies that only work. The leader's value counts.
	Space string
}

func (e *Enrollment) in(memory *arena) *C.cluster_enrollment {
	given := (*C.cluster_enrollment)(memory.take(C.sizeof_cluster_enrollment))
	given.size = C.sizeof_cluster_enrollment
	given.create = flag(e.Create)
	given.token = memory.chars(e.Token)
	given.adopt = memory.chars(e.Adopt)
	given.advertise = memory.chars(e.Advertise)
	given.hosts, given.host_count = memory.words(e.Hosts)
	given.secrets_key_file = memory.chars(e.SecretsKeyFile)
	given.certificate_lifetime_ms = milliseconds(e.CertificateLifetime)
	given.timeout_ms = milliseconds(e.Timeout)
	given.space = memory.text(e.Space)
	return given
}

// limitEnrollment makes the context and the runtime's Close end the wait of an enrollment. Call
// `done` after the wait, while the runtime is still open.
func (r *Runtime) limitEnrollment(ctx context.Context, given *C.cluster_enrollment) (done func()) {
	if left := askedWith(ctx).timeout_ms; left != 0 && (given.timeout_ms == 0 || left < given.timeout_ms) {
		given.timeout_ms = left
	}
	tag := C.uint64_t(r.calls.unusedTag())
	given.cancel_tag = tag
	isOver := make(chan struct{})
	var watcher sync.WaitGroup
	watcher.Go(func() {
		for ended := ctx.Done(); ; ended = nil {
			select {
			case <-isOver:
				return
			case <-r.closing.Done():
				C.cluster_enrollment_cancel(r.runtime, tag)
				return
			case <-ended:
				if isCancelled(ctx) {
					C.cluster_enrollment_cancel(r.runtime, tag)
				}
			}
		}
	})
	return func() {
		close(isOver)
		watcher.Wait()
	}
}

// Login stores a user's credentials for RuntimeOptions.Credentials, or brings them up to date. Call it
// at each start; only the first needs a token of the kind "user". It returns ErrPermission if the
// token is not valid or the user is revoked.
func Login(ctx context.Context, directory, token string) error {
	if err := checkTexts(directory, token); err != nil {
		return err
	}
	if ctx.Err() != nil {
		return contextEnded(ctx, false)
	}
	done := make(chan error, 1)
	go func() {
		var memory arena
		defer memory.free()
		done <- refusal(C.shim_login(memory.chars(directory), memory.chars(token)))
	}()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return contextEnded(ctx, true)
	}
}
