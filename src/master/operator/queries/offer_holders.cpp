#include "master/operator/queries/offer_holders.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "api/model/holdings.hpp"
#include "api/model/job_reserves.hpp"
#include "base/reasons/reasons.hpp"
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

std::string OfferHolders::holders_of(const Resources& need) const {
  std::set<FrameworkId> holders;
  for (const Agent& agent : agents()) {
    if (!agent.free.contains(need) || agent.left.contains(need)) continue;
    holders.insert(agent.holders.begin(), agent.holders.end());
  }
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
  if (view_.offers.empty() || reason != reasons::no_free_resources) return waiting.why;
  // Offers of a reservation are rescinded for the role's jobs, so they hold nothing back.
  const JobRecord* job = waiting.job ? view_.state.jobs.get(waiting.job->job) : nullptr;
  if (job != nullptr && uses_only_reserved(job->spec.stages[waiting.job->stage]))
    return waiting.why;
  const auto [known, is_new] = holders_.try_emplace(waiting.resources.to_string());
  if (is_new) known->second = holders_of(waiting.resources);
  if (known->second.empty()) return waiting.why;
  const std::string note = reason.value("note");  // It follows the sentence after "; ".
  const std::size_t place = waiting.why.size() - (note.empty() ? 0 : note.size() + 2);
  return std::string(waiting.why).insert(place, ": " + known->second);
}

wire::TaskRow OfferHolders::explained(const wire::TaskRow& waiting) const {
  wire::TaskRow row = waiting;
  row.why = why(waiting);
  return row;
}

}  // namespace cluster::operators
