#include "node/gateway/web/login/access_check.hpp"

#include <optional>
#include <string_view>
#include <utility>

#include "api/model/group_names.hpp"
#include "master/state/access_control.hpp"
#include "master/state/access_objects.hpp"
#include "master/state/host_policy.hpp"
#include "node/gateway/web/response_tables.hpp"

namespace cluster::gateway {

struct AccessResponse {
  std::string principal;
  bool is_enforced;
  std::string why;
};

namespace {

constexpr std::string_view group_prefix = "group:";

std::optional<Right> right_named(std::string_view name) {
  for (std::size_t i = 0; i < right_count; ++i) {
    if (to_string(static_cast<Right>(i)) == name) return static_cast<Right>(i);
  }
  return std::nullopt;
}

// "bob", or "group:web-team" for a member of this group who has no grants of their own.
Caller caller_named(const std::string& principal) {
  Caller caller{.name = principal};
  if (principal.starts_with(group_prefix)) {
    caller.groups = {operators::stored_name(principal.substr(group_prefix.size()))};
  }
  return caller;
}

}  // namespace

const FieldTable<AccessResponse>& access_decision_table() {
  using Row = AccessResponse;
  static const auto& table =
      *new FieldTable<Row>("AccessDecision", "Whether a principal has a right, and why not.",
                           {{"principal", &Row::principal},
                            {"is_allowed", [](const Row& row) { return row.why.empty(); }},
                            {"is_enforced", &Row::is_enforced},
                            {"why", &Row::why}});
  return table;
}

Result<std::string> check_access(const WebCall& call, const ClusterState& state) {
  const registry::AccessControl access(state);
  const std::string principal = call.parameter("principal");
  const bool is_about_caller = principal.empty() || principal == call.caller.name;
  if (!is_about_caller) {
    std::string refusal = access.refusal(call.caller, Right::permissions, {});
    if (!refusal.empty()) return Error{Errc::permission, std::move(refusal)};
  }
  const auto right = right_named(call.parameter("right"));
  if (!right) {
    std::string known;
    for (std::size_t i = 0; i < right_count; ++i) {
      known.append(i == 0 ? "" : ", ").append(to_string(static_cast<Right>(i)));
    }
    return Error{Errc::invalid_argument,
                 "there is no right '" + call.parameter("right") + "'; choose from " + known};
  }
  const Caller who = is_about_caller ? call.caller : caller_named(principal);
  const AccessObject named{
      .role = call.parameter("role"), .job = call.parameter("job"), .user = call.parameter("user")};
  const std::string why =
      registry::refusal_of_check(state, who, *right, registry::with_role(state, named));
  return access_decision_table().json({who.name, !access.is_open_to(call.caller), why});
}

}  // namespace cluster::gateway
