//go:build cgo && !cluster_pure

package cluster

import (
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"
)

func TestAnAllocatorOffersAndGrantsWithinALimit(t *testing.T) {
	allocator, err := NewAllocator(AllocatorOptions{})
	check(t, err)
	yields := func(want any) func(any, error) {
		return func(got any, err error) {
			t.Helper()
			if err != nil || !reflect.DeepEqual(got, want) {
				t.Fatalf("got %+v, %v; want %+v", got, err, want)
			}
		}
	}
	check(t, allocator.AddAgent("a", "cpus:4"))
	check(t, allocator.AddFramework("f", "eng"))
	check(t, allocator.SetQuota("eng", nil, map[string]float64{"cpus": 2}))
	yields(map[string]string{"a": "cpus:4"})(allocator.TakeChangedRooms())

	half := Claim{Framework: "f", Agent: "a", Resources: "cpus:2"}
	yields([]Claim{half})(allocator.Allocate(time.Unix(1, 0)))
	yields(time.Time{})(allocator.Deadline())
	check(t, allocator.Recover(half, time.Unix(5, 0)))
	yields(time.Unix(5, 0))(allocator.Deadline())

	check(t, allocator.CheckClaim(half))
	check(t, allocator.Claim(half))
	yields("cpus:2")(allocator.Allocated("f"))
	yields(0.5)(allocator.DominantShare("f"))
	yields([]RoleUse{{Role: "eng", Used: "cpus:2", Share: 0.5}})(allocator.RoleUses())
	var refused *ClaimRefusal
	err = allocator.Claim(half)
	if !errors.As(err, &refused) || refused.IsOfAgent || !strings.Contains(refused.Why, "limit") {
		t.Fatal(err)
	}

	if err = allocator.AddAgent("b", "cpus:many"); !errors.Is(err, ErrInvalidArgument) {
		t.Fatal(err)
	}
	check(t, allocator.Close())
	if _, err = allocator.Available("a"); !errors.Is(err, ErrClosed) {
		t.Fatal(err)
	}
}
