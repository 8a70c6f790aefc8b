// A leader whose state comes from a backup gives the agents time to report their volumes
// (master/restored_volumes.hpp). Later leaders do so too, because a report may not have been
// stored.
#include <algorithm>

#include "master/parts/agents.hpp"
#include "master/state/resumption.hpp"

namespace cluster::master {
namespace {

// Agents dial again after at most two seconds, by default.
constexpr Duration redial_time = std::chrono::seconds(5);

}  // namespace

void Agents::await_volume_reports(Time now) {
  if (registry::restored_at(parts_.state) == 0) return;
  volumes_.set_awaited(true);
  known_agents_due_ = now + parts_.options.agent_timeout;
  const auto has_returned = [&](const auto& entry) {
    return parts_.state.find(entry.first)->holder.log == parts_.options.cluster;
  };
  // Others may have joined after the backup, or have been unreachable at that time.
  if (agents_.empty() || !std::ranges::all_of(agents_, has_returned))
    unknown_agents_due_ = now + redial_time;
}

void Agents::check_volume_reports(Time now) {
  if (!volumes_.are_awaited()) return;
  const bool have_all_reported = now >= unknown_agents_due_ && connected_count() == agents_.size();
  volumes_.set_awaited(now < known_agents_due_ && !have_all_reported);
}

}  // namespace cluster::master
