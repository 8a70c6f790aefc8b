//go:build cgo && !cluster_pure

package cluster

// #include "shim.h"
import "C"

import (
	"cmp"
	"context"
	"errors"
	"time"
	"unsafe"
)

// WorkOptions describe this copy to the others that share the work.
type WorkOptions struct {
	Address    string // Where others reach this copy's service. Any text.
	Member     string // This copy's name. Empty: the node's address, or a random one without a node.
	Attributes map[string]string
	Capacity   string        // "cpus:4": the total that its pieces may use.
	TTL        time.Duration // The time until others replace a copy that has died. 0: 3 seconds.
	// A piece goes only to a copy whose version is at least that of its earlier owners. Raise it when
	// older builds cannot take over what this one has stored.
	Version uint32
	// The namespace of the work's keys. Empty: that of the node's enrollment, or of the Keys.
	Space string
}

// WorkSpec is the number of pieces of a kind and where they may run. If copies disagree, the latest
// specification applies. All fields except Count have a default, which 0 selects.
type WorkSpec struct {
	Count        int // Pieces, numbered from 0.
	PerMemberMax int
	// An attribute of copies, such as "rack", over whose values pieces are spread.
	SpreadOver     string
	Each           string // "cpus:1": the part of its copy's Capacity that a piece uses.
	IsSticky       bool   // Never move pieces for balance.
	MayOverlap     bool   // The next owner gets ready before the previous one must stop.
	MembersMin     int    // No piece starts before this many copies offer to run it.
	MovesMax       int    // Moves at the same time.
	RetryMin       time.Duration
	RetryMax       time.Duration
	StartTimeout   time.Duration // Time until Ready must be called. Negative: no limit.
	HealthInterval time.Duration
	HealthTimeout  time.Duration

	// Called periodically for each piece that is ready. If it returns an error or takes too long,
	// the piece has failed and its context ends. Nil: there are no health checks.
	Health func(ctx context.Context, piece *Piece) error
}

// PieceState is the state of a piece.
type PieceState int32

const (
	PieceWaiting  PieceState = C.CLUSTER_PIECE_WAITING  // No copy has the piece.
	PieceStarting PieceState = C.CLUSTER_PIECE_STARTING // The owner has not called Ready yet.
	PieceServing  PieceState = C.CLUSTER_PIECE_SERVING
	PieceStopping PieceState = C.CLUSTER_PIECE_STOPPING // The piece serves until it has stopped.
)

// PieceOwner says who owns a piece.
type PieceOwner struct {
	Piece   int
	State   PieceState
	IsSelf  bool
	Token   uint64
	Member  string
	Address string
}

// WorkCopy is a copy of the program that takes part.
type WorkCopy struct {
	Member        string
	Address       string
	IsSelf        bool
	IsLeaving     bool
	IsCoordinator bool // This copy assigns the pieces.
	Version       uint32
}

// WorkStatus counts the pieces of a kind by their states.
type WorkStatus struct {
	IsKnown  bool // The number of pieces is known.
	Count    int
	Waiting  int
	Starting int
	Serving  int
	Stopping int
	Why      string // The reason why most of the waiting pieces wait.
}

// Work is this copy's part in the work that the copies of a program share.
type Work struct {
	part
	registry *Registry
	pieces   pieces
	incoming incomingCalls
}

// OpenWork makes this copy take part, with calls between the copies. The node closes the Work.
func (n *Node) OpenWork(options WorkOptions) (*Work, error) {
	if n.registry == nil {
		return nil, &Error{Code: ErrInvalidArgument, Message: "this node is only an agent, without a " +
			"registry to share work by; its join token needs the right `work:SPACE`"}
	}
	return n.registry.openWork(options, func(given *C.cluster_work_options, out **C.cluster_work) C.told {
		return n.with(func() C.told { return C.shim_node_open_work(n.raw(), given, out) })
	})
}

// OpenWork makes this copy take part, without calls between the copies: see Node.OpenWork.
func (k Keys) OpenWork(options WorkOptions) (*Work, error) {
	options.Space = cmp.Or(options.Space, k.space)
	return k.registry.openWork(options, func(given *C.cluster_work_options, out **C.cluster_work) C.told {
		return k.registry.with(func() C.told { return C.shim_work_open(k.registry.raw(), given, out) })
	})
}

