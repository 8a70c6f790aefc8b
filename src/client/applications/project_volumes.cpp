// Finds out which volumes the project of an application has, also while agents are away.
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <set>
#include <utility>

#include "client/applications/application_run.hpp"
#include "client/lookups/missing_feature.hpp"

namespace cluster::calls {
namespace {

// After a failover or a restart, agents are disconnected for a moment.
constexpr Duration agent_return_wait = std::chrono::seconds(5);
constexpr Duration agent_return_interval = std::chrono::milliseconds(200);

bool may_return_soon(const Client& client, const std::vector<SkippedAgent>& silent) {
  const auto agents = client.agent_api().list().get();
  return agents && std::ranges::any_of(*agents, [&](const AgentInfo& one) {
           return one.state == AgentPresence::registered &&
                  std::ranges::count(silent, one.id.value(), &SkippedAgent::agent) > 0;
         });
}

Result<VolumeList> list_project_volumes(ApplicationRun& run) {
  const Time deadline = run.call.host().now() + agent_return_wait;
  for (;;) {
    auto list = run.client.volume_api().list().get();
    if (!list || list->skipped.empty() || run.call.host().now() >= deadline ||
        !may_return_soon(run.client, list->skipped))
      return list;
    if (auto waited = run.steps.wait({}, {.interval = agent_return_interval}); !waited)
      return waited.error();
  }
}

// The masters record no shared volume after its job has ended, but they remember the tasks.
Result<bool> has_had_volumes(ApplicationRun& run, const VolumeList& list,
                             const std::string& agent) {
  if (std::ranges::count(list.volumes, agent, &VolumeInfo::agent) > 0) return true;
  const auto tasks = run.client.task_api().list({.allow_missing = true}).get();
  if (!tasks) return tasks.error();
  std::set<std::string> jobs;
  for (const TaskInfo& task : *tasks) {
    if (task.agent != agent || task.job.empty() || !jobs.insert(task.job).second) continue;
    const auto spec = run.client.job_api().spec(task.job).get();
    if (!spec && spec.error().code != Errc::not_found) return spec.error();
    if (!spec) continue;
    for (const StageSpec& stage : spec->stages) {
      if (std::ranges::count(stage.settings.volumes, VolumeKind::persistent, &VolumeMount::kind) >
          0)
        return true;
    }
  }
  return false;
}

}  // namespace

Result<const VolumeList*> project_volumes(ApplicationRun& run) {
  if (!run.volumes) {
    auto list = list_project_volumes(run);
    const bool is_lasting = list || list.error().code == Errc::permission ||
                            is_feature_missing(list.error()) ||
                            (run.options.force && !is_failover(list.error()));
    if (!is_lasting) return list.error();
    run.volumes = std::move(list);
  }
  const Result<VolumeList>& list = *run.volumes;
  return list ? &*list : static_cast<const VolumeList*>(nullptr);
}

Result<void> check_volumes_known(ApplicationRun& run, const std::string& missing) {
  const auto list = project_volumes(run);
  if (!list) return list.error();
  if (*list == nullptr || run.options.force) return {};
  for (const SkippedAgent& agent : (*list)->skipped) {
    const auto is_involved = has_had_volumes(run, **list, agent.agent);
    if (!is_involved) return is_involved.error();
    if (!*is_involved) continue;
    return Error{
        Errc::conflict,
        fmt::format("agent {} does not respond, and may have earlier data for the volume {}; "
                    "start it, give it up with `cluster agents gone {}`, or deploy with --force "
                    "to go on without that data",
                    agent.hostname, missing, agent.agent)};
  }
  return {};
}

}  // namespace cluster::calls
