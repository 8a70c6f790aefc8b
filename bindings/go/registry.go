//go:build cgo && !cluster_pure

package cluster

// #include "shim.h"
import "C"

import (
	"context"
	"time"
	"unsafe"
)

// Registry holds keys that are shared by all members, on a log of their own. Every member accepts
// every call.
type Registry struct {
	replica
	Keys     // The keys outside of any namespace.
	isOfNode bool
}

// Keys are the keys of one namespace. Reads are linearizable, except those of Local.
type Keys struct {
	registry *Registry
	space    string
	isLocal  bool
}

// KeyValue is a key at some revision. If the key does not exist, all fields except Key are zero.
type KeyValue struct {
	Key      string
	Value    []byte
	Created  uint64 // The revision in which the key was created.
	Modified uint64 // The revision of its last change.
	Version  uint64 // The number of puts since the key was created. 0: it does not exist.
	Lease    uint64 // 0: none.
}

// Exists reports whether the key exists.
func (k KeyValue) Exists() bool { return k.Version != 0 }

// Range is a range of keys. Make one with Key, Prefix, Between or From.
type Range struct {
	kind       C.int32_t
	begin, end string
}

// Key returns the range that contains only this key.
func Key(key string) Range { return Range{C.CLUSTER_RANGE_KEY, key, ""} }

// Prefix returns the range of all keys that start with `prefix`. "" selects all keys.
func Prefix(prefix string) Range { return Range{C.CLUSTER_RANGE_PREFIX, prefix, ""} }

// Between returns the range [begin, end).
func Between(begin, end string) Range { return Range{C.CLUSTER_RANGE_BETWEEN, begin, end} }

// From returns the range of all keys from `begin` on.
func From(begin string) Range { return Range{C.CLUSTER_RANGE_FROM, begin, ""} }

// After returns the rest of the range after this key. Use it to read the next page if a RangeResult
// HasMore.
func (r Range) After(key string) Range {
	next := key + "\x00"
	if r.kind == C.CLUSTER_RANGE_BETWEEN {
		return Between(next, r.end)
	}
	if r.kind == C.CLUSTER_RANGE_PREFIX {
		for i := len(r.begin) - 1; i >= 0; i-- {
			if r.begin[i] < 0xff {
				return Between(next, r.begin[:i]+string([]byte{r.begin[i] + 1}))
			}
		}
	}
	return From(next)
}

func (r Range) parts() (kind C.int32_t, begin unsafe.Pointer, beginSize C.size_t,
	end unsafe.Pointer, endSize C.size_t) {
	return r.kind, startOfText(r.begin), C.size_t(len(r.begin)), startOfText(r.end),
		C.size_t(len(r.end))
}

// RangeOptions are the options of a read. The zero value reads the newest revision, up to 1 MiB.
type RangeOptions struct {
	At        uint64 // The revision to read.
	Limit     uint64 // Maximum number of keys.
	BytesMax  uint64
	KeysOnly  bool
	CountOnly bool
}

// RangeResult is the result of a read. If it HasMore, continue with Range.After the last key.
type RangeResult struct {
	Keys     []KeyValue
	Count    uint64 // All keys in the range.
	HasMore  bool
	Revision uint64
}

// OpenRegistry opens the replica of shared keys in the options' directory.
func (r *Runtime) OpenRegistry(options Options) (*Registry, error) {
	return r.OpenRegistryWith(options)
}

// OpenRegistryWith is OpenRegistry with further settings.
func (r *Runtime) OpenRegistryWith(options Options, settings ...LogSetting) (*Registry, error) {
	if options.Machine != nil {
		return nil, &Error{Code: ErrInvalidArgument, Message: "a registry is its own state machine: " +
			"leave Options.Machine nil, or open a log"}
	}
	return r.addRegistry(func(memory *arena, out **C.cluster_registry) error {
		given := (*C.cluster_log_options)(memory.take(C.sizeof_cluster_log_options))
		if err := options.fill(memory, given, settings); err != nil {
			return err
		}
		return refusal(C.shim_registry_open(r.runtime, given, out))
	})
}

// ConnectRegistry opens a registry for a program that is not a member. `members` are the addresses
// of a cluster's masters, or of members whose Options have ServeClients. Everything works as with
// OpenRegistry, except that calls about the log return ErrUnsupported. Each write is applied once,
// however often it is sent. The connection is made at the first call.
func (r *Runtime) ConnectRegistry(members ...string) (*Registry, error) {
	return r.ConnectRegistryAs("", members...)
}

