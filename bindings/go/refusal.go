//go:build cgo && !cluster_pure

package cluster

// #include "shim.h"
import "C"

import (
	"encoding/json"
	"unsafe"
)

// refusal converts the result of a C call into an error, or nil on success, and frees the texts.
func refusal(said C.told) error {
	if said.code == C.CLUSTER_OK {
		return nil
	}
	if said.text == nil {
		return errClosed
	}
	defer C.free(unsafe.Pointer(said.text))
	failure := &Error{Code: Code(said.code), Message: C.GoString(said.text)}
	if said.reason != nil {
		_ = json.Unmarshal([]byte(C.GoString(said.reason)), &failure.Reason) // The library has written it.
		C.free(unsafe.Pointer(said.reason))
	}
	return failure
}
