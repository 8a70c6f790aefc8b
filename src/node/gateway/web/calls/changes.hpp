// Makes the call of `Client` that a route has read (change_json.hpp).
#pragma once

#include <functional>
#include <string>

#include "cluster/client.hpp"
#include "node/gateway/web/change_json.hpp"

namespace cluster::gateway {

// `done` gets the body of the response.
void call_change(const Client&, WebChange, std::function<void(Result<std::string>)> done);

}  // namespace cluster::gateway
