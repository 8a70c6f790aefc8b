// The routes of the key-value store. Each yields its response as JSON.
#pragma once

#include <string>
#include "client/call.hpp"
#include "node/gateway/web/call.hpp"

namespace cluster::gateway {

// Lists, reads, sets or deletes keys, as the method and path say.
Op<std::string> serve_keys(calls::Call, WebCall);
Op<std::string> serve_key_changes(calls::Call, WebCall);

}  // namespace cluster::gateway
