// Calculations on an agent's reservations and volumes (api/model/reservations.hpp). Pure; tasks are
// not considered.
#pragma once

#include <string>
#include <string_view>

#include "api/model/records.hpp"

namespace cluster::registry {

// Returns the part of a reservation that neither a deeper reservation nor a volume uses. Without
// holders it is everything that is not reserved. Returns nothing if there is no such reservation.
Resources left_within(const AgentRecord&, const Holders&);

const Reservation* find_reservation(const AgentRecord&, const Holders&);
const Volume* find_volume(const AgentRecord&, const VolumeId&);

// The `problem_of` functions return "" if nothing is wrong, otherwise a sentence without its full
// stop: "the role 'a//b' has an empty part".
std::string problem_of_holders(const Holders&);
// Checks for all reservations and volumes whether each lies within the one that it is taken from.
std::string problem_of_holdings(const AgentRecord&);

std::string to_string(AgentRecord::State);    // "unreachable"
std::string to_string(AgentRecord::Service);  // "drained"
// Says why the agent accepts no tasks: its state if it is not registered, otherwise its service
// state.
std::string standing_of(const AgentRecord&);
std::string to_string(const Holders&);  // "eng, eng/prod"; "nobody"

}  // namespace cluster::registry
