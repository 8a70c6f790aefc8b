#include "replog/forming/keeper_core.hpp"

#include <algorithm>

namespace cluster::forming {
namespace {

// A learner that is further behind has not caught up: as a voter it would delay the others.
constexpr std::uint64_t lag_max = 1024;

bool is_voter(const MemberInfo& member) { return member.role != MemberRole::learner; }

std::size_t count_voters(const Members& members, bool only_heard) {
  auto counts = [&](const MemberInfo& one) {
    return is_voter(one) && (one.is_heard || !only_heard);
  };
  return static_cast<std::size_t>(
      std::count_if(members.members.begin(), members.members.end(), counts));
}

std::size_t majority_of(std::size_t voters) { return voters / 2 + 1; }

}  // namespace

// Returns why a learner should not vote now; empty if it could.
std::string KeeperCore::problem_of(const MemberInfo& learner, const KeeperView& view) const {
  if (!learner.has_joined) return "has not joined yet";
  if (!learner.is_heard) return "is not heard from";
  Position end;
  for (const MemberInfo& one : view.members.members) {
    if (one.id == view.self) end = one.chosen_end;
  }
  Position has = std::max(learner.chosen_end, Position(1));
  if (has.plus(lag_max) < end) return "is catching up";
  for (const MemberInfo& one : view.members.members) {
    if (!is_voter(one) || !one.is_heard || one.id == view.self) continue;
    auto said = view.up.find(one.id);
    if (said == view.up.end()) return "may not be reached by " + to_field(one.id);
    if (!said->second.contains(learner.id)) return "is not reached by " + to_field(one.id);
  }
  return {};
}

void KeeperCore::watch(Time now, const KeeperView& view) {
  std::map<NodeId, Record> records;
  ready_.clear();
  waits_for_.clear();
  for (const MemberInfo& one : view.members.members) {
    Record record = records_[one.id];
    if (one.is_heard) record.silent_since = time_never;
    if (!one.is_heard && record.silent_since == time_never) record.silent_since = now;
    const std::string problem = is_voter(one) ? "votes" : problem_of(one, view);
    if (!problem.empty()) record.well_since = time_never;
    if (problem.empty() && record.well_since == time_never) record.well_since = now;
    if (problem.empty() && now - record.well_since >= policy_.stable) ready_.push_back(one.id);
    if (!is_voter(one) && waits_for_.empty()) {
      waits_for_ = "learner " + to_field(one.id) + " " +
                   (problem.empty() ? "must be stable for longer" : problem);
    }
    records[one.id] = record;
  }
  records_ = std::move(records);
}

std::vector<MemberEdit> KeeperCore::look(Time now, const KeeperView& view) {
  watch(now, view);
  auto edits = replace_dead(now, view);
  if (edits.empty()) edits = add_voters(view);
  // If all votes are assigned, the remaining learners are standbys, so nothing is missing.
  if (count_voters(view.members, true) >= policy_.voters) waits_for_.clear();
  for (const MemberInfo& one : view.members.members) {
    if (is_voter(one) && !one.is_heard) waits_for_ = "voter " + to_field(one.id) + " is silent";
  }
  return edits;
}

// Gives the vote of a voter that has been silent for long to a standby. The old voter remains as a
// learner.
std::vector<MemberEdit> KeeperCore::replace_dead(Time now, const KeeperView& view) {
  const std::size_t voters = count_voters(view.members, false);
  const std::size_t heard = count_voters(view.members, true);
  if (ready_.empty() || heard < majority_of(voters)) return {};
  for (const MemberInfo& one : view.members.members) {
    const Record& record = records_.at(one.id);
    if (one.role != MemberRole::voter || record.silent_since == time_never) continue;
    if (now - record.silent_since < policy_.replace_after) continue;
    log_.warning("replaces a voter that is gone", "voter", one.id, "by", ready_.front());
    return {SetMemberRole{.id = ready_.front(), .role = MemberRole::voter},
            SetMemberRole{.id = one.id, .role = MemberRole::learner}};
  }
  return {};
}

// Adds voters up to an odd number, or up to the desired one: two voters tolerate no more failures
// than one, and are twice as likely to have a failure.
std::vector<MemberEdit> KeeperCore::add_voters(const KeeperView& view) {
  const std::size_t voters = count_voters(view.members, false);
  const std::size_t heard = count_voters(view.members, true);
  if (voters >= policy_.voters) return {};
  std::size_t more = std::min(ready_.size(), policy_.voters - voters);
  if ((voters + more) % 2 == 0 && voters + more != policy_.voters && more > 0) more -= 1;
  if (more == 0 || heard + more < majority_of(voters + more)) return {};
  std::vector<MemberEdit> edits;
  for (std::size_t i = 0; i < more; ++i) {
    log_.info("gives a vote", "to", ready_[i]);
    edits.push_back(SetMemberRole{.id = ready_[i], .role = MemberRole::voter});
  }
  return edits;
}

}  // namespace cluster::forming
