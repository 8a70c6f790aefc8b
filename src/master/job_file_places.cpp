#include "master/job_file_places.hpp"

#include <algorithm>
#include <map>
#include <string>

#include "api/model/evacuation.hpp"
#include "api/model/job_file_move.hpp"
#include "cluster/text.hpp"
#include "master/state/access_objects.hpp"
#include "master/state/file_holders.hpp"

namespace cluster::master {
namespace {

struct HeldJobFiles {
  std::vector<const JobRecord*> jobs;
  bool has_outputs = false;
  bool has_logs = false;
  AgentId absent{};  // Some of the files have moved to this agent, which is not connected.

  HeldJobFiles& add(const JobRecord& job) {
    if (jobs.empty() || jobs.back() != &job) jobs.push_back(&job);
    return *this;
  }

  std::string text(const registry::CallerRights& rights) const {
    constexpr std::size_t named_max = 3;
    std::string all = has_outputs ? "the outputs" : "the failure logs";
    all += has_outputs && has_logs ? " and failure logs of " : " of ";
    std::size_t named = 0;
    for (const JobRecord* job : jobs) {
      if (named == named_max || !rights.allows(Right::view, registry::object_of(job->spec)))
        continue;
      all += named++ == 0 ? "job " : ", ";
      all += job->spec.id.value();
    }
    if (named == 0) return all + count_of(jobs.size(), "job");
    return named == jobs.size() ? all
                                : all + " and " + std::to_string(jobs.size() - named) + " more";
  }
};

// Adds the earlier copies on leaving agents, where no connected agent would keep another one.
void add_last_copies(const JobRecord& job, const LiveView& live, const std::set<AgentId>& leaving,
                     std::map<AgentId, HeldJobFiles>& held) {
  const auto add = [&](const auto& files, bool HeldJobFiles::*kind) {
    const auto keeps_them = [&](const AgentId& id) {
      return std::ranges::binary_search(live.agents, id) &&
             (id == files.agent || !leaving.contains(id));
    };
    for (const AgentId& id : files.earlier) {
      if (!leaving.contains(id) || usable_holder(files, keeps_them)) continue;
      held[id].add(job).*kind = true;
      held[id].absent = files.agent;
    }
  };
  for (const FailedAttempt& failure : job.failures) add(failure, &HeldJobFiles::has_logs);
  for (const JobTasks& tasks : job.tasks) {
    tasks.for_each_run([&](std::size_t, std::size_t, const JobTask& task) {
      add(*task.output, &HeldJobFiles::has_outputs);
    });
  }
}

}  // namespace

bool may_move_job_files(const LiveView& live, const AgentId& agent) {
  if (!std::ranges::binary_search(live.agents, agent)) return true;
  const auto known = live.features.find(agent);
  return known != live.features.end() && unmet_need({feature_job_files}, *known->second).empty();
}

std::vector<wire::JobFileHolder> job_file_holders(const ClusterView& view, const LiveView& live,
                                                  const std::set<AgentId>& leaving,
                                                  const registry::CallerRights& rights) {
  std::map<AgentId, HeldJobFiles> held;
  for (const auto& [id, job] : view.jobs) {
    for (const AgentId& agent : registry::holders_of_outputs(job))
      held[agent].add(job).has_outputs = true;
    for (const FailedAttempt& failure : job.failures) held[failure.agent].add(job).has_logs = true;
    if (!leaving.empty()) add_last_copies(job, live, leaving, held);
  }
  std::set<AgentId> places;
  for (const auto& [id, agent] : view.agents) {
    if (registry::takes_job_files(agent) && !leaving.contains(id) && may_move_job_files(live, id))
      places.insert(id);
  }
  std::vector<wire::JobFileHolder> rows;
  for (const auto& [id, files] : held) {
    const AgentRecord* agent = view.agents.get(id);
    if (!registry::may_hold_files(agent)) continue;
    const bool may_leave =
        agent->service >= AgentRecord::Service::draining || registry::is_pool_agent(*agent);
    if (leaving.empty() ? !may_leave : !leaving.contains(id)) continue;
    rows.push_back({.agent = id.value(), .files = files.text(rights)});
    wire::JobFileHolder& row = rows.back();
    if (agent->state == AgentRecord::State::unreachable) {
      row.problem = "the agent is unreachable";
    } else if (files.absent) {
      row.is_awaited =
          !is_evacuated(*agent) || agent->labels.at(evacuation_label) != evacuated_by_force;
      row.problem = "they were copied to agent " + files.absent.value() +
                    ", which is not connected; start it, or declare it gone";
    } else if (!may_move_job_files(live, id)) {
      row.problem = "the agent is too old, or has a launcher of its own";
    } else if (places.size() == places.count(id)) {
      row.problem = "no other agent can take them";
      // An ordinary drain expects the machine to return.
      row.is_awaited =
          is_evacuated(*agent) && agent->labels.at(evacuation_label) != evacuated_by_force;
    } else {
      row.is_awaited = true;
      row.problem = documents::job_file_moves.find(view, id.value()).or_empty().problem;
      // The text may name the files of any team.
      if (!row.problem.empty() && !rights.allows(Right::view, {}))
        row.problem = "the latest copy has failed";
    }
  }
  return rows;
}

}  // namespace cluster::master
