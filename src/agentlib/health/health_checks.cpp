#include "agentlib/health/health_checks.hpp"

#include <algorithm>

#include "agentlib/health/task_policy.hpp"

namespace cluster::agentlib {

namespace {

// Even a check without an interval leaves time for other work.
constexpr Duration check_pause_min = std::chrono::milliseconds(100);

constexpr Duration tell_pause_min = std::chrono::seconds(10);
constexpr Duration tell_pause_max = std::chrono::minutes(10);

// Between these limits, the pause after a look at the listeners is a quarter of the task's age.
constexpr Duration listeners_pause_min = std::chrono::milliseconds(500);
constexpr Duration listeners_pause_max = std::chrono::seconds(30);

}  // namespace

HealthChecks::HealthChecks(const std::vector<HealthCheck>& checks, Time started,
                           const TaskStatus& known) {
  add({}, checks, started, known);
}

void HealthChecks::add(const std::string& container, const std::vector<HealthCheck>& checks,
                       Time started, const TaskStatus& known) {
  for (const HealthCheck& check : checks) {
    const auto& was_passing = check.purpose == CheckPurpose::liveness ? known.healthy : known.ready;
    items_.push_back({.check = check,
                      .container = container,
                      .started = started,
                      .next = started + std::max(check.delay, Duration{})});
    if (was_passing == true) items_.back().is_passing = true;
  }
}

void HealthChecks::add_of_image(const HealthCheck& check, Time started, const TaskStatus& known) {
  add({}, {check}, started, known);
  items_.back().is_of_image = true;
}

void HealthChecks::add_of_listeners(const std::string& ports, Time started,
                                    const TaskStatus& known) {
  items_.push_back(
      {.check = {.kind = CheckKind::tcp, .purpose = CheckPurpose::readiness, .command = {ports}},
       .container = {},
       .started = started,
       .next = started + listeners_pause_min,
       .is_of_listeners = true});
  if (known.ready == false) items_.back().is_passing = false;
}

HealthChecks::Due HealthChecks::on_time(Time now) {
  Due due;
  for (Item& item : items_) {
    if (item.running != 0 && item.timeout_at <= now) {
      due.abandon.push_back(item.running);
      finish(now, item,
             item.is_of_listeners ? listeners_unknown
                                  : "no answer within " + seconds_text(item.check.timeout));
    }
    if (item.running != 0 || item.next > now) continue;
    item.running = ++last_number_;
    item.timeout_at = now + std::max(item.check.timeout, check_pause_min);
    item.next = now + std::max(item.check.interval, check_pause_min);
    due.begin.push_back({.number = item.running, .check = item.check, .container = item.container});
  }
  return due;
}

void HealthChecks::on_result(Time now, std::uint64_t number, const std::string& problem) {
  for (Item& item : items_) {
    if (number != 0 && item.running == number) return finish(now, item, problem);
  }
}

void HealthChecks::on_queued(Time now, std::uint64_t number, bool is_waiting) {
  for (Item& item : items_) {
    if (number == 0 || item.running != number) continue;
    item.timeout_at = is_waiting ? time_never : now + std::max(item.check.timeout, check_pause_min);
  }
}

void HealthChecks::finish(Time now, Item& item, const std::string& problem) {
  item.timeout_at = time_never;
  if (item.is_of_listeners) return finish_listeners(now, item, problem);
  item.running = 0;
  if (problem.empty()) {
    item.failures = 0;
    const auto listeners = std::ranges::find_if(items_, &Item::is_of_listeners);
    if (item.is_passing == true || listeners == items_.end() || listeners->next == time_never) {
      item.is_passing = true;
    } else if (item.held_after == 0) {
      item.held_after = last_number_;
      listeners->next = now;
    }
    return;
  }
  item.held_after = 0;
  if (now < item.started + item.check.grace) {
    if (!item.is_passing.has_value() && item.check.start_interval > Duration()) {
      item.next = now + std::max(item.check.start_interval, check_pause_min);
    }
    return;
  }
  item.failures += 1;
  if (item.failures < std::max(item.check.failures_max, 1u)) return;
  const bool is_liveness = item.check.purpose == CheckPurpose::liveness;
  if (is_liveness && !item.container.empty()) {
    failed_.push_back(item.container);
    return begin_anew(now, item.container);
  }
  item.is_passing = false;
  cause_ = problem;
  const std::string whose =
      item.container.empty() ? "its " : "its container " + item.container + "'s ";
  problem_ = whose + (is_liveness ? "liveness" : "readiness") + " check failed " +
             (item.failures == 1 ? "" : std::to_string(item.failures) + " times, the last time: ") +
             problem;
}

void HealthChecks::finish_listeners(Time now, Item& item, const std::string& problem) {
  const std::uint64_t number = std::exchange(item.running, 0);
  item.next = problem.empty()
                  ? time_never
                  : now + std::clamp<Duration>((now - item.started) / 4, listeners_pause_min,
                                               listeners_pause_max);
  if (problem.empty() || problem == listener_missing) {
    if (item.is_passing == false) item.is_passing = true;
    if (std::exchange(item.failures, 0) > 0) problem_.clear();
  } else if (problem != listeners_unknown) {
    item.is_passing = false;
    item.failures += 1;
    cause_ = problem;
    problem_ = "its port check failed: " + problem;
  }
  for (Item& other : items_) {
    if (other.held_after == 0) continue;
    if (other.held_after < number || problem.empty()) {
      other.held_after = 0;
      other.is_passing = true;
    } else {
      item.next = now;
    }
  }
}

void HealthChecks::on_told(Time now) {
  told_cause_ = cause_;
  tell_pause_ =
      ready() == false ? std::clamp(2 * tell_pause_, tell_pause_min, tell_pause_max) : Duration{};
  tell_at_ = now + tell_pause_;
}

void HealthChecks::begin_anew(Time now, const std::string& container) {
  for (Item& item : items_) {
    if (item.container != container) continue;
    item.started = now;
    item.next = std::max(item.next, now + item.check.delay);
    item.failures = 0;
    item.held_after = 0;
    item.is_passing.reset();
  }
}

Time HealthChecks::deadline() const {
  Time earliest = time_never;
  for (const Item& item : items_) {
    earliest = std::min(earliest, item.running != 0 ? item.timeout_at : item.next);
  }
  return earliest;
}

std::vector<std::uint64_t> HealthChecks::running() const {
  std::vector<std::uint64_t> numbers;
  for (const Item& item : items_) {
    if (item.running != 0) numbers.push_back(item.running);
  }
  return numbers;
}

std::optional<bool> HealthChecks::healthy() const {
  std::optional<bool> all;
  bool is_undecided = false;
  for (const Item& item : items_) {
    if (item.check.purpose != CheckPurpose::liveness || !item.container.empty()) continue;
    if (item.is_passing == false) return false;
    is_undecided = is_undecided || !item.is_passing;
    all = true;
  }
  return is_undecided ? std::nullopt : all;
}

std::optional<bool> HealthChecks::ready() const {
  std::optional<bool> all;
  for (const Item& item : items_) {
    if (item.check.purpose != CheckPurpose::readiness && !item.is_of_image) continue;
    if (item.is_of_listeners && !item.is_passing.has_value()) continue;
    if (item.is_passing != true) return false;
    all = true;
  }
  return all;
}

}  // namespace cluster::agentlib
