// Changes of quotas and weights. What roles are guaranteed must exist, and roles cannot guarantee
// more to those within them than they have themselves.
#include <string_view>
#include <utility>

#include "api/lists/amounts.hpp"
#include "api/model/importance.hpp"
#include "api/rules/quota_names.hpp"
#include "api/wire/resource_messages.hpp"
#include "base/task/spec_rules.hpp"
#include "base/task/task_settings_fields.hpp"
#include "master/operator/queries/role_queries.hpp"
#include "master/operator/requests/request_kinds.hpp"
#include "master/state/disk_quota.hpp"

namespace cluster::operators {
namespace {

Scalar amount_in(const Amounts& amounts, const std::string& name) {
  const auto found = amounts.find(name);
  return found == amounts.end() ? Scalar() : found->second;
}

// "cpus:40"
std::string amount_text(const std::string& name, Scalar amount) {
  return amounts_text({{name, amount}});
}

// Returns how much is guaranteed to the roles directly within `around`, except one. With an empty
// `around`, these are the roles that lie in no other.
Scalar guaranteed_within(const ClusterState& state, std::string_view around,
                         const std::string& except, const std::string& name) {
  Scalar sum;
  for (const auto& [role, record] : state.roles()) {
    if (role == except || rules::role_around(role) != around) continue;
    sum = sum + amount_in(record.guarantee, name);
  }
  return sum;
}

// An amount that becomes less is never the problem, so that everything can be put right in steps.
std::string problem_of_guarantee(const ClusterState& state, const SetQuota& quota,
                                 const Amounts& before, bool is_forced) {
  const std::string around(rules::role_around(quota.role));
  if (around.empty() && is_forced) return "";
  const RoleRecord* outer = state.roles().get(around);
  const Amounts most = around.empty()     ? total_of_agents(state.tables())
                       : outer == nullptr ? Amounts()
                                          : outer->guarantee;
  for (const auto& [name, amount] : quota.guarantee) {
    if (amount <= amount_in(before, name)) continue;
    const Scalar all = amount + guaranteed_within(state, around, quota.role, name);
    if (all <= amount_in(most, name)) continue;
    const std::string wanted = amount_text(name, all);
    const std::string there = amount_text(name, amount_in(most, name));
    if (around.empty()) {
      return "all roles together would be guaranteed " + wanted +
             ", and the registered agents have " + there + "; with --force, it is set all the same";
    }
    return "the roles within " + around + " would be guaranteed " + wanted + ", and " + around +
           " itself only " + there + "; raise that first";
  }
  return "";
}

std::string problem_of_quota_request(const ClusterState& state, const SetQuota& quota,
                                     bool is_forced) {
  const std::string& role = quota.role;
  if (std::string problem = rules::problem_of_role(role); !problem.empty()) return problem;
  const bool has_amounts = !quota.guarantee.empty() || !quota.limit.empty();
  if (role == "*" && has_amounts) return "'*' is everyone and has no quota";
  for (const auto& [name, limit] : quota.limit) {
    const Scalar guarantee = amount_in(quota.guarantee, name);
    if (guarantee <= limit) continue;
    return role + " would be guaranteed " + amount_text(name, guarantee) + ", and limited to " +
           amount_text(name, limit);
  }
  const RoleRecord* known = state.roles().get(role);
  const Amounts before = known == nullptr ? Amounts() : known->guarantee;
  for (const auto& [name, amount] : before) {
    const Scalar now = amount_in(quota.guarantee, name);
    const Scalar inner = guaranteed_within(state, role, "", name);
    if (now >= amount || now >= inner) continue;
    return "the roles within " + role + " are guaranteed " + amount_text(name, inner) + ", and " +
           role + " itself would be only " + amount_text(name, now) + "; lower those first";
  }
  return problem_of_guarantee(state, quota, before, is_forced);
}

std::string problem_of_resource_names(const ClusterState& state, const wire::SetQuotaRequest& set,
                                      const RoleRecord& present) {
  if (set.is_forced) return "";
  if (amount_in(set.guarantee, "ports") > amount_in(present.guarantee, "ports"))
    return "ports can be limited, but not guaranteed; reserve them on agents instead";
  const auto offered = [&] { return total_of_agents(state.tables()); };
  const std::string problem = problem_of_quota_names(set.limit, present.limit, offered);
  return problem.empty() ? problem_of_quota_names(set.guarantee, present.guarantee, offered)
                         : problem;
}

std::string class_text(const ImportanceLimit& most) {
  const bool has_class = most.task_class != TaskClass::standard;
  return has_class ? std::string(word_of(most.task_class)) : "any";
}

std::string audit_text(const wire::SetQuotaRequest& set) {
  std::string text;
  const auto add = [&](const char* what, const Amounts& amounts, bool is_kept) {
    if (is_kept) return;
    text += (text.empty() ? "" : " and ") + std::string(what) + " " +
            (amounts.empty() ? "nothing" : amounts_text(amounts));
  };
  const ImportanceLimit& most = set.importance;
  const bool is_removal = set.guarantee.empty() && set.limit.empty() && !set.keeps_guarantee &&
                          !set.keeps_limit && most == ImportanceLimit();
  if (is_removal) return "remove the quota of role " + set.role;
  add("guarantee", set.guarantee, set.keeps_guarantee);
  const Amounts limit = set.keeps_others ? changed_amounts({}, set.limit) : set.limit;
  add("limit", limit, set.keeps_limit || (limit.empty() && !set.limit.empty()));
  for (const auto& [name, amount] : set.limit) {
    if (!limit.contains(name)) text += (text.empty() ? "unlimited " : " and unlimited ") + name;
  }
  const auto add_text = [&](const char* what, const std::string& value) {
    text += (text.empty() ? "" : " and ") + std::string(what) + " at most " + value;
  };
  if (set.sets_class) add_text("class", class_text(most));
  if (set.sets_priority) {
    add_text("priority", most.has_priority ? std::to_string(most.priority) : "any");
  }
  return text + " for role " + set.role;
}

// Whoever has the right for a role may divide what it has among the roles within it.
RequestNeeds needs_for(const Context&, const wire::SetQuotaRequest& set) {
  return needs(audit_text(set), Right::agents, {.role = std::string(rules::role_around(set.role))});
}

// A limit that an earlier version has set lacks this document, so an upgrade stops no task.
void mark_disk_limit(const Call& call, const SetQuota& quota) {
  if (call.request.is_dry_run) return;
  const std::string name = registry::disk_quota_documents + quota.role;
  if (!quota.limit.contains("disk") || call.state.documents().contains(name)) return;
  call.effects.propose(SetDocument{
      .name = name, .value = Bytes(registry::disk_quota_within), .jobs = {}, .at = call.at.wall});
}

void set_quota(const Call& call, const wire::SetQuotaRequest& set) {
  SetQuota quota{.role = set.role, .guarantee = set.guarantee, .limit = set.limit};
  const RoleRecord* known = call.state.roles().get(set.role);
  const RoleRecord present = known == nullptr ? RoleRecord() : *known;
  if (!call.is_valid(problem_of_resource_names(call.state, set, present))) return;
  if (set.keeps_others) {
    quota.guarantee = changed_amounts(present.guarantee, set.guarantee);
    quota.limit = changed_amounts(present.limit, set.limit);
  }
  if (set.keeps_guarantee) quota.guarantee = present.guarantee;
  if (set.keeps_limit) quota.limit = present.limit;
  quota.importance = present.importance;
  if (set.sets_class) quota.importance.task_class = set.importance.task_class;
  if (set.sets_priority) {
    quota.importance.has_priority = set.importance.has_priority;
    quota.importance.priority = set.importance.has_priority ? set.importance.priority : 0;
  }
  std::erase_if(quota.guarantee, [](const auto& part) { return part.second == Scalar(); });
  if (!call.is_valid(problem_of_quota_request(call.state, quota, set.is_forced))) return;
  call.propose(audit_text(set), quota);
  if (!set.keeps_limit && set.limit.contains("disk")) mark_disk_limit(call, quota);
}

std::string audit_text(const wire::SetWeightRequest& set) {
  return "weight " + set.weight.to_string() + " for role " + set.role;
}

RequestNeeds needs_for(const Context&, const wire::SetWeightRequest& set) {
  return needs(audit_text(set), Right::agents);
}

void set_weight(const Call& call, const wire::SetWeightRequest& set) {
  if (!call.is_valid(rules::problem_of_role(set.role))) return;
  call.propose(audit_text(set), SetWeight{set.role, set.weight});
}

}  // namespace

RequestKind handle_with(Handler<wire::SetQuotaRequest> handler) {
  return handler.needs<needs_for>().performs<set_quota>();
}
RequestKind handle_with(Handler<wire::SetWeightRequest> handler) {
  return handler.needs<needs_for>().performs<set_weight>();
}

}  // namespace cluster::operators
