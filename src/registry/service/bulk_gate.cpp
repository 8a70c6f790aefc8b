#include "registry/service/bulk_gate.hpp"

#include <algorithm>
#include <chrono>

#include "base/check.hpp"

namespace cluster::registry {
namespace {

constexpr std::size_t bulk_bytes_min = 16u << 10;
// The log may always have this much, and the bytes that it commits in `bulk_delay_max`.
constexpr std::size_t bulk_window_min = 1u << 20;
constexpr Duration bulk_delay_max = std::chrono::milliseconds(300);
// Clients give up after this time by default.
constexpr Duration bulk_wait_max = std::chrono::seconds(10);
// A faster commit says too little about the link to refuse all that waits.
constexpr Duration telling_commit_min = std::chrono::seconds(1);
constexpr std::size_t bulk_waiting_bytes_max = 128u << 20;

std::size_t bulk_of(const BulkGate::Command& command) {
  return command.bytes >= bulk_bytes_min ? command.bytes : 0;
}

double in_seconds(Duration time) { return std::chrono::duration<double>(time).count(); }

}  // namespace

BulkGate::Decisions BulkGate::on_command(Time now, const Command& command) {
  const bool is_next = bulk_of(command) == 0 ? !sessions_.contains(command.session)
                                             : waiting_.empty() && has_room(command);
  if (is_next) return {.passed = {pass(now, command)}, .refused = {}};
  if (is_hopeless(command)) return {.passed = {}, .refused = {command.number}};
  waiting_.push_back({command, now});
  waiting_bytes_ += command.bytes;
  if (command.session != 0) sessions_[command.session] += 1;
  return {};
}

BulkGate::Decisions BulkGate::on_end(Time now, const Pass& ended, bool is_committed) {
  CLUSTER_CHECK(bulk_of(ended.command) <= passed_bytes_,
                "a command ends once, after it has passed");
  passed_bytes_ -= bulk_of(ended.command);
  if (is_committed) measure(std::max(now - ended.at, Duration(1)), ended);
  const bool is_telling =
      is_committed && bulk_of(ended.command) != 0 && now - ended.at >= telling_commit_min;
  Decisions decisions;
  const auto leave = [this](const Command& command) {
    waiting_bytes_ -= command.bytes;
    if (command.session != 0 && --sessions_.at(command.session) == 0)
      sessions_.erase(command.session);
  };
  for (; !waiting_.empty(); waiting_.pop_front()) {
    const Command command = waiting_.front().command;
    if (now - waiting_.front().since > bulk_wait_max) {
      decisions.refused.push_back(command.number);
    } else if (has_room(command)) {
      decisions.passed.push_back(pass(now, command));
    } else {
      break;
    }
    leave(command);
  }
  if (!is_telling) return decisions;
  std::size_t bytes_ahead = passed_bytes_;
  std::erase_if(waiting_, [&](const Waiting& one) {
    const double seconds_left = in_seconds(one.since + bulk_wait_max - now);
    if (static_cast<double>(bytes_ahead) <= bytes_per_second_ * seconds_left) {
      bytes_ahead += one.command.bytes;
      return false;
    }
    decisions.refused.push_back(one.command.number);
    leave(one.command);
    return true;
  });
  return decisions;
}

// The idle latency rises slowly, because the commands of other members may have been ahead.
void BulkGate::measure(Duration taken, const Pass& ended) {
  if (bulk_of(ended.command) != 0) {
    bytes_per_second_ = static_cast<double>(ended.bytes_ahead) / in_seconds(taken);
  } else if (ended.bytes_ahead == 0) {
    const bool is_first = idle_latency_ == Duration::zero();
    idle_latency_ =
        is_first ? taken : std::min(taken, idle_latency_ + idle_latency_ / 8 + Duration(1));
  }
}

// The time of a slow disk or a long link is no queue, so it widens the window.
bool BulkGate::has_room(const Command& command) const {
  if (passed_bytes_ == 0 || bulk_of(command) == 0) return true;
  const std::size_t wanted = passed_bytes_ + command.bytes;
  return wanted <= bulk_window_min ||
         static_cast<double>(wanted) <=
             bytes_per_second_ * in_seconds(idle_latency_ + bulk_delay_max);
}

bool BulkGate::is_hopeless(const Command& command) const {
  if (waiting_bytes_ + command.bytes > bulk_waiting_bytes_max) return true;
  return bulk_of(command) != 0 && bytes_per_second_ > 0 &&
         static_cast<double>(waiting_bytes_) > bytes_per_second_ * in_seconds(bulk_wait_max);
}

BulkGate::Pass BulkGate::pass(Time now, const Command& command) {
  passed_bytes_ += bulk_of(command);
  return {command, now, passed_bytes_};
}

}  // namespace cluster::registry
