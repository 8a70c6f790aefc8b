//go:build cgo && !cluster_pure

package cluster

// #include "shim.h"
import "C"

import "unsafe"

// refusal converts the result of a C call into an error, or nil on success, and frees the text.
func refusal(said C.told) error {
	if said.code == C.CLUSTER_OK {
		return nil
	}
	if said.text == nil {
		return errClosed
	}
	defer C.free(unsafe.Pointer(said.text))
	return &Error{Code: Code(said.code), Message: C.GoString(said.text)}
}
