// Tells `admin::Client` where a request may go, how long to wait for it, and when to repeat it.
#pragma once

#include <chrono>

#include "api/wire/admin_body.hpp"

namespace cluster::admin {

// A peer that has been silent for this long is pinged, and has the same time again to respond.
inline constexpr Duration silence_max = std::chrono::milliseconds(500);

// Thousands of agents follow service discovery at once. If they repeated their requests as quickly
// as a command does, they would keep a new or busy leader overloaded.
inline constexpr int agent_pause_doublings_max = 4;

bool is_agent_discovery(const wire::AdminBody& request);
// True for the reads that an agent's home answers in place of the leader.
bool is_served_by_home(const wire::AdminBody& request);
// True for those that agents repeat all the time. The others go home only if the leader fails.
bool prefers_home(const wire::AdminBody& request);

// Returns what is wrong with a request. A master closes the session if it cannot decode one, and
// that would look like an outage. Bytes that the master passes on are not looked at.
Result<void> check_request(const wire::AdminBody& request);

// Returns how long to wait for one master. A master forwards a command to the leader; if little
// time is left, half of it is kept for another master.
Duration attempt_of(const wire::AdminBody& request, Duration left);
// Returns how much longer to wait after that for a master that answers pings.
Duration extension_of(const wire::AdminBody& request, Duration left);
// These return how long a master may be silent before it is pinged, and then take to respond.
Duration silence_of(const wire::AdminBody& request, bool is_at_home);
Duration patience_of(const wire::AdminBody& request, bool is_at_home);

// Such a command may wait for a narrow link, and a repetition would need that link too. The master
// answers by itself if it cannot commit it.
bool is_large_command(const wire::AdminBody& request);

// True if the leader has changed or is about to change: a retry finds the new one.
bool is_transient(Errc);

}  // namespace cluster::admin