func (r *Registry) openWork(options WorkOptions,
	open func(*C.cluster_work_options, **C.cluster_work) C.told) (*Work, error) {
	if err := checkTexts(options); err != nil {
		return nil, err
	}
	work := &Work{registry: r, pieces: pieces{all: map[C.uint64_t]*Piece{}},
		incoming: incomingCalls{all: map[C.uint64_t]*IncomingCall{}}}
	work.init(r.runtime)
	work.addInner(&work.pieces)
	var memory arena
	defer memory.free()
	given := (*C.cluster_work_options)(memory.take(C.sizeof_cluster_work_options))
	given.size = C.sizeof_cluster_work_options
	given.space = memory.text(options.Space)
	given.member = memory.chars(options.Member)
	given.address = memory.chars(options.Address)
	given.attributes, given.attribute_count = memory.pairs(options.Attributes)
	given.capacity = memory.chars(options.Capacity)
	given.ttl_ms = milliseconds(options.TTL)
	given.version = C.uint32_t(options.Version)
	err := work.start(func() (unsafe.Pointer, error) {
		// From here on, closing the registry waits for the handle and closes it first.
		if !r.addInner(work) {
			return nil, errClosed
		}
		var out *C.cluster_work
		err := refusal(open(given, &out))
		return unsafe.Pointer(out), err
	})
	if err != nil {
		r.removeInner(work)
		return nil, err
	}
	return work, nil
}

// raw returns the C handle. Use it only within `with`, `number` or `valueOf`.
func (w *Work) raw() *C.cluster_work { return (*C.cluster_work)(w.handle) }

func (s *WorkSpec) in(memory *arena) *C.cluster_work_spec {
	given := (*C.cluster_work_spec)(memory.take(C.sizeof_cluster_work_spec))
	given.size = C.sizeof_cluster_work_spec
	given.count = C.uint32_t(s.Count)
	given.per_member_max = C.uint32_t(s.PerMemberMax)
	given.spread_over = memory.chars(s.SpreadOver)
	given.each = memory.chars(s.Each)
	given.is_sticky, given.may_overlap = flag(s.IsSticky), flag(s.MayOverlap)
	given.members_min, given.moves_max = C.uint32_t(s.MembersMin), C.uint32_t(s.MovesMax)
	given.asks_health = flag(s.Health != nil)
	given.retry_min_ms, given.retry_max_ms = milliseconds(s.RetryMin), milliseconds(s.RetryMax)
	given.start_timeout_ms = milliseconds(s.StartTimeout)
	if s.StartTimeout < 0 {
		given.start_timeout_ms = -1
	}
	given.health_interval_ms = milliseconds(s.HealthInterval)
	given.health_timeout_ms = milliseconds(s.HealthTimeout)
	return given
}

// Provide offers to run pieces of a kind and says how many there are.
//
// Each piece that this copy gets is a call of `run` in its own goroutine. The function calls Ready
// once it serves, continues until its context ends, and returns when nothing here acts for the
// piece any more. Only then may another copy start it. If the function returns earlier or with an
// error, the piece has failed and is started again, on another copy if possible. Returning the
// context's own error after the context has ended is not a failure.
func (w *Work) Provide(kind string, spec WorkSpec,
	run func(ctx context.Context, piece *Piece) error) (*WorkKind, error) {
	if err := checkTexts(kind, spec); err != nil {
		return nil, err
	}
	var memory arena
	defer memory.free()
	given := spec.in(&memory)
	provided := w.Kind(kind)
	tag := w.addStream(func(e *event) { w.pieces.hear(e, w, spec.Health, run) })
	err := refusal(w.with(func() C.told {
		return C.shim_work_provide(w.raw(), provided.text(), given, tag)
	}))
	if err != nil {
		return nil, err
	}
	return provided, nil
}

// Kind returns a kind of work that this or other copies run, to look up its owners.
func (w *Work) Kind(name string) *WorkKind {
	return &WorkKind{work: w, given: name, name: append([]byte(escapeNul(name)), 0)}
}

// Copies returns the copies that take part, the oldest first.
func (w *Work) Copies(ctx context.Context) ([]WorkCopy, error) {
	copies := func(e *event) []WorkCopy {
		all := make([]WorkCopy, int(e.item_count))
		versions := unsafe.Slice((*C.uint32_t)(e.handle), len(all))
		for i := range all {
			row := (*C.cluster_work_copy)(item(e, i))
			all[i] = WorkCopy{C.GoString(row.member), C.GoString(row.address), row.is_self != 0,
				row.is_leaving != 0, row.is_coordinator != 0, uint32(versions[i])}
		}
		return all
	}
	return valueOf(&w.part, ctx, read, copies,
		func(tag C.uint64_t) C.told { return C.shim_work_copies(w.raw(), tag) })
}

// Leave hands all pieces over to other copies and closes the Work. After an error some pieces may
// be left; their contexts have ended.
func (w *Work) Leave(ctx context.Context) error {
	_, err := w.number(ctx, write, func(tag C.uint64_t) C.told {
		return C.shim_work_leave(w.raw(), askedWith(ctx), tag)
	})
	if err != nil {
		return err
	}
	return w.Close()
}

