// Compares what the jobs of an application need with what the agents have.
#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include "api/model/group_size.hpp"
#include "api/model/project_scope.hpp"
#include "api/rules/placement_rules.hpp"
#include "api/rules/stage_needs.hpp"
#include "api/wire/resource_messages.hpp"
#include "base/task/task_needs.hpp"
#include "client/applications/application_run.hpp"
#include "client/lookups/missing_feature.hpp"
#include "client/steps/problems.hpp"
#include "client/teams/mounts/local_agents.hpp"

namespace cluster::calls {
namespace {

// Says why the agent could not run the stage even if it were idle; empty if it could.
std::string lasting_obstacle(const JobSpec& job, std::size_t number, const wire::AgentRow& agent) {
  const StageSpec& stage = job.stages[number];
  // The features of an absent agent may be unknown.
  if (agent.connected) {
    std::string why = unmet_need(jobs::needs_of_stage(job, number), agent.features);
    if (!why.empty()) return why;
  }
  const Resources& total = agent.record.total;
  const auto lack_of = [&](const Resources& need, const char* who) -> std::string {
    // An agent's revocable resources change with its load.
    if (is_revocable(need) || total.contains(need)) return {};
    return fmt::format("{} {}, and it has {}", who, need.to_string(), total.to_string());
  };
  if (std::string why = lack_of(stage.resources, "a task needs"); !why.empty()) return why;
  const auto group = Resources::parse(stage.settings.colocate_resources);
  return group ? lack_of(*group, "the jobs that must share an agent need") : "";
}

// Rules that select no agent are no error, because labels change and suspended jobs have such
// rules.
std::string why_no_agent_suits(const JobSpec& job, std::size_t stage,
                               const std::vector<wire::AgentRow>& agents) {
  std::string example;
  if (job.stages[stage].instances == 0) return {};
  for (const wire::AgentRow& agent : agents) {
    if (!jobs::PlacementRules::why_never(job, stage, agent.record).empty()) continue;
    const std::string why = lasting_obstacle(job, stage, agent);
    if (why.empty()) return {};
    if (example.empty()) example = agent.record.hostname + ": " + why;
  }
  return example;
}

// Tasks start without these features, but do not work as their authors expect.
void warn_about_features(const ApplicationRun& run, const std::vector<wire::AgentRow>& agents) {
  const auto warn = [&](const char* need, const char* name, const char* effect) {
    for (const wire::AgentRow& agent : agents) {
      const auto feature = std::ranges::find(agent.features, name, &AgentFeature::name);
      if (feature == agent.features.end() || feature->missing.empty()) continue;
      if (!unmet_need({need}, agent.features).empty()) continue;  // It gets no such task.
      return run.report({.kind = ApplicationEventKind::warning,
                         .text = fmt::format("{} on agent {}: {}", effect, agent.record.hostname,
                                             feature->missing)});
    }
  };
  bool has_images = false;
  bool has_network = false;
  for (const ApplicationJob& job : run.spec.jobs) {
    for (const StageSpec& stage : job.spec.stages) {
      has_images |= job.build || !stage.settings.image.empty();
      has_network |= stage.settings.network.mode == NetworkMode::cluster;
    }
  }
  if (has_images) warn("image", "image.users", "images that switch users or change owners fail");
  if (!has_network) return;
  warn("network.cluster", "network.names", "service names and published ports do not work");
  warn("network.cluster", need_of_internal_network,
       "undeclared ports are closed and projects are not isolated");
}

// This is no error, because services may end and agents may join.
void warn_about_memory(const ApplicationRun& run, const std::vector<wire::AgentRow>& agents) {
  double needed = 0;
  double total = 0;
  for (const wire::AgentRow& agent : agents) total += agent.record.total.mem().to_double();
  for (const ApplicationJob& job : run.spec.jobs) {
    if (job.spec.kind != JobKind::service) continue;
    for (const StageSpec& stage : job.spec.stages)
      needed += stage.resources.mem().to_double() * stage.instances;
  }
  if (agents.empty() || needed <= total) return;
  run.report(
      {.kind = ApplicationEventKind::warning,
       .text = fmt::format("the services reserve {:.0f} MiB of memory, but the agents have {:.0f} "
                           "MiB, so some will wait; lower or remove their reservations",
                           needed, total)});
}

// Docker also discards these limits with a warning if it lacks their cgroup controllers.
void drop_unenforceable_limits(ApplicationRun& run, const std::vector<wire::AgentRow>& agents) {
  const auto drops = [&](const JobSpec& job, const char* limit) {
    std::string why;
    for (const wire::AgentRow& agent : agents) {
      const auto feature = std::ranges::find(agent.features, limit, &AgentFeature::name);
      if (feature == agent.features.end() || feature->missing.empty()) return false;
      why = feature->missing;
    }
    const auto local = find_local_agents(run.call);
    if (!local || !local->is_own_rootless) return false;
    run.warn(job.name, fmt::format("runs without its limit {}: {}", limit, why));
    return true;
  };
  for (ApplicationJob& job : run.spec.jobs) {
    for (StageSpec& stage : job.spec.stages) {
      TaskSettings& tasks = stage.settings;
      if (tasks.processes_max > 0 && drops(job.spec, "processes_max")) tasks.processes_max = 0;
      if (!tasks.cpuset.empty() && drops(job.spec, "cpuset")) tasks.cpuset.clear();
    }
  }
}

}  // namespace

// The first member of a co-location group chooses the agent before the masters know the others.
JobSpec with_group_sizes(const ApplicationSpec& application, JobSpec spec) {
  for (StageSpec& stage : spec.stages) {
    TaskSettings& settings = stage.settings;
    if (settings.colocate.empty() || !settings.colocate_resources.empty()) continue;
    GroupSize size;
    bool has_others = false;
    for (const ApplicationJob& other : application.jobs) {
      for (std::size_t i = 0; i < other.spec.stages.size(); ++i) {
        if (other.spec.stages[i].settings.colocate != settings.colocate) continue;
        size.add(other.spec, i, other.spec.stages[i].instances);
        has_others |= other.spec.name != spec.name;
      }
    }
    if (has_others) settings.colocate_resources = size.total().to_string();
  }
  return spec;
}

Result<void> check_agents_suit(ApplicationRun& run) {
  // A caller may deploy without being allowed to list agents or pools.
  auto agents = run.call.ask<wire::AgentRows>(wire::GetAgents()).get();
  if (!agents) return {};
  std::erase_if(agents->rows, [](const wire::AgentRow& one) {
    return one.record.state == AgentRecord::State::gone;
  });
  drop_unenforceable_limits(run, agents->rows);
  warn_about_features(run, agents->rows);
  warn_about_memory(run, agents->rows);
  if (run.options.force) return {};
  std::vector<Error> problems;
  for (const ApplicationJob& job : run.spec.jobs) {
    // A group of an earlier deployment may run on several agents.
    const bool is_known = run.notes.contains(std::string(job_note_prefix) + job.spec.name);
    auto spec =
        qualified(is_known ? job.spec : with_group_sizes(run.spec, job.spec), run.spec.project);
    if (!spec) return spec.error();
    for (std::size_t stage = 0; stage < spec->stages.size(); ++stage) {
      if (job.build) spec->stages[stage].settings.image = built_image_prefix;
      const std::string why = why_no_agent_suits(*spec, stage, agents->rows);
      if (why.empty()) continue;
      const auto pools = run.client.pool_api().list().get();
      if (pools ? !pools->empty() : !is_feature_missing(pools.error())) return {};
      problems.push_back(
          {Errc::failed,
           fmt::format("no agent can run {} ({}); with --force, the deployment waits for one",
                       job.spec.name, why)});
      break;
    }
  }
  return join_problems(problems);
}

}  // namespace cluster::calls
