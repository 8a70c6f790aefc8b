#include "replog/protocol/pipeline.hpp"

#include <algorithm>
#include <utility>

#include "replog/protocol/run.hpp"

namespace cluster::replog {

Pipeline::Pipeline(NodeId self, const Configuration& configuration, Ballot ballot, Position first,
                   PipelineLimits limits, Time now)
    : self_(self),
      configuration_(configuration),
      ballot_(ballot),
      limits_(limits),
      settled_(first),
      next_(first),
      started_at_(now) {
  follow_configuration(now);
}

void Pipeline::follow_configuration(Time now) {
  for (NodeId member : configuration_.ids()) {
    auto [at, is_new] = progress_.try_emplace(member);
    if (!is_new) continue;
    at->second.end = settled_;
    at->second.moved_at = now;
    at->second.heard_at = now;
    at->second.kept_up_at = now;
    at->second.asked_end = settled_;
  }
  std::erase_if(progress_, [&](const auto& one) { return !configuration_.has(one.first); });
}

void Pipeline::skip_to(Position end) {
  CLUSTER_CHECK(flights_.empty() && settled_ == next_ && next_ <= end,
                "what is skipped was proposed by others", settled_, next_, end);
  settled_ = next_ = end;
  for (auto& [member, progress] : progress_) progress.held.remove_before(end);
}

bool Pipeline::enqueue(Value value, Origin origin) {
  std::size_t cost = value.cost();
  if (queue_bytes_ + cost > limits_.queue_bytes_max && !queue_.empty()) return false;
  queue_bytes_ += cost;
  queue_.push_back({std::move(value), origin});
  return true;
}

std::vector<std::uint64_t> Pipeline::withdraw(NodeId member,
                                              const std::vector<std::uint64_t>& tags) {
  std::vector<std::uint64_t> withdrawn;
  for (std::size_t left = queue_.size(); left > 0; --left) {
    auto [value, origin] = std::move(queue_.front());
    queue_.pop_front();
    if (origin.member == member && !origin.is_command &&
        std::binary_search(tags.begin(), tags.end(), origin.tag)) {
      queue_bytes_ -= value.cost();
      withdrawn.push_back(origin.tag);
    } else {
      queue_.push_back({std::move(value), origin});
    }
  }
  CLUSTER_CHECK(!queue_.empty() || queue_bytes_ == 0, "an empty queue has no bytes", queue_bytes_);
  std::sort(withdrawn.begin(), withdrawn.end());
  return withdrawn;
}

std::vector<Accept> Pipeline::take(Position chosen_end, std::size_t flight_bytes_max) {
  const std::size_t bytes_max = std::min(limits_.flight_bytes_max, flight_bytes_max);
  std::size_t count = 0;
  for (; count < queue_.size() && !is_held_; ++count) {
    const auto& [value, origin] = queue_[count];
    bool has_room =
        flights_.empty() || (flight_bytes_ + value.cost() <= bytes_max &&
                             distance(settled_, flights_end()) < limits_.flight_entries_max);
    if (!has_room) break;
    CLUSTER_CHECK(value.cost() <= queue_bytes_, "a queued value was counted", queue_bytes_);
    queue_bytes_ -= value.cost();
    add_flight(value, origin);
  }
  return make_accepts(queue_, count, chosen_end);
}

std::vector<Accept> Pipeline::propose(std::vector<Value> values, Position chosen_end) {
  Queue own;
  for (Value& value : values) {
    add_flight(value, Origin{});
    own.push_back({std::move(value), Origin{}});
  }
  return make_accepts(own, own.size(), chosen_end);
}

Position Pipeline::flights_end() const {
  return flights_.empty() ? next_ : flights_[flights_.size() - 1].positions.end;
}

void Pipeline::add_flight(const Value& value, const Origin& origin) {
  if (value.kind == Kind::config) hold();
  const Position first = flights_end();
  const std::size_t positions = positions_of(value);
  const std::size_t cost = value.data.size() + positions * value_overhead;
  flight_bytes_ += cost;
  flights_.push_back(Flight{origin, {first, first.plus(positions)}, cost});
}

std::vector<Accept> Pipeline::make_accepts(Queue& queue, std::size_t count, Position chosen_end) {
  std::vector<Accept> accepts;
  while (count > 0) {
    accepts.push_back(Accept{ballot_, next_, take_group(queue, count), chosen_end});
    next_ = next_.plus(accepts.back().values.size());
  }
  CLUSTER_CHECK(flights_end() == next_, "each open position has one origin", flights_end(), next_);
  return accepts;
}

// Removes the values of one Accept from the first `count` of the queue, and subtracts them.
ValueGroup Pipeline::take_group(Queue& queue, std::size_t& count) const {
  const Value& first = queue.front().first;
  const bool is_whole_run = is_run(first.kind, first.data);
  std::size_t size = 1;
  for (std::size_t bytes = first.cost(); size < count && !is_whole_run; ++size) {
    const Value& value = queue[size].first;
    bytes += value.cost();
    if (bytes > limits_.accept_bytes_max || is_run(value.kind, value.data)) break;
  }
  ValueGroup values;
  if (is_whole_run) {
    values = ValueGroup::of_run(first).value();
  } else if (size == 1) {
    values = ValueGroup(std::span(&first, 1));  // It may be large, and is not copied.
  } else {
    std::vector<ValueView> views;
    views.reserve(size);
    for (std::size_t i = 0; i < size; ++i) views.emplace_back(queue[i].first);
    values = ValueGroup::combine(std::move(views));
  }
  for (std::size_t i = 0; i < size; ++i) queue.pop_front();
  count -= size;
  values.set_checksum();
  return values;
}

void Pipeline::accepted(NodeId member, Position first, Position end, Time now) {
  Progress& progress = progress_.at(member);
  progress.heard_at = now;
  progress.has_answered = true;
  if (!configuration_.has_witness()) return progress.held.add(first, end);
  Position before = progress.held.contiguous_end(settled_);
  progress.held.add(first, end);
  note_progress(progress, before, now);
}

void Pipeline::note_progress(Progress& progress, Position before, Time now) const {
  Position end = progress.held.contiguous_end(settled_);
  if (end > before || end >= next_) progress.kept_up_at = now;
}

Position Pipeline::witness_end(Time now, Duration timeout, Duration patience) const {
  Position end = next_;
  for (const Member& member : configuration_.all()) {
    if (member.role != MemberRole::voter) continue;
    const Progress& progress = progress_.at(member.id);
    bool is_silent = std::min(progress.heard_at, progress.kept_up_at) + timeout <= now ||
                     (!progress.has_answered && started_at_ + patience <= now);
    if (is_silent && member.id != self_) continue;
    end = std::min(end, progress.held.contiguous_end(settled_));
  }
  return end;
}

std::optional<Position> Pipeline::ask_witness(NodeId witness, Position end) {
  Progress& progress = progress_.at(witness);
  if (end <= progress.asked_end) return std::nullopt;
  return std::exchange(progress.asked_end, end);
}

void Pipeline::heard(NodeId member, std::uint64_t sequence, Position chosen_end, Time now) {
  Progress& progress = progress_.at(member);
  progress.heard_at = now;
  progress.has_answered = true;
  // A member that has lost its state reports the first position, which no late response may undo.
  const bool is_late = sequence < progress.sequence;
  if (is_late && progress.chosen_end == Position(1)) return;
  if (!is_late && chosen_end == Position(1)) progress.chosen_end = chosen_end;
  progress.sequence = std::max(progress.sequence, sequence);
  if (chosen_end > progress.chosen_end) progress.previous_end = progress.chosen_end;
  progress.chosen_end = std::max(progress.chosen_end, chosen_end);
}

void Pipeline::excuse(const std::set<NodeId>& members, Time now) {
  for (auto& [member, progress] : progress_) {
    if (!members.contains(member)) continue;
    progress.heard_at = progress.kept_up_at = progress.moved_at = now;
  }
}

Time Pipeline::heard_at(NodeId member) const {
  auto at = progress_.find(member);
  return at == progress_.end() ? Time::min() : at->second.heard_at;
}

Position Pipeline::chosen_end_of(NodeId member) const {
  auto at = progress_.find(member);
  return at == progress_.end() ? Position{} : at->second.chosen_end;
}

Position Pipeline::previous_end_of(NodeId member) const {
  auto at = progress_.find(member);
  return at == progress_.end() ? Position{} : at->second.previous_end;
}

std::uint64_t Pipeline::sequence_of(NodeId member) const {
  auto at = progress_.find(member);
  return at == progress_.end() ? 0 : at->second.sequence;
}

bool Pipeline::has_all(NodeId member) const {
  auto at = progress_.find(member);
  return at != progress_.end() && at->second.held.contiguous_end(settled_) >= next_;
}

bool Pipeline::is_spare(NodeId member) const {
  auto at = progress_.find(member);
  return at != progress_.end() && at->second.is_spare;
}

Position Pipeline::agreed_end(Position chosen_end) const {
  // Each position may have another quorum: a member's gap ends where others have filled it.
  for (Position from = chosen_end;;) {
    const Position end = configuration_.reached_by_quorum([&](NodeId member) {
      // Ignore claims about positions that were never sent.
      return std::min(progress_.at(member).held.contiguous_end(from), next_);
    });
    if (end <= from || end == next_) return end;
    from = end;
  }
}

std::vector<Pipeline::Flight> Pipeline::settle(Position end) {
  CLUSTER_CHECK(settled_ <= end && end <= next_, "what was proposed is settled in order", settled_,
                end, next_);
  std::vector<Flight> chosen;
  chosen.reserve(std::min<std::size_t>(flights_.size(), distance(settled_, end)));
  for (; !flights_.empty() && flights_.front().positions.end <= end; flights_.pop_front()) {
    chosen.push_back(flights_.front());
    flight_bytes_ -= flights_.front().cost;
  }
  for (auto& [member, progress] : progress_) {
    progress.is_spare = progress.held.contiguous_end(settled_) < end;
    progress.held.remove_before(end);
  }
  settled_ = end;
  CLUSTER_CHECK(!flights_.empty() || flight_bytes_ == 0, "settled values leave no bytes in flight",
                flight_bytes_);
  return chosen;
}

Pipeline::Leftovers Pipeline::drain() {
  Leftovers left;
  for (; !flights_.empty(); flights_.pop_front()) left.in_flight.push_back(flights_.front().origin);
  for (; !queue_.empty(); queue_.pop_front()) left.unsent.push_back(std::move(queue_.front()));
  flight_bytes_ = queue_bytes_ = 0;
  return left;
}

std::optional<Position> Pipeline::resend_from(NodeId member, Position chosen_end, Time now,
                                              Duration patience) {
  Progress& progress = progress_.at(member);
  Position end = progress.held.contiguous_end(chosen_end);
  if (end > progress.end) {
    progress.end = end;
    progress.moved_at = now;
  }
  if (end >= next_) {
    progress.moved_at = now;
    progress.kept_up_at = now;
    return std::nullopt;
  }
  if (now - progress.moved_at < patience) return std::nullopt;
  progress.moved_at = now;
  return end;
}

void Pipeline::sent_again(NodeId member, Position end) {
  progress_.at(member).sent_again_end = end;
}

std::optional<Position> Pipeline::more_from(NodeId member, Position chosen_end) {
  Progress& progress = progress_.at(member);
  if (!progress.sent_again_end) return std::nullopt;
  Position end = progress.held.contiguous_end(chosen_end);
  if (end < progress.sent_again_end) return std::nullopt;
  progress.sent_again_end = Position{};
  return end < next_ ? std::optional(end) : std::nullopt;
}

NodeId Pipeline::furthest_voter() const {
  NodeId best;
  auto rank = [&](NodeId member) {
    const Progress& progress = progress_.at(member);
    return std::pair(progress.held.contiguous_end(settled_), progress.heard_at);
  };
  for (NodeId member : configuration_.voters()) {
    bool can_lead = member != self_ && configuration_.find(member)->role == MemberRole::voter;
    if (can_lead && (!best || rank(member) > rank(best))) best = member;
  }
  return best;
}

Time Pipeline::heard_by_quorum(Time now) const {
  return configuration_.reached_by_quorum(
      [&](NodeId member) { return member == self_ ? now : progress_.at(member).heard_at; });
}

std::uint64_t Pipeline::sequence_by_quorum(std::uint64_t own) const {
  return configuration_.reached_by_quorum(
      [&](NodeId member) { return member == self_ ? own : progress_.at(member).sequence; });
}

}  // namespace cluster::replog
