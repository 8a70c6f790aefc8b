#include "replog/recovery/copied_members.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include "replog/recovery/inspection.hpp"
#include "replog/recovery/new_cluster.hpp"
#include "replog/recovery/successor_round.hpp"

namespace cluster::replog {
namespace {

// The copies that can be used, and the problems of the others.
struct Copies {
  std::map<NodeId, Inspection> sound;
  std::string problems;
  bool has_any = false;  // At least one copy is a member's directory.
};

Copies inspect(const std::vector<CopiedMember>& members) {
  Copies copies;
  for (const CopiedMember& member : members) {
    auto found = inspect_directory(member.from, InspectionDepth::quick);
    const bool is_missing = !found && found.error().code == Errc::not_found;
    if (!is_missing) copies.has_any = true;
    std::string problem;
    if (is_missing) {
      problem = member.from + " is no member's directory";
    } else if (!found) {
      problem = found.error().context;
    } else if (found->fatal) {
      problem = found->fatal->context;
    } else if (!found->recovered.damaged.empty()) {
      problem = member.from + ": log entry " + to_field(found->recovered.damaged.front().first) +
                " is damaged";
    } else if (found->recovered.configuration.is_empty()) {
      problem = member.from + " has not joined the cluster yet";
    } else if (found->recovered.configuration.record().is_second_log) {
      problem = member.from + " holds a second log, not the cluster's data";
    } else {
      copies.sound.emplace(member.id, *std::move(found));
    }
    if (!problem.empty()) copies.problems += (copies.problems.empty() ? "" : "; ") + problem;
  }
  return copies;
}

// Returns the copy that knows the most entries to be chosen.
NodeId furthest_of(const std::map<NodeId, Inspection>& copies) {
  auto end_of = [](const auto& copy) { return copy.second.recovered.chosen_end; };
  return std::max_element(copies.begin(), copies.end(),
                          [&](const auto& a, const auto& b) { return end_of(a) < end_of(b); })
      ->first;
}

}  // namespace

Result<void> copy_cluster(const std::vector<CopiedMember>& members, ClusterUid cluster,
                          std::uint64_t seed, WallTime now) {
  Copies copies = inspect(members);
  if (!copies.has_any) return Error{Errc::not_found, "there is no member's directory to copy"};
  if (copies.sound.size() < members.size() / 2 + 1) {
    return Error{Errc::corrupt, "only " + std::to_string(copies.sound.size()) + " of " +
                                    std::to_string(members.size()) +
                                    " copied members' directories can be used: " + copies.problems +
                                    ". Copy them again while the cluster is down"};
  }
  const NodeId furthest = furthest_of(copies.sound);
  const Inspection& base = copies.sound.at(furthest);
  const Recovered& chosen = base.recovered;
  std::uint64_t round = 0;
  std::map<NodeId, std::vector<LogEntry>> accepted;
  for (const auto& [id, copy] : copies.sound) {
    round = std::max(round, copy.recovered.promised.round);
    auto open = read_rest(copy, chosen.chosen_end);
    if (!open) return std::move(open).error();
    accepted.emplace(id, *std::move(open));
  }
  const Ballot ballot{.round = successor_round(round, base.directory.identity.content, now),
                      .member = base.directory.identity.member};
  auto open = settle_open(accepted, chosen.chosen_end, chosen.chosen_term, ballot);
  if (!open) return std::move(open).error();

  std::string source;
  std::vector<NewCluster> made;
  std::vector<Member> all;
  for (const CopiedMember& member : members) {
    auto one = NewCluster::begin({.directory = member.to,
                                  .cluster = cluster,
                                  .member = member.id,
                                  .endpoint = member.endpoint,
                                  .kind = base.directory.kind,
                                  .content = base.directory.identity.content,
                                  .seed = seed + member.id.value(),
                                  .store_bytes_max = LogOptions{}.store_bytes_max},
                                 base.directory.identity.cluster);
    if (!one) return std::move(one).error();
    if (member.id == furthest) source = member.from;
    all.push_back(one->self());
    made.push_back(*std::move(one));
  }
  for (NewCluster& one : made) {
    auto copied = one.copy(source, *base.store, chosen, *open, all);
    if (!copied) return copied;
  }
  return {};
}

}  // namespace cluster::replog
