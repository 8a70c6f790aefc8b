#include "master/operator/requests/request_kinds.hpp"

#include "master/operator/requests/feature_requests.hpp"
#include "master/operator/requests/request_table.hpp"

namespace cluster::operators {

RequestKind request_kind_of(const wire::AdminBody& body, const RequestTable& table) {
  if (const auto added = table.kinds.find(body.index()); added != table.kinds.end())
    return added->second;
  return body.visit([]<class Body>(const Body&) -> RequestKind {
    if constexpr (feature_of_request<Body>().has_value()) {
      return {.missing = feature_of_request<Body>()};
    } else if constexpr (In<Body, wire::MasterRequests>) {
      return declared_request_kind<Body>();
    } else {
      return {In<Body, wire::AgentRequests> ? AnsweredBy::agent : AnsweredBy::nobody};
    }
  });
}

void for_each_started_job(const wire::AdminBody& body, const ClusterState& state,
                          const RequestTable& table, const OnStartedJob& each) {
  if (const auto starts = request_kind_of(body, table).starts) starts(body, state, each);
}

}  // namespace cluster::operators
