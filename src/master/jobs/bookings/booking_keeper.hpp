// Carries out bookings (api/model/booking.hpp): begins and ends them, replaces their agents, and
// ends what others still run there. Instances of services leave by themselves
// (src/master/controllers/services), so that enough of them go on. Pure.
//
// It keeps nothing that matters, so the next leader's keeper continues from the documents.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "api/model/booking.hpp"
#include "cluster/logger.hpp"
#include "master/effects.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::jobs {

struct BookingEffects {
  struct Proposal {
    std::string booking;  // For `on_result`.
    ClusterCommand command;
  };
  struct Departure {
    TaskKey task;
    AgentId agent;
    std::string why;  // "for role training, which has reserved the agent"
  };
  std::vector<Proposal> proposals;
  std::vector<Departure> departures;
};

class BookingKeeper {
 public:
  // `state` must outlive this object.
  BookingKeeper(const ClusterState& state, Logger);

  void on(const std::vector<ClusterEvent>&);  // After each applied entry.
  void on_result(const std::string& booking) { proposed_.erase(booking); }

  void settle(master::Timestamp, BookingEffects&);
  Time deadline(master::Timestamp) const;

 private:
  // True if a task that others have started has to leave the agent.
  bool is_foreign(const TaskKey&, const AgentId&) const;
  void examine(const std::string& name, const std::vector<BookingRecord>& all, master::Timestamp,
               BookingEffects&);
  void end_others(const BookingRecord&, BookingEffects&);

  const ClusterState& state_;
  const Logger logger_;
  std::set<std::string> names_;            // All bookings have one.
  std::set<std::string> proposed_;         // Changes of these are being committed.
  std::map<AgentId, std::string> active_;  // The agents of bookings that have begun, with the role.
  WallTime next_ = WallTime::min();
};

}  // namespace cluster::jobs
