#include "replog/protocol/preparation.hpp"

#include <algorithm>
#include <functional>

namespace cluster::replog {
namespace {

// Limit of a gap in a member's entries. Real gaps are few and short, because only positions in
// flight can be missing.
constexpr std::uint64_t gap_max = 1u << 18;

// If the terms of two entries decrease along the log, the one with the lower ballot cannot have
// been chosen: the leader of the higher ballot asked a quorum about both positions, and never
// proposes such a pair. This class takes the entries one after another and finds those that must
// not be proposed again.
class TermOrder {
 public:
  explicit TermOrder(std::function<bool(std::uint64_t, std::uint64_t)> is_wrong)
      : is_wrong_(std::move(is_wrong)) {}

  bool is_void(const LogEntry& entry) {
    std::uint64_t term = entry.value.term;
    if (term == 0) return false;
    bool found = false;
    for (const auto& [other, ballot] : seen_) {
      found = found || (is_wrong_(other, term) && ballot > entry.ballot);
    }
    Ballot& highest = seen_[term];
    highest = std::max(highest, entry.ballot);
    return found;
  }

 private:
  std::function<bool(std::uint64_t, std::uint64_t)> is_wrong_;
  std::map<std::uint64_t, Ballot> seen_;  // The highest ballot of each term's entries.
};

}  // namespace

Position Preparation::next_of(NodeId member) const {
  auto at = next_.find(member);
  return at == next_.end() ? from_ : at->second;
}

bool Preparation::has_quorum() const {
  auto counts = [&](NodeId voter) { return whole_.contains(voter); };
  const std::vector<NodeId>& voters = configuration_.voters();
  auto count = static_cast<std::size_t>(std::count_if(voters.begin(), voters.end(), counts));
  return count >= configuration_.quorum();
}

bool Preparation::has_data() const {
  return std::none_of(best_.begin(), best_.end(),
                      [](const auto& one) { return one.second.value.is_payload_omitted; });
}

bool Preparation::take(NodeId member, const Promised& response) {
  if (!configuration_.has(member) || response.ballot != ballot_ || is_whole(member)) return false;
  if (response.first != next_of(member) || response.next < response.first ||
      response.end < response.next) {
    return false;
  }
  if (response.next == response.first && response.end > response.next)
    return false;  // No progress.
  Position last = response.entries.empty() ? response.first : response.entries.back().position;
  if (response.next > last.plus(gap_max)) return false;
  for (const LogEntry& entry : response.entries) {
    if (entry.position < from_) continue;
    if (is_data(entry.value.kind) && !entry.value.is_payload_omitted &&
        configuration_.has_witness()) {
      data_[{entry.position, entry.value.term}] = entry.value.data;
    }
    auto [at, is_new] = best_.try_emplace(entry.position, entry);
    if (!is_new && at->second.ballot < entry.ballot) at->second = entry;
    Value& best = at->second.value;
    if (!best.is_payload_omitted) continue;
    auto data = data_.find({entry.position, best.term});
    if (data == data_.end()) continue;
    best.data = data->second;
    best.is_payload_omitted = false;
  }
  // An entry is the chosen one only if it was already chosen when it was reported. So the chosen
  // end in a later part of the answer says nothing about entries of earlier parts, or about entries
  // that are still to come.
  Position& settled = settled_.try_emplace(member, from_).first->second;
  if (settled == response.first) {
    settled = std::clamp(response.chosen_end, response.first, response.next);
    chosen_end_ = std::max(chosen_end_, settled);
  }
  end_ = std::max(end_, response.next);
  CLUSTER_CHECK(from_ <= chosen_end_ && chosen_end_ <= end_,
                "only reported positions count as chosen", from_, chosen_end_, end_);
  next_[member] = response.next;
  if (response.next == response.end) whole_.insert(member);
  return true;
}

const LogEntry* Preparation::best(Position at) const {
  auto found = best_.find(at);
  return found == best_.end() ? nullptr : &found->second;
}

std::uint64_t Preparation::highest_term() const {
  std::uint64_t term = 0;
  for (const auto& [at, entry] : best_) term = std::max(term, entry.value.term);
  return term;
}

std::vector<Value> Preparation::open_values(Position first, std::uint64_t term) const {
  std::vector<const LogEntry*> entries;
  for (Position at = first; at < end_; at = at.next()) entries.push_back(best(at));
  std::set<const LogEntry*> voided;
  TermOrder forward(std::greater<>{});
  for (const LogEntry* entry : entries) {
    if (entry == nullptr) continue;
    // An entry with a lower term than the settled entries before it cannot have been chosen.
    bool is_late = entry->value.term != 0 && entry->value.term < term;
    if (forward.is_void(*entry) || is_late) voided.insert(entry);
  }
  TermOrder backward(std::less<>{});
  for (auto at = entries.rbegin(); at != entries.rend(); ++at) {
    if (*at != nullptr && backward.is_void(**at)) voided.insert(*at);
  }
  std::vector<Value> values;
  values.reserve(entries.size());
  for (const LogEntry* entry : entries) {
    bool is_kept = entry != nullptr && !voided.contains(entry);
    values.push_back(is_kept ? entry->value : Value{Kind::noop, {}});
  }
  return values;
}

}  // namespace cluster::replog
