// Plans what a client of Chronos' API wants to change, as requests of this cluster's operators.
// Pure.
#pragma once

#include <string>
#include <variant>
#include <vector>

#include "adapters/chronos/request_path.hpp"
#include "adapters/marathon/answer.hpp"
#include "api/wire/admin_body.hpp"
#include "master/state/cluster_state.hpp"
#include "runtime/http/parameters.hpp"

namespace cluster::chronos {

struct Changes {
  // They are made one after the other. If one fails, the rest is not made.
  std::vector<wire::AdminBody> requests{};
  json::Findings notes{};  // Fields without an effect here.
};
// A response means that nothing is to be changed.
using Plan = std::variant<Changes, gateway::HttpResponse>;

// Returns the schedule that a request concerns, for the question who may change it; "" if it does
// not say so.
std::string schedule_of_request(const gateway::HttpRequest&, const RequestPath&);

http::KnownParameters parameters_of_changes();

// `project` is a valid name, or empty for the default project.
Plan plan_request(const ClusterState&, const gateway::HttpRequest&, const RequestPath&,
                  WallTime now, const std::string& project = {});

}  // namespace cluster::chronos
