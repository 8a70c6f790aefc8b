#include "master/state/ended_jobs.hpp"

#include <algorithm>

#include "api/model/job_memory.hpp"
#include "api/model/schedule.hpp"
#include "base/check.hpp"
#include "base/text/parse.hpp"
#include "cluster/project_names.hpp"

namespace cluster {
namespace {

constexpr std::size_t ended_weight_unit = 20'000;
static_assert(ended_weight_unit * EndedJobs::weight_max == large_job_bytes);

std::size_t bytes_of_ended_command(const Command& command) {
  std::size_t bytes = 128 + command.shell.size();
  for (const std::string& word : command.argv) bytes += 32 + word.size();
  for (const auto& [name, value] : command.environment) bytes += 64 + name.size() + value.size();
  return bytes;
}

// Estimates the job's memory. The result decides about the state, so it may change only with the
// format, and must not depend on anything that changes after the job's end.
std::size_t bytes_of_ended(const JobRecord& job) {
  if (job.has_safe_defaults) return static_cast<std::size_t>(memory_of_job(job));
  std::size_t bytes = job.failures.size() * (ended_weight_unit / 10);
  for (const StageSpec& stage : job.spec.stages) {
    bytes += 2000 + bytes_of_ended_command(stage.command) + 100 * std::size_t{stage.instances};
    for (const Command& command : stage.commands) bytes += bytes_of_ended_command(command);
    for (const std::string& input : stage.settings.inputs) bytes += input.size();
  }
  for (const JobTasks& tasks : job.tasks) {
    tasks.for_each_run([&](std::size_t, std::size_t count, const JobTask& task) {
      bytes += count * task.output->result.size();
    });
  }
  return bytes;
}

}  // namespace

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
  const auto count = to_number<std::size_t>(text);
  return count && *count > 0 && *count <= job_history_max ? count : std::nullopt;
}

void EndedJobs::add_to(Pool& pool, const Rank& job) {
  const Share& share = all_.at(job.second);
  if (pool.jobs.insert(job).second) pool.shares.insert(share.owner, job, share.weight);
}

void EndedJobs::remove_from(Pool& pool, const Rank& job) {
  const Share& share = all_.at(job.second);
  if (pool.jobs.erase(job) > 0) pool.shares.erase(share.owner, job, share.weight);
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
  for_latest([this](const Rank& run) { add_to(older_runs_, run); });
  change(schedule);
  for_latest([this](const Rank& run) { remove_from(older_runs_, run); });
  if (!schedule.exists && schedule.runs.empty()) schedules_.erase(name);
}

void EndedJobs::insert(const JobRecord& record) {
  const JobId& id = record.spec.id;
  const Rank job{record.ended_revision, {record.ended_at, id}};
  const std::string name = schedule_of_run_id(id.value());
  const std::size_t bytes = bytes_of_ended(record);
  // A role's own share is divided between its projects, and then between their schedules.
  Share share{.position = job.first,
              .owner = role_of(record.spec.stages.front()) + "//" +
                       std::string(project_of_name(id.value())) + "/" + name,
              .weight = std::min(1 + bytes / ended_weight_unit, weight_max)};
  const bool is_new = all_.emplace(job.second, std::move(share)).second;
  CLUSTER_CHECK(is_new, "a job ends once", id);
  if (record.has_safe_defaults && bytes >= large_job_bytes) {
    const LargeJob& large = large_[job] = {role_of(record.spec), static_cast<std::int64_t>(bytes)};
    large_bytes_.add({large.role, {large.bytes}}, 1);
  }
  if (name.empty()) return add_to(unscheduled_, job);
  change_schedule(name, [&](Schedule& schedule) {
    schedule.runs.insert(job);
    add_to(older_runs_, job);
  });
}

void EndedJobs::erase(const Entry& entry) {
  const auto known = all_.find(entry);
  CLUSTER_CHECK(known != all_.end(), "an ended job is in the index", entry.second);
  const Rank job{known->second.position, entry};
  if (const auto large = large_.extract(job))
    large_bytes_.add({large.mapped().role, {large.mapped().bytes}}, -1);
  if (const std::string name = schedule_of_run_id(entry.second.value()); name.empty()) {
    remove_from(unscheduled_, job);
  } else {
    change_schedule(name, [&](Schedule& schedule) {
      schedule.runs.erase(job);
      remove_from(older_runs_, job);
    });
  }
  all_.erase(known);
}

void EndedJobs::on_document(std::string_view name, bool exists) {
  const auto schedule = schedule_of_document(name);
  if (!schedule) return;
  const auto known = schedules_.find(*schedule);
  if (known != schedules_.end() && known->second.exists == exists) return;
  change_schedule(*schedule, [&](Schedule& its) { its.exists = exists; });
}

std::optional<EndedJobs::Entry> EndedJobs::fair_excess(std::size_t count,
                                                       std::size_t weight) const {
  for (const Pool* pool : {&unscheduled_, &older_runs_}) {
    if (pool->jobs.size() > count || pool->shares.amount() > weight)
      return pool->shares.victim().second;
  }
  return std::nullopt;
}

std::optional<EndedJobs::Entry> EndedJobs::excess(std::size_t limit) const {
  if (unscheduled_.jobs.size() > limit) return unscheduled_.jobs.begin()->second;
  if (older_runs_.jobs.size() > limit) return older_runs_.jobs.begin()->second;
  return std::nullopt;
}

std::optional<EndedJobs::Entry> EndedJobs::excess_of_all(std::size_t limit) const {
  if (all_.size() > limit) return all_.begin()->first;
  return std::nullopt;
}

std::vector<JobId> EndedJobs::ended_before(std::uint64_t position) const {
  std::vector<JobId> jobs;
  for (const Pool* pool : {&unscheduled_, &older_runs_}) {
    for (auto at = pool->jobs.begin(); at != pool->jobs.end() && at->first < position; ++at)
      jobs.push_back(at->second.second);
  }
  return jobs;
}

}  // namespace cluster
