// Says which request of operators' tools a GET stands for. The service answers only some of them
// itself, but all of them need the same rights (operator/access.hpp). Pure.
#pragma once

#include <optional>

#include "gateway/web/call.hpp"
#include "wire/admin_body.hpp"

namespace cluster::gateway {

// None: the API has no such path, or agents answer it (task_files.hpp).
std::optional<wire::AdminBody> native_request(const WebCall&);

}  // namespace cluster::gateway
