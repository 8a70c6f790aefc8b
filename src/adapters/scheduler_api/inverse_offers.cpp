#include "adapters/scheduler_api/inverse_offers.hpp"

#include <algorithm>
#include <utility>

#include "adapters/operator_api/convert.hpp"
#include "adapters/scheduler_api/stream_id.hpp"

namespace cluster::gateway {
namespace {

// Adds the agents of `one` that have another window in `other`, or none.
void add_changed(const MaintenancePlan& one, const MaintenancePlan& other, std::set<AgentId>& to) {
  for (const auto& [agent, planned] : one) {
    const auto same = other.find(agent);
    if (same == other.end() || same->second.window != planned.window) to.insert(agent);
  }
}

}  // namespace

InverseOffers::Changes InverseOffers::follow(std::shared_ptr<const MaintenancePlan> plan) {
  Changes changes;
  add_changed(*plan, *plan_, changes.agents);
  add_changed(*plan_, *plan, changes.agents);
  plan_ = std::move(plan);
  for (const AgentId& agent : changes.agents) {
    const auto asked = asked_.extract(agent);
    if (!asked || asked.mapped().id.empty()) continue;
    Event& event = changes.events.emplace_back();
    event.set_type(Event::RESCIND_INVERSE_OFFER);
    event.mutable_rescind_inverse_offer()->mutable_inverse_offer_id()->set_value(asked.mapped().id);
  }
  return changes;
}

void InverseOffers::complete(const AgentId& agent, mesos::Offer& offer) const {
  const auto planned = plan_->find(agent);
  if (planned != plan_->end()) write(planned->second.window, *offer.mutable_unavailability());
}

InverseOffers::Event InverseOffers::make(const FrameworkId& framework,
                                         const std::set<AgentId>& offered, Time now) {
  Event event;
  event.set_type(Event::INVERSE_OFFERS);
  for (const auto& [agent, planned] : *plan_) {
    if (!planned.frameworks.contains(framework) && !offered.contains(agent)) continue;
    Asked& asked = asked_[agent];
    if (!asked.id.empty() || now < asked.again) continue;
    asked.id = make_stream_id();
    mesos::InverseOffer& offer = *event.mutable_inverse_offers()->add_inverse_offers();
    offer.mutable_id()->set_value(asked.id);
    write_url(planned.hostname, planned.http, planned.is_https, *offer.mutable_url());
    offer.mutable_framework_id()->set_value(mesos_id(framework));
    offer.mutable_agent_id()->set_value(mesos_id(agent));
    write(planned.window, *offer.mutable_unavailability());
  }
  return event;
}

void InverseOffers::answer(const google::protobuf::RepeatedPtrField<mesos::OfferID>& ids,
                           Duration silence, Time now) {
  for (auto& [agent, asked] : asked_) {
    const bool is_answered =
        !asked.id.empty() && std::ranges::find(ids, asked.id, &mesos::OfferID::value) != ids.end();
    if (is_answered) asked = {.id = {}, .again = now + silence};
  }
}

Time InverseOffers::deadline(Time now) const {
  Time next = time_never;
  for (const auto& [agent, asked] : asked_) {
    if (asked.id.empty() && asked.again > now) next = std::min(next, asked.again);
  }
  return next;
}

}  // namespace cluster::gateway
