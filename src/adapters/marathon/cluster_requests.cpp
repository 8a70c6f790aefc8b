// Requests about the cluster itself: who gets events, and which master leads.
#include <algorithm>
#include <utility>

#include "adapters/marathon/api.hpp"
#include "adapters/marathon/document_changes.hpp"
#include "api/lists/text.hpp"
#include "api/model/project.hpp"
#include "master/driver.hpp"
#include "master/operator/service.hpp"
#include "master/replica/driver.hpp"
#include "node/gateway/authentication.hpp"

namespace cluster::marathon {
namespace {

// The callbacks of other users need the right for the whole cluster. A URL may contain a secret.
bool may_use_callback(const ClusterState& state, const Caller& caller, Right right,
                      const Callback& callback) {
  return callback.principal == caller.name ||
         registry::AccessControl(state).allows(caller, right, {});
}

}  // namespace

void MarathonApi::respond_subscriptions(const Call& call) const {
  const auto callbacks = active_callbacks(parts_.registry.state(), parts_.host.wall_now());
  Json urls = Json::array();
  for (const Callback& one : callbacks) {
    if (!call.scope.project.empty() && one.project != call.scope.project) continue;
    if (may_use_callback(parts_.registry.state(), call.caller, Right::view, one))
      urls.push_back(one.url);
  }
  call.reply->respond(answer({{"callbackUrls", std::move(urls)}}));
}

void MarathonApi::change_subscription(const std::shared_ptr<Call>& call) {
  const HttpRequest& request = call->request;
  const bool is_new = request.method == "POST";
  if (!is_new && request.method != "DELETE") {
    return call->reply->respond(refusal(405, "Send POST or DELETE with ?callbackUrl=URL"));
  }
  if (call->caller.workload) {
    return call->reply->respond(refusal(403, "A callback would outlive this task; use /v2/events"));
  }
  if (!parts_.http) {
    return call->reply->respond(refusal(501, "This master cannot send requests; use /v2/events"));
  }
  const auto parameter = request.parameters.find("callbackUrl");
  const Caller sender = gateway::caller_of(request);
  const auto token = registry::parse_token(sender.token);
  const auto project = documents::projects.find(parts_.registry.state(), call->scope.project);
  const Callback callback{.url = parameter == request.parameters.end() ? "" : parameter->second,
                          .principal = call->caller.name,
                          .groups = call->caller.groups,
                          .token = std::string(token ? token->id : ""),
                          .project = call->scope.project,
                          .project_id = project.or_empty().id};
  auto on_done = lifeline_.guard([this, call, callback, is_new](const Result<void>& result) {
    if (!result) return call->reply->respond(refusal(result.error(), call->caller));
    const AppEvent event{
        .type = is_new ? "subscribe_event" : "unsubscribe_event",
        .fields = {{"callbackUrl", callback.url}, {"clientIp", call->request.address}}};
    events_.send(callback.project, event);
    Json page = event.fields;
    page["eventType"] = event.type;
    page["timestamp"] = operators::iso_text(parts_.host.wall_now());
    call->reply->respond(answer(page));
  });
  const auto edit = [callback, is_new, parts = parts_,
                     caller = call->caller](std::string_view text) -> Result<std::string> {
    const ClusterState& state = parts.registry.state();
    const auto active = active_callbacks(state, parts.host.wall_now());
    const auto known = std::ranges::find(active, callback.url, &Callback::url);
    if (known != active.end() && !may_use_callback(state, caller, Right::run, *known))
      return Error{Errc::permission, "another user has subscribed this URL"};
    if (!is_new) return remove_callback(text, callback.url);
    // Callbacks that have ended must not fill the list.
    return add_callback(callbacks_text(active), callback);
  };
  change_document(parts_,
                  {.document = callbacks_document,
                   .what = is_new ? "send events to a callback URL" : "remove a callback URL",
                   .caller = call->caller,
                   .edit = edit},
                  std::move(on_done));
}

void MarathonApi::abdicate(const std::shared_ptr<Call>& call) {
  const Members now = parts_.log.members();
  const auto next = std::ranges::find_if(now.members, [&](const MemberInfo& member) {
    return member.id != parts_.log.self() && member.role == MemberRole::voter && member.is_heard &&
           member.priority > 0;
  });
  if (next == now.members.end()) {
    return call->reply->respond(refusal(409, "No other master could lead at present"));
  }
  parts_.operators.handle({.body = wire::TransferLeadershipRequest{next->id},
                           .who = gateway::audit_name(call->caller),
                           .cancel = {},
                           .caller = call->caller},
                          [call](const wire::AdminBody& response) {
                            if (const auto* failure = response.get_if<wire::Failure>()) {
                              return call->reply->respond(refusal(failure->error, call->caller));
                            }
                            call->reply->respond(answer({{"message", "Leadership abdicated"}}));
                          });
}

}  // namespace cluster::marathon
