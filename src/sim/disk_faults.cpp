#include "sim/disk_faults.hpp"

#include <algorithm>

namespace cluster::sim {
namespace {

// Limits the damage: the number of voters and of members that keep data determines how many disks
// may be damaged at a time, and each damaged entry must be intact on another member's disk.
struct Disks {
  std::size_t quorum = 0;
  // Members that have joined and know the current members; includes witnesses.
  std::size_t voters = 0;
  std::size_t keepers = 0;  // The voters among them that keep data.
  std::size_t damaged = 0;  // Damaged disks, except the victim's.
  std::vector<const Disk*> others;
};

Disks disks_of(LogCluster& cluster, const LogMember& victim) {
  const replog::Configuration& members = cluster.checker().configuration();
  Disks disks{.quorum = members.quorum(), .voters = 0, .keepers = 0, .damaged = 0, .others = {}};
  for (LogMember& member : cluster.members()) {
    if (!cluster.is_member(member)) continue;
    MemberRole role = members.find(member.peer.id)->role;
    // A member that has not learned of the last change does not talk to a newcomer: that counts as
    // a failure too.
    bool knows_members = member.disk.configuration.since() == members.since();
    if (role != MemberRole::learner && knows_members) disks.voters += 1;
    if (role == MemberRole::voter) disks.keepers += 1;
    if (&member == &victim) continue;
    if (!member.disk.damaged.empty()) disks.damaged += 1;
    if (role != MemberRole::witness) disks.others.push_back(&member.disk);
  }
  return disks;
}

// Another term's value at the same position is no copy.
bool has_copy(const Disk& disk, const replog::LogEntry& entry) {
  auto held = disk.entries.find(entry.position);
  return entry.position < disk.kept_from ||
         (held != disk.entries.end() && !held->second.value.is_payload_omitted &&
          held->second.value.is_same_as(entry.value) && !disk.damaged.contains(entry.position));
}

}  // namespace

std::size_t flip_bits(LogCluster& cluster, LogMember& member) {
  Disk& disk = member.disk;
  if (!cluster.is_member(member) || disk.entries.empty()) return 0;
  Disks disks = disks_of(cluster, member);
  bool is_bearable =
      disks.voters >= disks.quorum + disks.damaged + 1 && disks.keepers > disks.damaged + 1;
  if (!is_bearable) return 0;
  bool has_changes = cluster.members().size() > cluster.founders();
  // An intact member may leave while the damaged one stays.
  if (has_changes && disks.damaged > 0) return 0;
  std::size_t flipped = 0;
  for (std::uint64_t i = cluster.random().between(1, 4); i > 0; --i) {
    // The newest entries are the ones that may not be chosen yet.
    std::uint64_t last = disk.entries.rbegin()->first.value();
    std::uint64_t first = disk.entries.begin()->first.value();
    if (cluster.random().chance(1, 2) && last > 6) first = std::max(first, last - 6);
    Position at(cluster.random().between(first, last + 1));
    const auto held = disk.entries.find(at);
    if (held == disk.entries.end()) continue;
    const auto is_spare = [&](const Disk* one) { return has_copy(*one, held->second); };
    const bool is_safe = !has_changes || std::ranges::any_of(disks.others, is_spare);
    if (is_safe && disk.damaged.insert(at).second) flipped += 1;
  }
  return flipped;
}

bool lie(LogMember& member, Position at) {
  auto held = member.disk.entries.find(at);
  if (held == member.disk.entries.end()) return false;
  replog::Value& value = held->second.value;
  if (value.kind != replog::Kind::data || value.is_payload_omitted || value.data.empty())
    return false;
  std::string other(value.data.view());
  other.back() = static_cast<char>(other.back() ^ 1);
  value.data = Bytes(ByteView(other));
  return true;
}

}  // namespace cluster::sim
