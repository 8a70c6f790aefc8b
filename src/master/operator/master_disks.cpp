#include "master/operator/master_disks.hpp"

#include <utility>

#include "replog/open.hpp"

namespace cluster::operators {
namespace {

// The log replaces a leader much sooner, which is harmless if its disk was only busy. This verdict
// calls an operator.
constexpr Duration master_stalled_after = std::chrono::seconds(15);

runtime::DiskHealthOptions disk_of_log(runtime::Host& host, const Log& log) {
  if (host.disks() != nullptr) return {};  // The log is not in the file system.
  return {.places = {{.directory = replog::options_of(log).directory}},
          .stalled_after = master_stalled_after};
}

}  // namespace

MasterDisks::MasterDisks(runtime::Host& host, const Log& log, master::MasterDriver& master,
                         const PeerWatch& peers)
    : self_(replog::options_of(log).self),
      master_(master),
      peers_(peers),
      health_(host, disk_of_log(host, log), nullptr, [this] { record_changes(); }) {}

// A follower only forgets problems, so that it records those which last if it begins to lead.
void MasterDisks::record_changes() {
  RecordEvents changes;
  for (const Peer& member : master_.members()) {
    const wire::MasterStatus* status = peers_.status_of(member.id);
    if (member.id != self_ && status == nullptr) continue;
    const std::string now = member.id == self_ ? problem() : status->disk_problem;
    if (!now.empty() && !master_.is_leading()) continue;
    if (std::exchange(known_[member.id], now) == now) continue;
    const std::string name = "master " + std::to_string(member.id.value());
    changes.events.push_back({.kind = now.empty() ? "master_disk_recovered" : "master_disk_fault",
                              .reason = "master_" + std::to_string(member.id.value()),
                              .message = name + ": " + (now.empty() ? "its disk works" : now)});
  }
  if (changes.events.empty()) return;
  master_.act([changes = std::move(changes)](master::Timestamp at, master::Core* core,
                                             master::Effects& effects) mutable {
    for (EventFacts& event : changes.events) event.at = at.wall;
    if (core != nullptr) effects.propose(std::move(changes));
  });
}

}  // namespace cluster::operators
