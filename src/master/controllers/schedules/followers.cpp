#include "master/controllers/schedules/followers.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "api/calendar/times.hpp"
#include "base/check.hpp"
#include "master/state/document_index.hpp"

namespace cluster::schedules {
namespace {

constexpr std::size_t seen_max = 100;  // For each followed schedule.

struct Success {
  std::uint64_t position = 0;  // In the log.
  std::size_t other = 0;       // The place of its schedule in `ScheduleRecord::followed`.
  WallTime time{};
};

bool is_ready(const FollowedSchedule& other) { return other.ready != WallTime(); }

bool has_seen(const FollowedSchedule& other, WallTime time) {
  // Earlier times than the first were forgotten.
  const bool is_full = other.seen.size() >= seen_max;
  return (is_full && time < other.seen.front()) || std::ranges::binary_search(other.seen, time);
}

void see(FollowedSchedule& other, WallTime time) {
  other.seen.insert(std::ranges::upper_bound(other.seen, time), time);
  if (other.seen.size() > seen_max) other.seen.erase(other.seen.begin());
}

// Returns the successful runs that are not dealt with, in the order in which they ended.
std::vector<Success> new_successes(const ClusterState& state, const ScheduleRecord& record) {
  std::vector<Success> found;
  for (std::size_t i = 0; i < record.followed.size(); ++i) {
    const FollowedSchedule& other = record.followed[i];
    const std::string prefix = other.name + ".";
    const WallTime first = other.seen.size() < seen_max ? WallTime() : other.seen.front();
    auto run = state.jobs().lower_bound(JobId(run_id(other.name, first)));
    for (; run != state.jobs().end() && run->first.value().starts_with(prefix); ++run) {
      if (run->second.state != JobState::succeeded) continue;
      const auto time = time_of_run(other.name, run->first.value());
      if (!time || has_seen(other, *time)) continue;
      found.push_back({.position = run->second.revision, .other = i, .time = *time});
    }
  }
  std::ranges::stable_sort(found, {}, &Success::position);
  return found;
}

// Returns a nominal time for which there is no run yet. An earlier one may have `time`: if an older
// run of a followed schedule was retried, or if this schedule had times of its own before.
WallTime free_time(const ClusterState& state, const ScheduleRecord& record,
                   const std::vector<WallTime>& due, WallTime time) {
  const auto is_taken = [&] {
    return state.find(JobId(run_id(record.name, time))) != nullptr ||
           std::ranges::find(record.waiting, time) != record.waiting.end() ||
           std::ranges::find(due, time) != due.end();
  };
  while (is_taken()) time += std::chrono::seconds(1);
  return time;
}

IndexTerms followed_names(const ScheduleRecord& record) {
  IndexTerms names;
  for (const FollowedSchedule& other : record.followed) names.push_back(other.name);
  return names;
}
constexpr DocumentIndex<documents::schedules, followed_names> schedules_by_followed{
    "schedules by those they follow"};

// Returns the schedules that this one follows, as its record has them.
std::vector<std::string> followed_by(const ClusterState& state, const std::string& schedule) {
  return followed_names(documents::schedules.find(state, schedule).or_empty());
}

// Returns true if `schedule` follows `wanted`, directly or through others.
bool comes_after(const ClusterState& state, const std::string& schedule,
                 const std::string& wanted) {
  std::set<std::string> known{schedule};
  std::vector<std::string> open{schedule};
  while (!open.empty()) {
    const std::string next = std::move(open.back());
    open.pop_back();
    if (next == wanted) return true;
    for (std::string& name : followed_by(state, next)) {
      if (known.insert(name).second) open.push_back(std::move(name));
    }
  }
  return false;
}

// Decides whether successes of the followed schedules belong to the same round.
class RoundMatcher {
 public:
  explicit RoundMatcher(const ClusterState& state) : state_(state) {}

  // Returns the nominal time of the round that these successes complete, one for each schedule.
  std::optional<WallTime> match(const std::vector<FollowedSchedule>& followed,
                                const std::vector<WallTime>& times) {
    if (std::ranges::min(times) == WallTime()) return std::nullopt;
    for (std::size_t early = 0; early < times.size(); ++early) {
      for (std::size_t late = 0; late < times.size(); ++late) {
        if (times[early] < times[late] &&
            owes_run(followed[early], followed[late].name, times[late])) {
          return std::nullopt;
        }
      }
    }
    return std::ranges::max(times);
  }

