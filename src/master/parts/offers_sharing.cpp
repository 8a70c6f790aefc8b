// Bounds what a framework can keep from other teams: unanswered offers, and ports. An offer has all
// free ports of its agent, whatever the quota of its role.
#include <algorithm>
#include <chrono>
#include <utility>

#include "base/task/framework_names.hpp"
#include "base/task/spec_rules.hpp"
#include "base/task/task_ports.hpp"
#include "master/parts/frameworks.hpp"
#include "master/parts/offers.hpp"
#include "master/port_quota.hpp"
#include "master/routed_ports.hpp"
#include "master/state/reservation_access.hpp"
#include "master/state/teams.hpp"

namespace cluster::master {
namespace {

constexpr Duration offer_yields_after = std::chrono::seconds(3);
constexpr Duration team_offer_timeout = std::chrono::seconds(20);
constexpr Duration team_offer_refusal =
    std::chrono::seconds(5);  // Others have their turn meanwhile.

}  // namespace

void Offers::rescind_old(Timestamp at, Effects& effects) {
  const Duration timeout = parts_.options.offer_timeout;
  const bool has_timeout = timeout > Duration::zero();
  rescind_unanswered(at, unanswered(at.now, has_timeout ? timeout : team_offer_timeout), effects);
  if (has_timeout) rescind(outstanding_.take_made_before(at.now - timeout), at, effects);
  // The job scheduler looks at overdue offers in each round.
  if (!unanswered(at.now, offer_yields_after).empty()) on_change(at);
}

std::vector<Grant> Offers::overdue(Time now) const {
  constexpr std::size_t grants_max = 1'000;
  std::vector<Grant> grants;
  for (const OfferId id : unanswered(now, offer_yields_after)) {
    if (grants.size() < grants_max) grants.push_back(outstanding_.find(id)->grant);
  }
  return grants;
}

void Offers::rescind_overdue(Timestamp at, const AgentId& agent, Effects& effects) {
  std::vector<OfferId> ids;
  outstanding_.each_of(agent, [&](const OutstandingOffer& offer) {
    if (at.now - offer.made_at > offer_yields_after) ids.push_back(offer.id);
  });
  rescind_unanswered(at, ids, effects);
}

// In a cluster without teams, frameworks outside projects may keep their offers, as in Mesos.
std::vector<OfferId> Offers::unanswered(Time now, Duration patience) const {
  std::vector<OfferId> ids;
  if (outstanding_.oldest() >= now - patience) return ids;
  const bool has_teams = registry::has_teams(parts_.state);
  for (const auto& [id, offer] : outstanding_.all()) {
    if (now - offer.made_at <= patience) break;
    if (has_teams || !project_of_framework(offer.grant.framework.value()).empty())
      ids.push_back(id);
  }
  return ids;
}

// A framework has one refusal for each agent, so its offers of an agent are returned as one.
void Offers::rescind_unanswered(Timestamp at, const std::vector<OfferId>& ids, Effects& effects) {
  std::vector<OutstandingOffer> offers;
  std::map<std::pair<FrameworkId, AgentId>, std::size_t> firsts;
  for (const OfferId id : ids) {
    Grant& grant = offers.emplace_back(*outstanding_.take(id)).grant;
    const auto [first, is_new] =
        firsts.try_emplace({grant.framework, grant.agent}, offers.size() - 1);
    if (!is_new) offers[first->second].grant.resources += std::exchange(grant.resources, {});
  }
  rescind(std::move(offers), at, effects, team_offer_refusal);
}

std::uint64_t Offers::offered_ports(const std::string& role, const AgentId& agent) const {
  std::uint64_t sum = 0;
  const auto add = [&](const FrameworkId& id, std::uint64_t ports) {
    const FrameworkRecord* framework = parts_.state.find(id);
    if (framework != nullptr && rules::is_role_within(framework->role, role)) sum += ports;
  };
  if (agent) {
    outstanding_.each_of(agent, [&](const OutstandingOffer& offer) {
      add(offer.grant.framework, count_ports(offer.grant.resources));
    });
  } else {
    for (const auto& [framework, ports] : outstanding_.ports()) add(framework, ports);
  }
  for (const auto& [number, one] : settling_) {
    if (!agent || one.agent == agent) add(one.framework, count_ports(one.left.unreserved));
  }
  return sum;
}

std::string Offers::refusal_of_ports(const FrameworkId& framework, const AgentId& agent,
                                     const Resources& taken) const {
  if (count_ports(taken) == 0) return {};
  if (const Resources routed = withheld_ports(parts_.state, taken); !routed.empty())
    return "a service's `expose.tcp` uses " + routed.to_string() + "; choose other ports";
  const auto offered = [this](const std::string& role, const AgentId& where) {
    return offered_ports(role, where);
  };
  return port_quota_of(parts_.state, parts_.allocator, offered,
                       parts_.frameworks.role_of(framework), agent)
      .refusal(count_ports(taken));
}

// Reservations and volumes outlast their framework, so the audit log says who has changed them.
ClusterCommand Offers::audited_operation(const FrameworkId& framework,
                                         const OperationRecord& operation) const {
  const Caller& caller = parts_.frameworks.caller_of(framework);
  if (caller.name.empty()) return StartOperation{operation};
  return audited(caller.name,
                 registry::audit_text_of(operation) + " through framework " + framework.value(),
                 operation.since, StartOperation{operation}, caller.from);
}

}  // namespace cluster::master
