// Asks every master about itself. This needs no leader, so it also explains why there is none.
#pragma once

#include <chrono>
#include <cstddef>
#include <string>
#include <vector>

#include "api/wire/member_messages.hpp"
#include "client/call.hpp"
#include "cluster/client/masters.hpp"

namespace cluster::calls {

// A master that has not responded after this time counts as down.
inline constexpr Duration report_timeout = std::chrono::seconds(3);

struct MasterReport {
  MasterInfo info{};
  // This client reaches the master here. Behind a forwarded port it differs from `info.endpoint`.
  Endpoint address{};
  Error error{};                // Only if the master is down.
  wire::MasterStatus status{};  // Only if it is up.
};
using MasterReports = std::vector<MasterReport>;

// Returns the node's socket, or else the masters that the client knows.
std::vector<Endpoint> entry_points(const Call&);

// Asks all members of the cluster to which the entry points belong. Yields at least one report.
Op<MasterReports> ask_all_members(Call, Duration timeout);
// Followers still name a leader for a moment after it has died. This repeats `ask_all_members`
// until an `unreached_leader` is gone, or certainly alive.
Op<MasterReports> ask_until_leader_is_certain(Call, Duration timeout);

// Returns the leader with the highest term, or null if no report comes from a leader.
const MasterReport* leader_of(const MasterReports&);
// Returns the report of a master that does not answer this client, although a follower names it as
// its leader and reaches it. Null if there is none, or if a leader has answered.
const MasterReport* unreached_leader(const MasterReports&);
// Returns the leader, else the master with the longest log, else null.
const MasterReport* best_informed(const MasterReports&);

MasterInfo master_info(const Endpoint&, const wire::MasterStatus&);

bool is_majority(std::size_t answering, std::size_t masters);
// Explains why no master leads: too few of them respond, or an election is in progress.
std::string no_leader_text(std::size_t answering, std::size_t masters);

}  // namespace cluster::calls
