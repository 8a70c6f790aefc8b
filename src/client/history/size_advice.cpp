#include "client/history/size_advice.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <map>

#include "api/wire/task_messages.hpp"
#include "client/history/usage_history.hpp"
#include "client/jobs/job_finder.hpp"
#include "cluster/text.hpp"

namespace cluster::calls {
namespace {

constexpr double advice_headroom = 1.5;
constexpr double nearly_all = 0.9;
constexpr Duration busy_observed_min = std::chrono::minutes(10);  // A busy start is normal.
constexpr Duration idle_observed_min = std::chrono::hours(24);    // Load follows the time of day.
constexpr double saved_mebibytes_min = 128;
constexpr double saved_cpus_min = 0.5;

double advised_memory(double mebibytes) {
  return std::max(1.0, std::ceil(mebibytes * advice_headroom / 32)) * 32;
}
double advised_cpus(double cpus) {
  return std::max(1.0, std::ceil(cpus * advice_headroom * 10)) / 10;
}
double peak_mebibytes(const UsagePoint& point) {
  return static_cast<double>(point.task_memory_peak_bytes) / (1 << 20);
}

Finding size_finding(const ServiceSize& size, const std::string& what, const char* key,
                     double value) {
  return {.severity = FindingSeverity::advice,
          .what = fmt::format("Service {}: {}.", size.service, what),
          .todo = {fmt::format("Look at `cluster usage {} --since 7d`.", size.service),
                   fmt::format("Consider `{} = {}` in its job file.", key, value)}};
}

// Only the present version counts, because an earlier one may have had other limits.
void advise_growth(const ServiceSize& size, std::vector<Finding>& findings) {
  const double memory = std::max(size.reserved.mem().to_double(), size.mem_max);
  const double cpus = size.reserved.cpus().to_double();
  double peak = 0, busiest = 0;
  for (const wire::UsageHistoryRow& row : size.usage) {
    if (row.job != size.job) continue;
    peak = std::max(peak, peak_mebibytes(row.point));
    if (row.observed >= busy_observed_min)
      busiest = std::max(busiest, row.point.cpus / std::max(row.point.tasks, 1.0));
  }
  if (memory > 0 && peak >= nearly_all * memory) {
    findings.push_back(
        size_finding(size,
                     fmt::format("an instance of {} has used {:.0f} of its {} MiB of memory",
                                 size.job, peak, memory),
                     size.mem_max > 0 ? "mem_max" : "mem", advised_memory(peak)));
    if (!size.mem_burst)
      findings.back().todo.back() +=
          " Give it at least that, because its limit hides the real need.";
  }
  if (cpus > 0 && busiest >= nearly_all * cpus) {
    findings.push_back(
        size_finding(size,
                     fmt::format("an instance of {} uses {:.2f} of its {} CPUs on average",
                                 size.job, busiest, cpus),
                     "cpus", advised_cpus(busiest)));
  }
}

void advise_reduction(const ServiceSize& size, std::vector<Finding>& findings) {
  const double memory = size.reserved.mem().to_double();
  const double cpus = size.reserved.cpus().to_double();
  double memory_peak = 0, cpus_peak = 0;
  std::map<std::string, Duration> versions;
  for (const wire::UsageHistoryRow& row : size.usage) {
    memory_peak = std::max(memory_peak, peak_mebibytes(row.point));
    cpus_peak = std::max(cpus_peak, row.point.task_cpus_peak);
    versions[row.job] = std::max(versions[row.job], row.observed);
  }
  Duration observed{};
  for (const auto& [job, time] : versions) observed += time;
  // Tasks of a launcher of the host program are not measured.
  if (!size.is_complete || observed < idle_observed_min || memory_peak == 0) return;
  const std::string lead = "in " + age_text(observed) + ", no instance has used more than";
  if (const double less = advised_memory(memory_peak);
      less <= std::min(memory / 2, memory - saved_mebibytes_min)) {
    findings.push_back(size_finding(
        size, fmt::format("{} {} of its {} MiB of memory", lead, std::ceil(memory_peak), memory),
        "mem", less));
  }
  if (const double less = advised_cpus(cpus_peak);
      less <= std::min(cpus / 2, cpus - saved_cpus_min)) {
    findings.push_back(size_finding(
        size, fmt::format("{} {:.2f} of its {} CPUs", lead, cpus_peak, cpus), "cpus", less));
  }
}

std::map<std::string, ServiceSize> sizes_of_services(const Call& call,
                                                     const wire::FoundJobs& jobs) {
  std::map<std::string, ServiceSize> sizes;
  std::map<std::string, std::uint32_t> latest;
  for (const JobRecord& job : jobs.jobs) {
    const JobSpec& spec = job.spec;
    if (spec.service.empty() || spec.stages.empty() || job.state != JobState::active) continue;
    if (!call.shows(spec.service) || spec.version < latest[spec.service]) continue;
    latest[spec.service] = spec.version;
    const StageSpec& stage = spec.stages.front();
    sizes[spec.service] = {.service = spec.service,
                           .job = spec.id.value(),
                           .reserved = stage.resources,
                           .mem_max = stage.settings.mem_max,
                           .mem_burst = stage.settings.mem_burst};
  }
  return sizes;
}

}  // namespace

std::vector<Finding> size_advice(const ServiceSize& size) {
  std::vector<Finding> findings;
  advise_growth(size, findings);
  advise_reduction(size, findings);
  return findings;
}

Op<std::vector<Finding>> advise_sizes(Call call) {
  std::vector<Finding> findings;
  const auto jobs = co_await open_jobs(call);
  if (!jobs) co_return jobs.error();
  auto sizes = sizes_of_services(call, *jobs);
  if (sizes.empty()) co_return findings;
  const auto agents = co_await call.ask<wire::AgentRows>(wire::GetAgents());
  if (!agents) co_return agents.error();
  const wire::GetUsageHistory week{.until = call.host().wall_now()};
  const auto poll = co_await poll_usage_history(call, *agents, week);
  if (!poll) co_return poll.error();
  for (const AgentPoll::Entry& entry : poll->entries) {
    for (const wire::UsageHistoryRow& row : entry.response.get<wire::UsageHistoryRows>().rows) {
      const auto size = sizes.find(row.job.substr(0, row.job.rfind('.')));
      if (size != sizes.end()) size->second.usage.push_back(row);
    }
  }
  for (auto& [name, size] : sizes) {
    size.is_complete = poll->skipped.empty();
    for (Finding& finding : size_advice(size)) findings.push_back(std::move(finding));
  }
  co_return findings;
}

}  // namespace cluster::calls