 private:
  bool has_run(const std::string& schedule, WallTime time) const {
    return state_.find(JobId(run_id(schedule, time))) != nullptr;
  }

  // True if `one` takes part in the round in which `other` ran at this time. A run that a user has
  // started by hand belongs to no round of their common source.
  bool owes_run(const FollowedSchedule& one, const std::string& other, WallTime time) {
    const std::string& source = source_of(one.name, 0);
    return has_run(one.name, time) || (has_run(source, time) && source == source_of(other, 0));
  }

  // Returns the schedule from which this one inherits all of its nominal times, or itself.
  const std::string& source_of(const std::string& schedule, int depth) {
    constexpr int depth_max = 100;
    const auto [known, is_new] = sources_.try_emplace(schedule, schedule);
    if (!is_new || depth == depth_max) return known->second;
    std::set<std::string> all;
    for (const std::string& name : followed_by(state_, schedule))
      all.insert(source_of(name, depth + 1));
    if (all.size() == 1) known->second = *all.begin();
    return known->second;
  }

  const ClusterState& state_;
  std::map<std::string, std::string> sources_;
};

}  // namespace

Result<void> follow(const ClusterState& state, ScheduleRecord& record) {
  const auto times = Times::parse(record.settings);
  if (!times) return times.error();
  const auto refuse = [](std::string why) {
    return Error{Errc::invalid_argument, "schedule: " + std::move(why)};
  };
  ScheduleRecord fresh{.name = record.name};
  std::vector<FollowedSchedule> before = std::exchange(record.followed, {});
  for (const std::string& name : times->followed()) {
    if (name == record.name) return refuse("a schedule cannot follow itself");
    if (!state.documents().contains(document_of_schedule(name))) {
      return refuse("there is no schedule " + name + " to follow; submit that one first");
    }
    if (comes_after(state, name, record.name)) {
      return refuse("it would wait for itself, because " + name + " comes after " + record.name);
    }
    const auto known = std::ranges::find(before, name, &FollowedSchedule::name);
    if (known == before.end()) {
      fresh.followed.push_back({.name = name});
    } else {
      record.followed.push_back(std::move(*known));
    }
  }
  skip_successes(state, fresh);
  std::ranges::move(fresh.followed, std::back_inserter(record.followed));
  return {};
}

void skip_successes(const ClusterState& state, ScheduleRecord& record) {
  for (const Success& success : new_successes(state, record)) {
    see(record.followed[success.other], success.time);
  }
  for (FollowedSchedule& other : record.followed) other.ready = {};
}

std::vector<WallTime> take_successes(const ClusterState& state, ScheduleRecord& record) {
  std::vector<WallTime> due;
  std::vector<FollowedSchedule> followed = record.followed;
  RoundMatcher rounds(state);
  for (const Success& success : new_successes(state, record)) {
    FollowedSchedule& other = followed[success.other];
    see(other, success.time);
    other.ready = std::max(other.ready, success.time);
    std::vector<WallTime> times;
    for (const FollowedSchedule& one : followed) times.push_back(one.ready);
    auto round = rounds.match(followed, times);
    if (!round) {  // This success may complete an earlier round, if it was slow or retried.
      for (std::size_t i = 0; i < times.size(); ++i) {
        if (std::ranges::binary_search(followed[i].seen, success.time)) times[i] = success.time;
      }
      round = rounds.match(followed, times);
      if (!round || free_time(state, record, due, *round) != *round) continue;
    }
    CLUSTER_CHECK(*round >= success.time, "no run is older than the success that causes it",
                  record.name);
    due.push_back(free_time(state, record, due, *round));
    for (std::size_t i = 0; i < times.size(); ++i) {
      if (followed[i].ready <= times[i]) followed[i].ready = {};
    }
  }
  // Further runs of one that is ready already change nothing until the others are. They are found
  // again then, and need no entry in the log.
  const bool is_news =
      !due.empty() || !std::ranges::equal(followed, record.followed, {}, is_ready, is_ready);
  if (is_news) record.followed = std::move(followed);
  return due;
}

std::vector<std::string> followers_of(const ClusterState& state, const std::string& schedule) {
  std::vector<std::string> names;
  for (const auto& record : schedules_by_followed.lookup(state, schedule))
    names.push_back(record->name);
  return names;
}

}  // namespace cluster::schedules
