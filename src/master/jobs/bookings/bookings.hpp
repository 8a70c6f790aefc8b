// Holds the agents that roles have reserved (api/model/booking.hpp). Pure.
#pragma once

#include <string>
#include <vector>

#include "master/jobs/held/ledger.hpp"

namespace cluster::jobs {

// Replaces the ledger's bookings by those of these that have not ended.
void hold_bookings(std::vector<BookingRecord>, Ledger&);

// These return a ledger that has only the bookings. The argument must outlive it.
Ledger ledger_of_bookings(const ClusterState&);
Ledger ledger_of_bookings(const ClusterView&);

// These are true if the agent belongs to a booking that has begun: of this role, or of another one.
bool is_booked_for(const Ledger&, const AgentId&, const std::string& role);
bool is_booked_for_others(const Ledger&, const AgentId&, const std::string& role);

}  // namespace cluster::jobs
