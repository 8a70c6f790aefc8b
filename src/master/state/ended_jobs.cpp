#include "master/state/ended_jobs.hpp"

#include <algorithm>
#include <charconv>

#include "api/model/schedule.hpp"
#include "base/check.hpp"

namespace cluster {

std::string schedule_of_run_id(std::string_view id) {
  constexpr std::string_view form = ".00000000T000000Z";
  if (id.size() <= form.size()) return {};
  const std::size_t length = id.size() - form.size();
  const bool is_run = std::ranges::equal(id.substr(length), form, [](char c, char wanted) {
    return wanted == '0' ? c >= '0' && c <= '9' : c == wanted;
  });
  return is_run ? std::string(id.substr(0, length)) : std::string();
}

std::optional<std::size_t> parse_job_history(std::string_view text) {
  std::size_t count = 0;
  const char* const end = text.data() + text.size();
  const auto [next, failure] = std::from_chars(text.data(), end, count);
  const bool is_valid =
      failure == std::errc{} && next == end && count > 0 && count <= job_history_max;
  return is_valid ? std::optional(count) : std::nullopt;
}

// During `change`, all runs of the schedule are in `older_runs_`.
void EndedJobs::change_schedule(const std::string& name, auto change) {
  Schedule& schedule = schedules_[name];
  const auto for_latest = [&](auto use) {
    std::size_t left = schedule.exists ? latest_runs_kept : 0;
    for (auto at = schedule.runs.rbegin(); at != schedule.runs.rend() && left > 0; ++at, --left) {
      use(*at);
    }
  };
  for_latest([this](const Entry& run) { older_runs_.insert(run); });
  change(schedule);
  for_latest([this](const Entry& run) { older_runs_.erase(run); });
  if (!schedule.exists && schedule.runs.empty()) schedules_.erase(name);
}

void EndedJobs::insert(const Entry& job) {
  const bool is_new = all_.insert(job).second;
  CLUSTER_CHECK(is_new, "a job ends once", job.second);
  const std::string name = schedule_of_run_id(job.second.value());
  if (name.empty()) {
    unscheduled_.insert(job);
    return;
  }
  change_schedule(name, [&](Schedule& schedule) {
    schedule.runs.insert(job);
    older_runs_.insert(job);
  });
}

void EndedJobs::erase(const Entry& job) {
  const bool was_known = all_.erase(job) > 0;
  CLUSTER_CHECK(was_known, "an ended job is in the index", job.second);
  if (unscheduled_.erase(job) > 0) return;
  change_schedule(schedule_of_run_id(job.second.value()), [&](Schedule& schedule) {
    schedule.runs.erase(job);
    older_runs_.erase(job);
  });
}

void EndedJobs::on_document(std::string_view name, bool exists) {
  const auto schedule = schedule_of_document(name);
  if (schedule) change_schedule(*schedule, [&](Schedule& its) { its.exists = exists; });
}

std::optional<EndedJobs::Entry> EndedJobs::excess(std::size_t limit) const {
  if (unscheduled_.size() > limit) return *unscheduled_.begin();
  if (older_runs_.size() > limit) return *older_runs_.begin();
  return std::nullopt;
}

std::optional<EndedJobs::Entry> EndedJobs::excess_of_all(std::size_t limit) const {
  if (all_.size() > limit) return *all_.begin();
  return std::nullopt;
}

}  // namespace cluster
