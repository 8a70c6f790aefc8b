#include "master/operator/requests/request_kinds.hpp"

#include "api/wire/admin_messages.hpp"

namespace cluster::operators {

// This is outside an unnamed namespace, so that it declares the functions of the other files.
template <class Body>
RequestKind declared_request_kind() {
  RequestKind handle_with(Handler<Body>);
  return handle_with(Handler<Body>());
}

RequestKind request_kind_of(const wire::AdminBody& body) {
  return body.visit([]<class Body>(const Body&) -> RequestKind {
    if constexpr (In<Body, wire::MasterRequests>) {
      return declared_request_kind<Body>();
    } else {
      return {In<Body, wire::AgentRequests> ? AnsweredBy::agent : AnsweredBy::nobody};
    }
  });
}

void for_each_started_job(const wire::AdminBody& body, const ClusterState& state,
                          const OnStartedJob& each) {
  if (const auto starts = request_kind_of(body).starts) starts(body, state, each);
}

}  // namespace cluster::operators
