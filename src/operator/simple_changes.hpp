// Changes that become one command: what each needs and does, in one place.
// `access.cpp` and `requests.cpp` treat all of them alike.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "base/bytes/crc32c.hpp"
#include "base/task/spec_rules.hpp"
#include "model/access.hpp"
#include "model/commands.hpp"
#include "operator/request.hpp"
#include "registry/state/access_objects.hpp"
#include "registry/state/format.hpp"
#include "wire/access_messages.hpp"
#include "wire/admin_body.hpp"
#include "wire/resource_messages.hpp"
#include "wire/task_messages.hpp"

namespace cluster::operators {

struct SimpleChange {
  std::string what;  // For the audit trail: "weight 2 for role web".
  Right right = Right::agents;
  AccessObject object{};
  std::string problem{};  // Why the request is not valid; empty: it is.
  ClusterCommand command{};
  std::uint32_t format = 0;  // The command exists since this format of the state.
  // The response if the state decides it without a command: the object is missing, or is as wanted.
  std::optional<wire::AdminBody> answer{};
  // Returns the response if the state refuses the command.
  std::function<wire::AdminBody(const std::string& why)> on_refused = [](const std::string& why) {
    return failure(Errc::invalid_argument, why);
  };
};

inline SimpleChange change_of(const wire::SetWeightRequest& set, const ClusterState&, WallTime) {
  return {.what = "weight " + set.weight.to_string() + " for role " + set.role,
          .right = Right::agents,
          .problem = rules::problem_of_role(set.role),
          .command = SetWeight{set.role, set.weight}};
}

inline SimpleChange change_of(const wire::ChangeReservationRequest& change, const ClusterState&,
                              WallTime at) {
  using Kind = OperationRecord::Kind;
  const bool is_volume = is_of_volume(change.kind);
  const auto verb = [&] {
    switch (change.kind) {
      case Kind::reserve: return "reserve ";
      case Kind::unreserve: return "unreserve ";
      case Kind::create_volume: return "create ";
      case Kind::destroy_volume: return "remove ";
      case Kind::grow_volume: return "grow ";
      case Kind::shrink_volume: return "shrink ";
    }
    return "change ";
  };
  const Holders& holders = is_volume ? change.volume.holders : change.reservation.holders;
  const std::string role = holders.empty() ? std::string() : holders.back().role;
  const std::string& volume = change.volume.id.value();
  const std::string subject = is_volume
                                  ? "volume " + volume
                                  : change.reservation.resources.to_string() + " for role " + role;
  // Only the removal of a volume is stored for a while.
  const std::string id = "operator-" + std::to_string(at.time_since_epoch().count()) + "-" +
                         std::to_string(crc32c(change.agent.value() + "/" + volume));
  return {.what = std::string(verb()) + subject + " on agent " + change.agent.value(),
          .right = Right::agents,
          .object = {.role = role},
          .problem = is_volume ? rules::problem_of_id("the volume's id", volume) : std::string(),
          .command = StartOperation{{.id = OperationId(id),
                                     .framework = {},
                                     .agent = change.agent,
                                     .kind = change.kind,
                                     .reservation = change.reservation,
                                     .volume = change.volume,
                                     .since = at}},
          .format = registry::format_of_reservations};
}

inline SimpleChange change_of(const wire::RetryJobRequest& retry, const ClusterState& state,
                              WallTime at) {
  SimpleChange change{.what = "retry job " + retry.job.value(),
                      .right = Right::run,
                      .object = registry::object_of(state, retry.job),
                      .command = RetryJob{.job = retry.job, .stage = retry.stage, .at = at},
                      .format = registry::format_of_conditions};
  if (!state.find(retry.job)) change.answer = no_job(retry.job);
  return change;
}

inline SimpleChange change_of(const wire::RemoveSecretRequest& remove, const ClusterState& state,
                              WallTime) {
  SimpleChange change{.what = "remove secret " + remove.name,
                      .right = Right::secrets,
                      .object = registry::object_of_secret(remove.name),
                      .command = RemoveSecret{remove.name},
                      .format = registry::format_of_secrets,
                      // It was removed in the meantime.
                      .on_refused = [](const std::string&) { return wire::Done{}; }};
  if (state.format() >= change.format && !state.secrets().contains(remove.name)) {
    change.answer = failure(Errc::not_found, "no secret " + remove.name);
  }
  return change;
}

SimpleChange change_of(const wire::ChangeAgentRequest&, const ClusterState&,
                       WallTime);  // agent_requests.cpp

template <class Request>
concept IsSimpleChange = requires(const Request& request, const ClusterState& state) {
  change_of(request, state, WallTime{});
};

}  // namespace cluster::operators
