#include "operator/requests/requests.hpp"

#include <algorithm>

#include "operator/queries/queries.hpp"
#include "operator/requests/request_kinds.hpp"
#include "wire/admin_messages.hpp"

namespace cluster::operators {

void Requests::on(master::Timestamp at, master::Core& core, const Request& request,
                  const Reply& reply, master::Effects& effects) {
  const Call call{request, reply, at, state_, core, effects, backlog_, secrets_.get(), random_};
  if (const RequestKind* kind = find_request_kind(request.body)) return kind->perform(call);
  if (find_query(request.body) != nullptr) return call.query();
  if (request.body.visit([]<class Body>(const Body&) { return In<Body, wire::AgentRequests>; })) {
    return call.fail(Errc::invalid_argument, "this is a request for an agent; here is a master");
  }
  call.fail(Errc::protocol, "this is no request that a master answers");
}

void Requests::on_applied(const std::vector<ClusterEvent>& events) {
  if (backlog_.waiting.empty()) return;
  end_waits(
      [&](const WaitingQuery& one) { return std::ranges::any_of(events, std::cref(one.is_news)); });
}

void Requests::on_time(Time now) {
  end_waits([now](const WaitingQuery& one) { return one.until <= now; });
}

void Requests::end_waits(const std::function<bool(const WaitingQuery&)>& is_due) {
  std::erase_if(backlog_.waiting, [&](WaitingQuery& one) {
    if (!is_due(one)) return false;
    backlog_.queries.push_back({std::move(one.request.body), std::move(one.reply),
                                registry::AccessControl(state_).rights_of(one.request.caller)});
    return true;
  });
}

Time Requests::deadline() const {
  Time next = time_never;
  for (const WaitingQuery& one : backlog_.waiting) next = std::min(next, one.until);
  return next;
}

void Requests::stop(const std::optional<Endpoint>& leader) {
  for (const WaitingQuery& one : std::exchange(backlog_.waiting, {})) {
    one.reply(wire::AdminRedirect{leader});
  }
  for (const Query& query : take_queries()) query.reply(wire::AdminRedirect{leader});
}

}  // namespace cluster::operators
