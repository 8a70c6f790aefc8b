#include "job_finder.hpp"

#include <algorithm>

#include "text.hpp"
#include "wire/access_messages.hpp"
#include "wire/task_messages.hpp"

namespace cluster::app {

Result<std::vector<JobRecord>> find_jobs(CliClient& client, const std::string& wanted) {
  auto jobs = client.ask<wire::JobRows>(wire::GetJobs{});
  if (!jobs) return std::move(jobs).error();
  std::vector<JobRecord> found;
  std::vector<std::string> known;
  for (JobRecord& job : jobs->jobs) {
    if (job.spec.id.value() == wanted) return std::vector<JobRecord>{std::move(job)};
    known.push_back(job.spec.id.value());
    known.push_back(job.spec.name);
    if (job.spec.name == wanted) found.push_back(std::move(job));
  }
  std::ranges::stable_sort(found, {}, &JobRecord::submitted_at);
  if (!found.empty()) return found;
  const std::string meant = nearest(wanted, known);
  return Error{Errc::not_found, "no job has the id or the name '" + wanted + "'" +
                                    (meant.empty() ? "; `cluster jobs` lists them"
                                                   : "; did you mean '" + meant + "'?")};
}

Result<JobRecord> find_whole_job(CliClient& client, const std::string& wanted) {
  const auto jobs = find_jobs(client, wanted);
  if (!jobs) return jobs.error();
  auto answer = client.ask<wire::JobAnswer>(wire::GetJob{.job = jobs->back().spec.id});
  if (!answer) return std::move(answer).error();
  return std::move(answer->job);
}

Result<JobRecord> find_job_to_read(CliClient& client, const std::string& wanted) {
  auto job = find_whole_job(client, wanted);
  if (!job) return job;
  const auto access = client.ask<wire::AccessAnswer>(
      wire::CheckAccess{.right = Right::output, .object = {.job = job->spec.id.value()}});
  if (!access) return access.error();
  if (!access->refusal.empty()) return Error{Errc::permission, access->refusal};
  return job;
}

Result<std::size_t> find_stage(const JobSpec& job, const std::string& name) {
  std::vector<std::string> names;
  std::string all;
  for (const StageSpec& stage : job.stages) {
    if (stage.name == name) return names.size();
    names.push_back(stage.name);
    all += (all.empty() ? "" : ", ") + stage.name;
  }
  const std::string meant = nearest(name, names);
  return Error{Errc::not_found,
               job.id.value() + " has no stage '" + name + "'; " +
                   (meant.empty() ? "it has " + all : "did you mean '" + meant + "'?")};
}

Result<void> find_jobs_before(CliClient& client, JobSettings& settings) {
  for (std::string& entry : settings.after_jobs) {
    const std::size_t end = std::min(entry.find(':'), entry.size());
    const auto found = find_jobs(client, entry.substr(0, end));
    if (!found) return Error{found.error().code, "after_jobs: " + found.error().context};
    entry.replace(0, end, found->back().spec.id.value());
  }
  return {};
}

}  // namespace cluster::app