// Close ends the contexts of the pieces and of the handlers, and waits until their functions have
// returned. Open calls end with ErrClosed. Other copies take the pieces over after the TTL; Leave
// hands them over at once.
func (w *Work) Close() error {
	w.incoming.cancel()
	w.close(w, func(handle unsafe.Pointer) {
		C.cluster_work_close((*C.cluster_work)(handle))
		w.incoming.running.Wait() // Only now have the calls ended that handlers have made.
	})
	w.registry.removeInner(w)
	return nil
}

// WorkKind is one kind of work as this copy knows it. Lookups are local and cheap, and may lag
// behind recent changes.
type WorkKind struct {
	work  *Work
	given string // The name as the program gave it.
	name  []byte // With a closing 0.

	owners feed[[]PieceOwner]
	known  []PieceOwner // The owners that the feed delivered last.
}

func (k *WorkKind) text() *C.char { return (*C.char)(unsafe.Pointer(&k.name[0])) }

// PieceOf returns the piece to which a key belongs. It is the same in every copy, version and
// language.
func PieceOf(key string, count int) int {
	return int(C.shim_piece_of(startOfText(key), C.size_t(len(key)), C.uint32_t(count)))
}

// Owner returns the owner of the piece to which the key belongs. There is none while
// Status().IsKnown is false.
func (k *WorkKind) Owner(key string) PieceOwner {
	return k.owner(func(text []byte, found *C.owned) C.told {
		return C.shim_work_owner(k.work.raw(), k.text(), startOfText(key), C.size_t(len(key)),
			(*C.char)(unsafe.Pointer(&text[0])), C.size_t(len(text)), found)
	})
}

// OwnerOf returns the owner of the piece.
func (k *WorkKind) OwnerOf(piece int) PieceOwner {
	return k.owner(func(text []byte, found *C.owned) C.told {
		return C.shim_work_owner_of(k.work.raw(), k.text(), C.uint32_t(piece),
			(*C.char)(unsafe.Pointer(&text[0])), C.size_t(len(text)), found)
	})
}

func (k *WorkKind) owner(ask func(text []byte, found *C.owned) C.told) PieceOwner {
	for size := 256; ; size *= 16 {
		text := make([]byte, size)
		var found C.owned
		err := refusal(k.work.with(func() C.told { return ask(text, &found) }))
		if err == nil {
			return PieceOwner{int(found.piece), PieceState(found.state), found.is_self != 0,
				uint64(found.token), string(text[found.member:][:found.member_size]),
				string(text[found.address:][:found.address_size])}
		}
		if !errors.Is(err, ErrTooLarge) {
			return PieceOwner{}
		}
	}
}

// Watch delivers the owners of all pieces, in the order of the pieces, once they are known and
// again after changes. A slow receiver gets only the latest list. Receivers share the list and must
// not modify it. The channel is closed when the context or the Work ends.
func (k *WorkKind) Watch(ctx context.Context) (<-chan []PieceOwner, error) {
	return k.owners.watch(ctx, &k.work.part, k.follow, func(tag C.uint64_t) C.told {
		return C.shim_work_watch(k.work.raw(), k.text(), tag)
	})
}

// follow merges an event, which has only the changed owners, into the complete list.
func (k *WorkKind) follow(e *event) []PieceOwner {
	now := make([]PieceOwner, int(e.a))
	copy(now, k.known)
	for i := 0; i < int(e.item_count); i++ {
		row := (*C.cluster_piece_owner)(item(e, i))
		if int(row.piece) < len(now) {
			now[row.piece] = PieceOwner{int(row.piece), PieceState(row.state), row.is_self != 0,
				uint64(row.token), C.GoString(row.member), C.GoString(row.address)}
		}
	}
	k.known = now
	return now
}

// Declare changes the specification of this kind of work.
func (k *WorkKind) Declare(ctx context.Context, spec WorkSpec) error {
	if err := checkTexts(k.given, spec); err != nil {
		return err
	}
	var memory arena
	defer memory.free()
	given := spec.in(&memory)
	_, err := k.work.number(ctx, write, func(tag C.uint64_t) C.told {
		return C.shim_work_declare(k.work.raw(), k.text(), given, askedWith(ctx), tag)
	})
	return err
}

// Status returns the current status of this kind of work.
func (k *WorkKind) Status() WorkStatus {
	row := (*C.cluster_work_status)(C.calloc(1, C.sizeof_cluster_work_status))
	defer C.free(unsafe.Pointer(row))
	row.size = C.sizeof_cluster_work_status
	err := refusal(k.work.with(func() C.told {
		return C.shim_work_read_status(k.work.raw(), k.text(), row)
	}))
	if err != nil {
		return WorkStatus{}
	}
	return WorkStatus{row.is_known != 0, int(row.count), int(row.waiting), int(row.starting),
		int(row.ready), int(row.stopping), C.GoString(&row.why[0])}
}
