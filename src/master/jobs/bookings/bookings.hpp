// Says which tasks may start on agents that a role has reserved (api/model/booking.hpp). Pure.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "api/model/booking.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::jobs {

class Bookings {
 public:
  Bookings() = default;
  explicit Bookings(std::vector<BookingRecord> all);
  Bookings(Bookings&&) = default;
  Bookings& operator=(Bookings&&) = default;

  // Returns the booking that keeps a task of the stage from starting on the agent now, or null.
  const BookingRecord* against(const AgentId&, const JobRecord&, std::size_t stage,
                               WallTime now) const;
  // Returns the booking because of which the role's tasks have to leave the agent now, or null.
  const BookingRecord* that_ends(const AgentId&, const std::string& role) const;
  // True if the agent belongs to a reservation of this role that has begun.
  bool is_own(const AgentId&, const std::string& role) const;
  // Returns all bookings of the agent that have not ended; none if that is the empty list.
  const std::vector<const BookingRecord*>& of(const AgentId&) const;

  // Says to whose frameworks agents may be offered: to those of a role, or to nobody.
  const std::map<AgentId, std::string>& offered_to() const { return offered_to_; }
  bool empty() const { return by_agent_.empty(); }

 private:
  std::vector<BookingRecord> all_;
  std::map<AgentId, std::vector<const BookingRecord*>> by_agent_;
  std::map<AgentId, std::string> offered_to_;
};

// True if tasks of the stage may be ended for others at any time: their class says so, and they
// leave no volume behind.
bool gives_way(const StageSpec&);

}  // namespace cluster::jobs
