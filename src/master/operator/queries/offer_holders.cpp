#include "master/operator/queries/offer_holders.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "api/model/holdings.hpp"
#include "api/model/job_reserves.hpp"
#include "base/reasons/reasons.hpp"
#include "base/task/spec_rules.hpp"
#include "base/task/task_ports.hpp"
#include "master/operator/queries/agents_of_view.hpp"
#include "master/state/access_objects.hpp"

namespace cluster::operators {
namespace {

constexpr std::size_t named_max = 3;

}  // namespace

const std::vector<OfferHolders::Agent>& OfferHolders::agents() const {
  if (agents_) return *agents_;
  auto& agents = agents_.emplace();
  std::map<AgentId, std::vector<const master::OutstandingOffer*>> offers;
  for (const master::OutstandingOffer& offer : view_.offers) {
    offers[offer.grant.agent].push_back(&offer);
  }
  HoldingsById<AgentId> held;
  for_each_holder(view_, [&](const FrameworkId&, const AgentId& agent, const auto& resources) {
    if (offers.contains(agent)) held.add(agent, resources);
  });
  for (const auto& [id, record] : view_.state.agents) {
    const auto its = offers.find(id);
    if (its == offers.end()) continue;
    Agent agent{.free = registry::left_within(record, {})};
    const Resources& used = held[id].used();
    if (agent.free.compatible(used)) agent.free -= used;
    agent.left = agent.free;
    for (const master::OutstandingOffer* offer : its->second) {
      const Grant& grant = offer->grant;
      if (agent.left.compatible(grant.resources)) agent.left -= grant.resources;
      // The cluster's own jobs use what they are offered at once, or give it back.
      if (grant.framework != jobs_framework()) agent.holders.push_back(grant.framework);
    }
    if (!agent.holders.empty()) agents.push_back(std::move(agent));
  }
  return agents;
}

std::set<FrameworkId> OfferHolders::holders_of(const Resources& need,
                                               const NetworkSettings& network, bool is_gang) const {
  const auto fits = [&](const Resources& free) {
    return free.contains(need) && with_mapped_ports(need, network, free);
  };
  std::set<FrameworkId> holders;
  for (const Agent& agent : agents()) {
    if (!fits(agent.free) || (!is_gang && fits(agent.left))) continue;
    holders.insert(agent.holders.begin(), agent.holders.end());
  }
  return holders;
}

std::set<FrameworkId> OfferHolders::holders_of_quota(const std::string& role,
                                                     const Resources& need) const {
  std::set<FrameworkId> holders;
  for (std::string_view name = role; !name.empty(); name = rules::role_around(name)) {
    const RoleRecord* limited = view_.state.roles.get(std::string(name));
    if (limited == nullptr) continue;
    for (const master::OutstandingOffer& offer : view_.offers) {
      const auto is_contested = [&](const auto& limit) {
        return std::min(need.scalar(limit.first), offer.grant.resources.scalar(limit.first)) >
               Scalar();
      };
      const FrameworkRecord* framework = view_.state.frameworks.get(offer.grant.framework);
      if (framework != nullptr && rules::is_role_within(framework->role, name) &&
          std::ranges::any_of(limited->limit, is_contested))
        holders.insert(framework->id);
    }
  }
  return holders;
}

std::string OfferHolders::text_of(const std::set<FrameworkId>& holders) const {
  std::vector<std::string> names;
  for (const auto& [id, framework] : view_.state.frameworks) {
    if (!holders.contains(id)) continue;
    const bool is_named = rights_.allows(Right::view, registry::object_of(framework));
    if (is_named) names.push_back("framework " + framework.name + " (" + id.value() + ")");
  }
  if (names.size() < holders.size()) names.push_back("another framework");
  const std::size_t count = names.size();
  if (count > named_max) {
    names.resize(named_max);
    names.push_back("others");
  }
  std::string text;
  for (std::size_t i = 0; i < names.size(); ++i) {
    text += (i == 0 ? "" : i + 1 == names.size() ? " and " : ", ") + names[i];
  }
  return text.empty() ? "" : text + (count > 1 ? " hold" : " holds") + " offers of it";
}

std::string OfferHolders::why(const wire::TaskRow& waiting) const {
  // The job scheduler knows no offers of others.
  const TypedReason reason = wire::typed_reason_of(waiting);
  const bool lacks_quota = reason == reasons::quota_exceeded;
  const bool is_gang = reason == reasons::no_gang_resources;
  const bool lacks_room =
      is_gang || reason == reasons::no_free_resources || reason == reasons::no_allowed_resources;
  if (view_.offers.empty() || !(lacks_quota || lacks_room)) return waiting.why;
  // Offers of a reservation are rescinded for the role's jobs, so they hold nothing back.
  const JobRecord* job = waiting.job ? view_.state.jobs.get(waiting.job->job) : nullptr;
  if (job != nullptr && uses_only_reserved(job->spec.stages[waiting.job->stage]))
    return waiting.why;
  const NetworkSettings none;
  const NetworkSettings& network =
      job != nullptr ? job->spec.stages[waiting.job->stage].settings.network : none;
  const std::string role = reason.value("role");
  const auto [known, is_new] =
      holders_.try_emplace(reason.name + ' ' + role + ' ' + std::to_string(network.ports.size()) +
                           ' ' + waiting.resources.to_string());
  if (is_new) {
    known->second = text_of(lacks_quota ? holders_of_quota(role, waiting.resources)
                                        : holders_of(waiting.resources, network, is_gang));
  }
  if (known->second.empty()) return waiting.why;
  const std::string note = reason.value("note");  // It follows the sentence after "; ".
  const std::size_t place = waiting.why.size() - (note.empty() ? 0 : note.size() + 2);
  return std::string(waiting.why).insert(place, (lacks_quota ? "; " : ": ") + known->second);
}

wire::TaskRow OfferHolders::explained(const wire::TaskRow& waiting) const {
  wire::TaskRow row = waiting;
  row.why = why(waiting);
  return row;
}

}  // namespace cluster::operators
