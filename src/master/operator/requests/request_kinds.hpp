// Changes of the state, and queries that wait, need the leader's memory or have special rights.
// The file of each subject has their rights, their actions, and a table of both.
#pragma once

#include <array>
#include <span>

#include "master/operator/access.hpp"
#include "master/operator/requests/call.hpp"

namespace cluster::operators {

// The rights that a request needs may depend on its sender and on the state.
struct Context {
  const Request& request;
  const ClusterState& state;
};

struct RequestKind {
  bool (*matches)(const wire::AdminBody&);
  RequestNeeds (*needs)(const Context&);
  void (*perform)(const Call&);  // Called once the request is admitted.
};

template <class Body, RequestNeeds (*needs)(const Context&, const Body&),
          void (*perform)(const Call&, const Body&)>
constexpr RequestKind request_kind() {
  return {[](const wire::AdminBody& body) { return body.is<Body>(); },
          [](const Context& context) { return needs(context, context.request.body.get<Body>()); },
          [](const Call& call) { perform(call, call.request.body.get<Body>()); }};
}

using RequestKinds = std::span<const RequestKind>;
RequestKinds access_requests();
RequestKinds agent_requests();
RequestKinds api_requests();
RequestKinds backup_requests();
RequestKinds booking_requests();
RequestKinds identity_requests();
RequestKinds input_requests();
RequestKinds job_requests();
RequestKinds pool_requests();
RequestKinds migration_requests();
RequestKinds project_requests();
RequestKinds quota_requests();
RequestKinds receipt_requests();
RequestKinds schedule_requests();
RequestKinds secret_requests();
RequestKinds service_requests();
RequestKinds task_requests();
RequestKinds volume_backup_requests();

// Returns null if no table has the request.
inline const RequestKind* find_request_kind(const wire::AdminBody& body) {
  for (const auto table :
       {job_requests, task_requests, service_requests, schedule_requests, agent_requests,
        api_requests, quota_requests, booking_requests, backup_requests, volume_backup_requests,
        secret_requests, access_requests, identity_requests, input_requests, migration_requests,
        pool_requests, project_requests, receipt_requests}) {
    for (const RequestKind& kind : table()) {
      if (kind.matches(body)) return &kind;
    }
  }
  return nullptr;
}

}  // namespace cluster::operators