// ConnectRegistryAs is ConnectRegistry with a token that proves who this program is (`cluster
// tokens`). Without a token, the runtime's certificate does.
func (r *Runtime) ConnectRegistryAs(token string, members ...string) (*Registry, error) {
	if err := checkTexts(token); err != nil {
		return nil, err
	}
	return r.addRegistry(func(memory *arena, out **C.cluster_registry) error {
		given := (*C.cluster_connect_options)(memory.take(C.sizeof_cluster_connect_options))
		C.shim_connect_options_init(given)
		given.token = memory.chars(token)
		if len(members) > 0 {
			rows := memory.take(uintptr(len(members)) * C.sizeof_cluster_member)
			given.members = (*C.cluster_member)(rows)
			given.member_count = C.size_t(len(members))
			for i, address := range members {
				host, port, err := splitAddress(address)
				if err != nil {
					return err
				}
				row := &unsafe.Slice((*C.cluster_member)(rows), len(members))[i]
				row.host, row.port = memory.chars(host), C.uint16_t(port)
			}
		}
		return refusal(C.shim_registry_connect(r.runtime, given, out))
	})
}

func newRegistry(runtime *Runtime) *Registry {
	registry := &Registry{}
	registry.init(runtime)
	registry.Keys = Keys{registry: registry}
	return registry
}

func (r *Runtime) addRegistry(open func(memory *arena, out **C.cluster_registry) error) (*Registry,
	error) {
	registry := newRegistry(r)
	err := r.add(registry, func() error {
		var memory arena
		defer memory.free()
		return registry.start(func() (unsafe.Pointer, error) {
			var out *C.cluster_registry
			if err := open(&memory, &out); err != nil {
				return nil, err
			}
			registry.log = C.cluster_registry_log(out)
			return unsafe.Pointer(out), nil
		})
	})
	if err != nil {
		return nil, err
	}
	return registry, nil
}

// Close closes the replica with its watches, its work and its locks. Calls in progress return
// ErrClosed. It can be opened again. A node closes its own registry.
func (r *Registry) Close() error {
	r.close(r, func(handle unsafe.Pointer) {
		if !r.isOfNode {
			C.cluster_registry_close((*C.cluster_registry)(handle))
		}
	})
	return nil
}

// IsMember reports whether this process stores the registry's log. It is false after ConnectRegistry
// and at a copy that only works, where calls about the log return ErrUnsupported, and after Close.
func (r *Registry) IsMember() bool {
	_, err := r.Status()
	return err == nil
}

func (r *Registry) works() []*Work {
	r.mutex.RLock()
	defer r.mutex.RUnlock()
	var all []*Work
	for one := range r.inner {
		if work, is := one.(*Work); is {
			all = append(all, work)
		}
	}
	return all
}

// raw returns the C handle. Use it only within `with` or `number`.
func (r *Registry) raw() *C.cluster_registry { return (*C.cluster_registry)(r.handle) }

// Space returns the keys of a namespace, which must have been made with SetNamespace.
func (k Keys) Space(name string) Keys {
	k.space = name
	return k
}

// Local returns keys whose reads use only what this member knows. They ask nobody, and the result
// may be old.
func (k Keys) Local() Keys {
	k.isLocal = true
	return k
}

func (k Keys) asked(ctx context.Context) C.asked {
	how := askedWith(ctx)
	how.is_local = flag(k.isLocal)
	how.space, how.space_size = startOfText(k.space), C.size_t(len(k.space))
	return how
}

func keyAt(row *C.cluster_key_value) KeyValue {
	return KeyValue{textAt(row.key.data, row.key.size), bytesAt(row.value.data, row.value.size),
		uint64(row.created), uint64(row.modified), uint64(row.version), uint64(row.lease)}
}

func keysOf(e *event) []KeyValue {
	keys := make([]KeyValue, int(e.item_count))
	for i := range keys {
		keys[i] = keyAt((*C.cluster_key_value)(item(e, i)))
	}
	return keys
}

// Get returns the key. If there is no such key, the result's Exists is false.
func (k Keys) Get(ctx context.Context, key string) (KeyValue, error) {
	keys, err := valueOf(&k.registry.part, ctx, read, keysOf, func(tag C.uint64_t) C.told {
		return C.shim_registry_get(k.registry.raw(), startOfText(key), C.size_t(len(key)),
			k.asked(ctx), tag)
	})
	if err != nil || len(keys) == 0 {
		return KeyValue{Key: key}, err
	}
	return keys[0], nil
}

// Range returns keys in their order.
func (k Keys) Range(ctx context.Context, keys Range, options RangeOptions) (RangeResult, error) {
	what := C.cluster_read_options{at: C.uint64_t(options.At), limit: C.uint64_t(options.Limit),
		bytes_max: C.uint64_t(options.BytesMax), keys_only: flag(options.KeysOnly),
		count_only: flag(options.CountOnly)}
	if what.bytes_max == 0 {
		what.bytes_max = 1 << 20
	}
	kind, begin, beginSize, end, endSize := keys.parts()
	result := func(e *event) RangeResult {
		return RangeResult{keysOf(e), uint64(e.b), e.flags&C.CLUSTER_FLAG_MORE != 0, uint64(e.a)}
	}
	return valueOf(&k.registry.part, ctx, read, result, func(tag C.uint64_t) C.told {
		return C.shim_registry_range(k.registry.raw(), kind, begin, beginSize, end, endSize, what,
			k.asked(ctx), tag)
	})
}

