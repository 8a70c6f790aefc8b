// Generates random messages between masters or agents and tools, one of each kind.
#pragma once

#include <algorithm>
#include <utility>
#include <vector>

#include "api/wire/admin_messages.hpp"
#include "tests/random_values.hpp"

namespace cluster::test {

class AdminGenerator : public RandomValues {
 public:
  using RandomValues::RandomValues;

  // In the order of `AdminBody`.
  std::vector<wire::AdminMessage> admin_messages() {
    using JsonBodies = JoinedTypes<
        wire::ServiceRequests, wire::ServiceAnswers, wire::ScheduleRequests, wire::ScheduleAnswers,
        wire::EventRequests, wire::EventAnswers, wire::ProjectRequests, wire::ProjectAnswers,
        wire::TeamRequests, wire::TeamAnswers, wire::PoolRequests, wire::PoolAnswers,
        wire::MigrationRequests, wire::MigrationAnswers, wire::ProtectionRequests,
        wire::ProtectionAnswers, wire::MaintenanceRequests, wire::JobFileRequests,
        wire::JobFileQueries, wire::JobFileAnswers,
        NamedTypes<Named<"searchJobs", wire::SearchJobs>, Named<"getBookings", wire::GetBookings>,
                   Named<"changeBooking", wire::ChangeBookingRequest>,
                   Named<"bookings", wire::BookingRows>,
                   Named<"lapsedWorkloads", wire::LapsedWorkloadRows>>,
        wire::LimitRequests, wire::LimitAnswers>;
    const Shape& bodies = shape_of<wire::AdminBody>();
    std::vector<wire::AdminMessage> messages;
    for (std::size_t i = 0; i < bodies.members.size(); ++i) {
      wire::AdminMessage message{.id = number(), .body = {}, .token = text()};
      is_readable_ = std::ranges::count(JsonBodies::names, bodies.members[i].name) > 0;
      fill_variant(bodies, &message.body, i);
      is_readable_ = false;
      if (auto* node = message.body.get_if<wire::NodeAnswer>()) {
        node->status.voters = below(9);  // The schema has fewer bits for these.
        node->status.voters_up = below(9);
      }
      messages.push_back(std::move(message));
    }
    return messages;
  }

 protected:
  std::vector<wire::TaskSpan> spans() { return any<std::vector<wire::TaskSpan>>(); }
  std::vector<AgentFeature> features() { return any<std::vector<AgentFeature>>(); }
  std::vector<wire::AgentProblem> problems() { return any<std::vector<wire::AgentProblem>>(); }
};

}  // namespace cluster::test
