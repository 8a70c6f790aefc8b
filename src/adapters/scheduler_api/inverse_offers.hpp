// The inverse offers of one framework: they ask it to leave agents before their maintenance.
//
// As in Mesos, its answers change nothing else than when it is asked again. The cluster drains the
// agent when the maintenance begins.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "adapters/scheduler_api/maintenance.hpp"
#include "api/wire/scheduler_messages.hpp"
#include "schema/mesos/scheduler.pb.h"

namespace cluster::gateway {

class InverseOffers {
 public:
  using Event = mesos::scheduler::Event;
  struct Changes {
    std::set<AgentId>
        agents{};  // Their maintenance has changed, so that offers of theirs are void.
    std::vector<Event> events{};  // Rescind inverse offers.
  };

  Changes follow(std::shared_ptr<const MaintenancePlan>);
  bool has_plan() const { return !plan_->empty(); }
  // Adds when the offer's agent will be unavailable.
  void complete(const AgentId&, mesos::Offer&) const;

  // Makes an inverse offer for each agent where the framework has tasks or `offered` resources,
  // unless one is open or was answered a short time ago. Without any, the event is empty.
  Event make(const FrameworkId&, const std::set<AgentId>& offered, Time now);
  // The framework has accepted or declined them, and is not asked again during `silence`.
  void answer(const google::protobuf::RepeatedPtrField<mesos::OfferID>&, Duration silence,
              Time now);
  // Returns when the next silence ends.
  Time deadline(Time now) const;

 private:
  struct Asked {
    std::string id{};  // Empty once it is answered.
    Time again{};
  };

  std::shared_ptr<const MaintenancePlan> plan_ = std::make_shared<const MaintenancePlan>();
  std::map<AgentId, Asked> asked_;
};

}  // namespace cluster::gateway
