// Maps the path, query, body and headers of a request to the arguments of a method of `Client`
// (cluster/client/json.hpp). Pure.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>
#include "cluster/client/json.hpp"
#include "node/gateway/web/routes.hpp"

namespace cluster::gateway {

// A value that the caller may give: in the path, or else in the query of a GET or the body of a
// POST.
struct RouteInput : ApiParameter {
  std::optional<std::size_t> segment{};  // Its position in the path.
  bool is_flag = false;
  bool is_member = false;  // It belongs to the argument `WebRoute::spread`.
};

const ApiMethod* method_of(const WebRoute&);  // Null unless its handler is `method`.
std::vector<RouteInput> inputs_of(const WebRoute&);

Result<void> check_size_of_arguments(const WebCall&);

// Returns the arguments as JSON. `find_route` must have chosen the route for this call.
Result<std::string> arguments_of(const WebRoute&, const WebCall&);

}  // namespace cluster::gateway
