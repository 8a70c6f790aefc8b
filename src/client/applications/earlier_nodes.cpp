// Lets an application be deployed while the cluster still has masters or agents of earlier
// releases.
#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "api/wire/resource_messages.hpp"
#include "api/wire/service_messages.hpp"
#include "base/task/task_needs.hpp"
#include "client/applications/application_run.hpp"

namespace cluster::calls {
namespace {

Result<bool> has_current_masters(const ApplicationRun& run) {
  wire::DeployRequest request;
  request.settings.deployment.accept_unhealthy = true;
  return masters_know(run.call, std::move(request)).get();
}

bool keeps_files_in_all_releases(const SpecChange& change) {
  return change.field.starts_with("deployment.") || change.field == "instances" ||
         change.field == "colocate_resources";
}

// See `container_of` in master/jobs/kept_files.cpp.
bool may_come_from_conversion(const SpecChange& change) {
  constexpr std::string_view prefixes[] = {
      "colocate",        "file_owner",    "identity",        "mem",
      "network.aliases", "network.links", "network.publish", "network.segments",
      "restart_",        "submitter",     "unreachable_max"};
  if (change.field.starts_with("volumes[")) return change.before.empty();
  return std::ranges::any_of(prefixes,
                             [&](std::string_view one) { return change.field.starts_with(one); });
}

}  // namespace

Result<std::string> agent_without_feature(const ApplicationRun& run, const std::string& feature) {
  const auto agents = run.call.ask<wire::AgentRows>(wire::GetAgents()).get();
  if (!agents && agents.error().code != Errc::permission) return agents.error();
  if (!agents) return std::string();
  for (const wire::AgentRow& agent : agents->rows) {
    if (agent.connected && unmet_need({"image"}, agent.features).empty() &&
        !unmet_need({feature}, agent.features).empty())
      return agent.record.hostname;
  }
  return std::string();
}

Result<void> withhold_file_owners(ApplicationRun& run) {
  for (ApplicationJob& job : run.spec.jobs) {
    TaskSettings& tasks = job.spec.stages.front().settings;
    if (tasks.file_owner.empty() || run.notes.contains(file_owner_note_prefix + job.spec.name))
      continue;
    const auto earlier = agent_without_feature(run, "file_owner");
    if (!earlier) return earlier.error();
    if (earlier->empty()) break;
    tasks.file_owner.clear();
    run.warn(job.spec.name, fmt::format("gets no file_owner, which agent {} does not support; "
                                        "without root, the owners of shared files may differ",
                                        *earlier));
  }
  return {};
}

Result<void> adapt_to_earlier_masters(ApplicationRun& run) {
  for (ApplicationJob& job : run.spec.jobs) {
    bool& in_place = job.spec.service_settings.deployment.in_place;
    if (!in_place) continue;
    wire::DeployRequest request;
    request.settings.deployment.in_place = true;
    const auto is_known = masters_know(run.call, std::move(request)).get();
    if (!is_known) return is_known.error();
    if (*is_known) break;
    in_place = false;
  }
  return {};
}

Result<void> check_masters_keep_files(ApplicationRun& run) {
  for (const ApplicationJob& job : run.spec.jobs) {
    if (run.options.force || !job.spec.stages.front().settings.keep_files) continue;
    const auto is_current = has_current_masters(run);
    if (!is_current) return is_current.error();
    if (*is_current) break;
    const auto service = run.deployed_spec(job.spec.name);
    if (!service && service.error().code != Errc::not_found) return service.error();
    if (!service || !service->stages.front().settings.keep_files) continue;
    auto plan = run.client.plan(job.spec).get();
    if (!plan) return plan.error();
    std::erase_if(plan->changes, keeps_files_in_all_releases);
    if (plan->changes.empty() || !std::ranges::all_of(plan->changes, may_come_from_conversion))
      continue;
    return Error{
        Errc::conflict,
        fmt::format("{} would lose its files outside volumes, because its {} changes under "
                    "masters of an earlier release; upgrade them first, or deploy with --force",
                    job.spec.name, plan->changes.front().field)};
  }
  return {};
}

}  // namespace cluster::calls
