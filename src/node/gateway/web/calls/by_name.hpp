// The route calls/METHOD, which offers the methods of `Client` with the JSON of
// cluster/client/json.hpp. tools/bindings.d/http_methods.py says which ones. Pure.
#pragma once

#include <string>
#include "node/gateway/web/routes.hpp"

namespace cluster::gateway {

// Returns `route` for the method that the call names: with its id, and with the permission and the
// need for a leader of that method's own route. Fails with `unsupported` if it is not offered.
Result<WebRoute> route_of_named_method(WebRoute route, const WebCall&);

// Takes the result of that function. Rejects arguments that would name files of this master.
Result<std::string> arguments_of_named_method(const WebRoute&, const WebCall&);

}  // namespace cluster::gateway
