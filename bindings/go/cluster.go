//go:build cgo && !cluster_pure

package cluster

// #cgo pkg-config: cluster
// #include "shim.h"
import "C"

import (
	"context"
	"math"
	"time"
	"unsafe"
)

// abiVersion is the version that this package was written for. The library may be newer.
const abiVersion = C.CLUSTER_ABI_VERSION

// startOf returns the address of a slice's or string's bytes, for a call that copies them.
func startOf(data []byte) *C.char {
	if len(data) == 0 {
		return nil
	}
	return (*C.char)(unsafe.Pointer(&data[0]))
}

func startOfText(text string) unsafe.Pointer {
	if len(text) == 0 {
		return nil
	}
	// The first word of a string is its data pointer.
	return *(*unsafe.Pointer)(unsafe.Pointer(&text))
}

func bytesAt(data unsafe.Pointer, size C.size_t) []byte {
	if size == 0 {
		return []byte{}
	}
	return append(make([]byte, 0, int(size)), unsafe.Slice((*byte)(data), int(size))...)
}

func textAt(data unsafe.Pointer, size C.size_t) string {
	if size == 0 {
		return ""
	}
	return string(unsafe.Slice((*byte)(data), int(size)))
}

func flag(is bool) C.int32_t {
	if is {
		return 1
	}
	return 0
}

// milliseconds converts a time for the library, where 0 means the default. An expired time must
// therefore not become 0.
func milliseconds(given time.Duration) C.int64_t {
	if given <= 0 {
		return 0
	}
	if given < time.Millisecond {
		return 1
	}
	return C.int64_t(given / time.Millisecond)
}

func askedWith(ctx context.Context) C.asked {
	deadline, has := ctx.Deadline()
	if !has {
		return C.asked{}
	}
	left := time.Until(deadline)
	if left <= 0 {
		left = 1
	}
	return C.asked{timeout_ms: milliseconds(left)}
}

// isCancelled reports whether the library must be told that the context has ended. It meets a
// deadline by itself, and its error then says what it has waited for.
func isCancelled(ctx context.Context) bool {
	_, hasDeadline := ctx.Deadline()
	return ctx.Err() == context.Canceled || ctx.Err() != nil && !hasDeadline
}

// arena holds C memory for arguments that contain pointers to pointers.
type arena struct {
	blocks []unsafe.Pointer
	at     unsafe.Pointer
	left   uintptr
}

func (a *arena) take(size uintptr) unsafe.Pointer {
	size = (size + 7) &^ 7
	if size > a.left {
		block := size
		if block < 4096 {
			block = 4096
		}
		a.at = C.calloc(1, C.size_t(block))
		a.left = block
		a.blocks = append(a.blocks, a.at)
	}
	taken := a.at
	a.left -= size
	if a.left > 0 {
		a.at = unsafe.Add(a.at, size)
	}
	return taken
}

func (a *arena) slice(data unsafe.Pointer, size int) C.cluster_slice {
	if size == 0 {
		return C.cluster_slice{}
	}
	if size > math.MaxInt32 {
		size = math.MaxInt32 // The library refuses this size as too large.
	}
	to := a.take(uintptr(size))
	copy(unsafe.Slice((*byte)(to), size), unsafe.Slice((*byte)(data), size))
	return C.cluster_slice{data: to, size: C.size_t(size)}
}

func (a *arena) bytes(data []byte) C.cluster_slice {
	return a.slice(unsafe.Pointer(startOf(data)), len(data))
}

func (a *arena) text(text string) C.cluster_slice { return a.slice(startOfText(text), len(text)) }

// chars returns a copy of the text with a closing 0, or nil for "".
func (a *arena) chars(text string) *C.char {
	if text == "" {
		return nil
	}
	return a.word(text)
}

// word returns a copy with a closing 0. Names and paths must have passed checkTexts.
func (a *arena) word(text string) *C.char {
	text = escapeNul(text)
	to := a.take(uintptr(len(text)) + 1)
	copy(unsafe.Slice((*byte)(to), len(text)), text)
	return (*C.char)(to)
}

func (a *arena) words(given []string) (**C.char, C.size_t) {
	if len(given) == 0 {
		return nil, 0
	}
	start := (**C.char)(a.take(uintptr(len(given)) * unsafe.Sizeof((*C.char)(nil))))
	for i, row := 0, unsafe.Slice(start, len(given)); i < len(row); i++ {
		row[i] = a.word(given[i])
	}
	return start, C.size_t(len(given))
}

func (a *arena) pairs(given map[string]string) (*C.cluster_pair, C.size_t) {
	if len(given) == 0 {
		return nil, 0
	}
	start := (*C.cluster_pair)(a.take(uintptr(len(given)) * C.sizeof_cluster_pair))
	rows := unsafe.Slice(start, len(given))
	for name, value := range given {
		rows[0].name, rows[0].value = a.word(name), a.word(value)
		rows = rows[1:]
	}
	return start, C.size_t(len(given))
}

func (a *arena) free() {
	for _, block := range a.blocks {
		C.free(block)
	}
}