// Put stores a value and returns the revision of the change.
func (k Keys) Put(ctx context.Context, key string, value []byte) (uint64, error) {
	return k.PutLeased(ctx, key, value, 0)
}

// PutLeased stores a key that is deleted when the lease ends.
func (k Keys) PutLeased(ctx context.Context, key string, value []byte, lease uint64) (uint64, error) {
	return k.registry.number(ctx, write, func(tag C.uint64_t) C.told {
		return C.shim_registry_put(k.registry.raw(), startOfText(key), C.size_t(len(key)),
			startOf(value), C.size_t(len(value)), C.uint64_t(lease), k.asked(ctx), tag)
	})
}

// DeleteAll deletes any number of keys and returns how many there were. More than 10,000 keys are
// deleted in several steps, which others see one by one. After an error some keys may be left; call
// it again.
func (k Keys) DeleteAll(ctx context.Context, keys Range) (uint64, error) {
	kind, begin, beginSize, end, endSize := keys.parts()
	return k.registry.number(ctx, write, func(tag C.uint64_t) C.told {
		return C.shim_registry_erase_all(k.registry.raw(), kind, begin, beginSize, end, endSize,
			k.asked(ctx), tag)
	})
}

// Delete deletes at most 10,000 keys in one step and returns how many there were.
func (k Keys) Delete(ctx context.Context, keys Range) (uint64, error) {
	kind, begin, beginSize, end, endSize := keys.parts()
	return k.registry.number(ctx, write, func(tag C.uint64_t) C.told {
		return C.shim_registry_erase(k.registry.raw(), kind, begin, beginSize, end, endSize,
			k.asked(ctx), tag)
	})
}

// Lease is a lease of a registry. When it ends, the keys that were put with it are deleted.
type Lease struct {
	ID  uint64
	TTL time.Duration
}

// GrantLease grants a lease and renews it until it is revoked or the registry is closed.
func (r *Registry) GrantLease(ctx context.Context, ttl time.Duration) (Lease, error) {
	return r.grant(ctx, ttl, true)
}

// GrantUnkeptLease grants a lease that the caller must renew.
func (r *Registry) GrantUnkeptLease(ctx context.Context, ttl time.Duration) (Lease, error) {
	return r.grant(ctx, ttl, false)
}

func (r *Registry) grant(ctx context.Context, ttl time.Duration, isKept bool) (Lease, error) {
	lease := func(e *event) Lease {
		return Lease{uint64(e.a), time.Duration(e.b) * time.Millisecond}
	}
	return valueOf(&r.part, ctx, write, lease, func(tag C.uint64_t) C.told {
		return C.shim_registry_grant_lease(r.raw(), milliseconds(ttl), flag(isKept), askedWith(ctx), tag)
	})
}

// RenewLease renews a lease. It returns ErrNotFound if the lease has ended.
func (r *Registry) RenewLease(ctx context.Context, lease uint64) error {
	_, err := r.number(ctx, write, func(tag C.uint64_t) C.told {
		return C.shim_registry_renew_lease(r.raw(), C.uint64_t(lease), askedWith(ctx), tag)
	})
	return err
}

// RevokeLease ends a lease and returns the revision in which its keys were deleted.
func (r *Registry) RevokeLease(ctx context.Context, lease uint64) (uint64, error) {
	return r.number(ctx, write, func(tag C.uint64_t) C.told {
		return C.shim_registry_revoke_lease(r.raw(), C.uint64_t(lease), askedWith(ctx), tag)
	})
}

// WaitForLoss waits until this process must stop relying on a lease that it renews, and then
// returns nil. It returns ErrNotFound if the lease is not renewed here or has already ended.
func (r *Registry) WaitForLoss(ctx context.Context, lease uint64) error {
	_, err := r.number(ctx, read, func(tag C.uint64_t) C.told {
		return C.shim_registry_lease_loss(r.raw(), C.uint64_t(lease), tag)
	})
	return err
}

// Compact discards the history before the revision.
func (r *Registry) Compact(ctx context.Context, revision uint64) error {
	_, err := r.number(ctx, write, func(tag C.uint64_t) C.told {
		return C.shim_registry_compact(r.raw(), C.uint64_t(revision), askedWith(ctx), tag)
	})
	return err
}

// SetNamespace makes or changes a namespace with these limits. 0: no limit.
func (r *Registry) SetNamespace(ctx context.Context, name string, keysMax, bytesMax uint64) error {
	_, err := r.number(ctx, write, func(tag C.uint64_t) C.told {
		return C.shim_registry_set_namespace(r.raw(), startOfText(name), C.size_t(len(name)),
			C.uint64_t(keysMax), C.uint64_t(bytesMax), askedWith(ctx), tag)
	})
	return err
}
