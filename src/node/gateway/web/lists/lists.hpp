// The lists of the web API, such as agents and tasks. Pure: they are made from a view of the
// cluster, on any thread.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "base/text/json_writer.hpp"
#include "cluster/result.hpp"
#include "master/operator/queries/queries.hpp"
#include "master/state/access_control.hpp"

namespace cluster::gateway {

bool is_list(std::string_view name);

// Returns the rows that the parameters (selection.hpp) choose among those that the caller may view:
// {"total": 3, "matched": 1, "position": 42, "rows": [...]}.
Result<std::string> list_page(std::string_view name,
                              const std::map<std::string, std::string>& parameters,
                              const operators::View&, const registry::CallerRights&);

// The same for services. Only the answer to GetServices has the numbers of their instances.
Result<std::string> services_page(const wire::ServiceRows&,
                                  const std::map<std::string, std::string>& parameters,
                                  Position applied);

}  // namespace cluster::gateway
