// Calls a method of a gRPC server on a Unix socket: one request, one response.
//
// The status of the response becomes the code of an error:
//
//   unreachable       UNAVAILABLE, CANCELLED, or no response
//   timed_out         DEADLINE_EXCEEDED
//   overloaded        ABORTED, RESOURCE_EXHAUSTED
//   fenced            FAILED_PRECONDITION
//   invalid_argument  INVALID_ARGUMENT, OUT_OF_RANGE
//   permission        PERMISSION_DENIED, UNAUTHENTICATED
//   not_found, already_exists, unsupported (UNIMPLEMENTED), and `failed` for all others
//
// The outcome is `not_applied` only if the server has refused the request.
#pragma once

#include <stop_token>
#include <string>
#include <string_view>

#include "cluster/result.hpp"
#include "cluster/types.hpp"
#include "runtime/net/web_request.hpp"

namespace cluster::agentlib {

struct GrpcCall {
  std::string socket;
  std::string method;  // "csi.v1.Node/NodeGetInfo"
  std::string request{};
  Duration time_max{};
};

// Blocks, and returns the encoded response. Call it on a worker (files/worker.hpp).
Result<std::string> call_grpc(const GrpcCall& call, const std::stop_token& cancel);

// Returns the message in a response of HTTP/2, whose trailers are among its headers.
Result<std::string> read_grpc_response(const net::WebAnswer& answer);

// True if the same call may succeed later, without anybody changing it.
bool is_temporary(const Error& error);

}  // namespace cluster::agentlib
