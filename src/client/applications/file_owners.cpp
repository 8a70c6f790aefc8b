// A rootless agent maps one user of each container to its own user, so that user decides whom a
// container sees as the owner of a file (ADR 0048). These steps keep the choice stable, and report
// services that cannot agree on it.
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "api/wire/monitor_messages.hpp"
#include "base/task/shared_files.hpp"
#include "client/applications/application_run.hpp"
#include "client/teams/mounts/local_agents.hpp"

namespace cluster::calls {
namespace {

std::string noted_file_owner(const ApplicationRun& run, const JobSpec& job) {
  const auto note = run.notes.find(file_owner_note_prefix + job.name);
  return note == run.notes.end() ? "" : note->second;
}

bool was_job_deployed(const ApplicationRun& run, const JobSpec& job) {
  return run.notes.contains(std::string(job_note_prefix) + job.name) ||
         !noted_file_owner(run, job).empty();
}

const TaskSettings& tasks_of_job(const JobSpec& job) { return job.stages.front().settings; }

std::string named_file_owner(const JobSpec& job) { return tasks_of_job(job).file_owner; }

void set_file_owner(JobSpec& job, const std::string& owner) {
  job.stages.front().settings.file_owner = owner;
}

template <class Predicate>
bool have_common_mount(const JobSpec& one, const JobSpec& other, Predicate is_common) {
  const auto& mounts = tasks_of_job(one).volumes;
  return std::ranges::find_first_of(mounts, tasks_of_job(other).volumes, is_common) != mounts.end();
}

bool both_write_files(const VolumeMount& one, const VolumeMount& other) {
  return !one.read_only && !other.read_only && mounts_share_files(one, other);
}

// An owner that has come from a service's `user` does not displace another such owner.
bool stays_file_owner(const ApplicationSpec& spec, const std::string& deployed,
                      const std::string& wanted) {
  const auto is_user = [&](const std::string& user) {
    return !account_besides_root(user).empty() &&
           std::ranges::any_of(
               spec.jobs, [&](const auto& job) { return tasks_of_job(job.spec).user == user; });
  };
  return wanted.empty() || (is_user(deployed) && is_user(wanted));
}

bool is_own_rootless_cluster(const ApplicationRun& run) {
  const auto agents = find_local_agents(run.call);
  return agents && agents->is_own_rootless;
}

// Returns an empty text for root, and if the agent cannot tell.
std::string starting_user(const Call& call, const LocalAgents& agents, const TaskSettings& tasks) {
  if (!tasks.user.empty()) return account_besides_root(tasks.user);
  const wire::ResolveImage request{.image = tasks.image, .names_user = true};
  const auto user = call.ask_agent<wire::ImageDigest>(agents.example, request).get();
  return user ? account_besides_root(user->digest) : "";
}

}  // namespace

Result<void> keep_file_owners(ApplicationRun& run) {
  std::vector<JobSpec*> kept;
  std::vector<JobSpec*> added;
  for (ApplicationJob& job : run.spec.jobs) {
    const TaskSettings& tasks = tasks_of_job(job.spec);
    if (!tasks.own_system_files || tasks.volumes.empty()) continue;
    if (!was_job_deployed(run, job.spec)) added.push_back(&job.spec);
    const std::string deployed = noted_file_owner(run, job.spec);
    if (deployed.empty() || !stays_file_owner(run.spec, deployed, named_file_owner(job.spec)))
      continue;
    set_file_owner(job.spec, deployed);
    kept.push_back(&job.spec);
  }
  for (std::size_t next = 0; next < kept.size();) {
    const JobSpec& sharer = *kept[next++];
    const std::string owner = named_file_owner(sharer);
    for (JobSpec* job : std::exchange(added, {})) {
      const bool follows = have_common_mount(*job, sharer, mounts_share_files) &&
                           stays_file_owner(run.spec, owner, named_file_owner(*job));
      if (follows) set_file_owner(*job, owner);
      (follows ? kept : added).push_back(job);
    }
  }
  return {};
}

Result<void> note_file_owners(ApplicationRun& run) {
  std::map<std::string, std::string> notes;
  for (const ApplicationJob& job : run.spec.jobs) {
    const std::string owner = named_file_owner(job.spec);
    if (owner.empty()) continue;
    notes[file_owner_note_prefix + job.spec.name] = owner;
    const std::string before = account_besides_root(noted_file_owner(run, job.spec));
    if (before == account_besides_root(owner) || owner == tasks_of_job(job.spec).user ||
        !was_job_deployed(run, job.spec) || !is_own_rootless_cluster(run))
      continue;
    run.warn(
        job.spec.name,
        fmt::format(
            "your account now stands for user {}, who may thus own the mounted files of user {}",
            owner, before.empty() ? "root" : before));
  }
  return run.set_notes(std::move(notes));
}

Result<void> warn_of_differing_owners(ApplicationRun& run) {
  std::vector<std::pair<const JobSpec*, const JobSpec*>> sharers;
  for (const ApplicationJob& one : run.spec.jobs) {
    if (!tasks_of_job(one.spec).own_system_files) continue;
    for (const ApplicationJob& other : run.spec.jobs) {
      if (&one != &other && have_common_mount(one.spec, other.spec, both_write_files))
        sharers.emplace_back(&one.spec, &other.spec);
    }
  }
  if (sharers.empty()) return {};
  const auto agents = find_local_agents(run.call);
  if (!agents || !agents->is_own_rootless) return {};
  std::map<std::pair<std::string, std::string>, std::string> users;
  const auto user_of = [&](const JobSpec& job) {
    const TaskSettings& tasks = tasks_of_job(job);
    const auto [known, is_new] = users.try_emplace(std::pair(tasks.image, tasks.user));
    if (is_new) known->second = starting_user(run.call, *agents, tasks);
    return known->second;
  };
  const JobSpec* warned = nullptr;
  for (const auto& [one, other] : sharers) {
    const std::string user = user_of(*one);
    const std::string owner = account_besides_root(named_file_owner(*other));
    if (one == warned || user.empty() || user == owner || user == user_of(*other)) continue;
    warned = one;
    run.warn(one->name,
             fmt::format("runs as user {}, so without root it may see other owners of shared files "
                         "than {} does; set `user` to the same number in all services that share "
                         "them and do not start as root",
                         user, other->name));
  }
  return {};
}

}  // namespace cluster::calls
