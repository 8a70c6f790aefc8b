//go:build cgo && !cluster_pure

package cluster

import "testing"

func TestEnrollmentAdmitsAMasterAndAUserWithoutCertificateFiles(t *testing.T) {
	t.Parallel()
	ctx := patient(t)
	start := func(options RuntimeOptions) *Runtime {
		runtime, err := NewRuntime(options)
		check(t, err)
		t.Cleanup(func() { runtime.Close() })
		return runtime
	}
	enroll := func(how Enrollment) *Node {
		options := NodeOptions{Directory: t.TempDir(), Listen: freeAddress(t), Enrollment: &how}
		return openNode(t, start(RuntimeOptions{Managed: true}), options)
	}
	first := enroll(Enrollment{Create: true, Hosts: []string{"first.example"}})
	token, err := first.Client().AuthorityAPI().CreateJoinToken(ctx, JoinTokenOptions{Kind: IdentityKindMaster})
	check(t, err)
	directory := t.TempDir()
	expectErrors(t, Login(ctx, directory, token.Token), ErrInvalidArgument)
	if second := enroll(Enrollment{Token: token.Token}); serving(t, second).Cluster != serving(t, first).Cluster {
		t.Fatal("they have formed two clusters")
	}

	token, err = first.Client().AuthorityAPI().CreateJoinToken(ctx, JoinTokenOptions{Kind: IdentityKindUser, User: "alice"})
	check(t, err)
	check(t, Login(ctx, directory, token.Token))
	client, err := start(RuntimeOptions{Credentials: directory}).Connect(ClientOptions{})
	check(t, err)
	if caller, err := client.AccessAPI().WhoAmI(ctx); err != nil || caller.Principal != "alice" {
		t.Fatalf("%v: %+v", err, caller)
	}
}
