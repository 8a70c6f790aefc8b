#include "master/planner/stage_check.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

#include "master/jobs/bookings/bookings.hpp"
#include "master/machine_maintenance.hpp"
#include "master/shared_problems.hpp"
#include "master/state/team_importance.hpp"

namespace cluster::planner {
namespace {

void add_if_compatible(Resources& sum, const Resources& more) {
  if (sum.compatible(more)) sum += more;
}

}  // namespace

StageCheck::StageCheck(const ClusterView& state, const master::LiveView& live, const JobRecord& job,
                       std::size_t stage, MayName may_name)
    : state_(state),
      live_(live),
      job_(job),
      stage_(stage),
      may_name_(std::move(may_name)),
      ledger_(jobs::ledger_of_bookings(state)) {
  if (live.held) ledger_.add(*live.held);
  jobs::PlacementRules rules(job.spec, stage);
  for (const auto& [id, other] : state.jobs) {
    if (!is_terminal(other.state)) rules.add_from(other.spec);
  }
  for (const auto& [id, other] : state.jobs) {
    if (!is_terminal(other.state) && rules.counts(other.spec)) jobs_.push_back(&other);
  }
  for (const auto& [id, agent] : state.agents) free_[id].unreserved = agent.total;
  for (const auto& [id, load] : live.utilization) {
    const Resources& more =
        is_best_effort(job.spec.stages[stage]) ? load.report->idle : load.reclaimed;
    add_if_compatible(free_[id].unreserved, more);
  }
  count_tasks();
}

// Subtracts what tasks hold, and counts those that the rules compare, in one pass.
void StageCheck::count_tasks() {
  std::map<JobId, const JobRecord*> jobs;
  for (const JobRecord* job : jobs_) jobs[job->spec.id] = job;
  std::unordered_map<JobId, const JobSpec*> specs;
  for (const auto& [id, job] : state_.jobs) specs[id] = &job.spec;
  std::map<std::tuple<const JobRecord*, std::size_t, AgentId>, std::int32_t> running;
  std::map<AgentId, std::vector<Reservation>> taken;
  std::map<std::string, bool> reached;
  const auto reaches = [&](const std::string& role) {
    const auto [known, is_new] = reached.try_emplace(role);
    if (is_new) known->second = registry::importance_reaches(state_, role_of(stage()), role);
    return known->second;
  };
  const auto hold = [&](const AgentId& agent, const Resources& resources) {
    const auto free = free_.find(agent);
    if (free != free_.end() && free->second.unreserved.compatible(resources))
      free->second.unreserved -= resources;
  };
  for (const auto& [key, task] : state_.tasks) {
    if (is_terminal(task.status.state)) continue;
    hold(task.agent, task.resources);
    for (const Reservation& one : task.details->reserved) taken[task.agent].push_back(one);
    if (!task.job) continue;
    if (const auto spec = specs.find(task.job->job);
        spec != specs.end() && task.job->job != job_.spec.id) {
      const TaskClass its = importance_of_running(*spec->second, task.job->stage).task_class;
      if (its == TaskClass::best_effort ||
          (its == TaskClass::batch && reaches(role_of(spec->second->stages[task.job->stage]))))
        add_if_compatible(preemptible_[task.agent][its], usable_after(stage(), task));
    }
    const auto job = jobs.find(task.job->job);
    if (job != jobs.end()) ++running[{job->second, task.job->stage, task.agent}];
  }
  for (const auto& [key, task] : live_.tasks) {
    if (!task.committed) hold(task.agent, task.resources);
  }
  std::map<AgentId, const AgentRecord*> agents;
  for (const auto& [id, agent] : state_.agents) {
    agents[id] = &agent;
    if (!agent.reservations.empty())
      free_[id] = free_for_jobs(agent, agent.total - free_[id].unreserved, taken[id]);
  }
  for (const auto& [where, tasks] : running) {
    const auto& [job, stage, agent] = where;
    if (const auto found = agents.find(agent); found != agents.end()) {
      running_.push_back({job, stage, found->second, tasks});
    }
  }
}

Resources StageCheck::room_with_class(const AgentId& agent, TaskClass other) const {
  Resources room = free_on(agent);
  if (const auto held = preemptible_.find(agent); held != preemptible_.end()) {
    for (const auto& [its, resources] : held->second) {
      if (its < other) add_if_compatible(room, resources);
    }
  }
  const auto load = live_.utilization.find(agent);
  if (load == live_.utilization.end()) return room;
  if (other == TaskClass::best_effort) add_if_compatible(room, load->second.report->idle);
  return room.compatible(load->second.reclaimed) ? room - load->second.reclaimed : room;
}

jobs::Executors StageCheck::executors() const {
  const std::string& name = stage().settings.executor;
  if (name.empty()) return std::nullopt;
  std::map<AgentId, TaskId> executors;
  for (const Running& one : running_) {
    const bool is_executor = one.job == &job_ && job_.spec.stages[one.stage].name == name;
    if (is_executor) executors.emplace(one.agent->id, TaskId(name));
  }
  return executors;
}

// Returns why the leader offers nothing of a registered agent; see `jobs::Candidate`.
std::optional<std::string> StageCheck::problem_of(const AgentId& agent) const {
  if (!std::ranges::binary_search(live_.agents, agent)) return "";
  const auto problems = live_.problems.find(agent);
  if (problems == live_.problems.end()) return std::nullopt;
  for (const wire::AgentProblem& problem : problems->second) {
    if (problem.blocks_launches)
      return state_.grants.size() == 0 ? problem.message : master::shared_message(problem);
  }
  return std::nullopt;
}

std::vector<Finding> StageCheck::examine(const Assumption& assumed) {
  const JobSpec& spec = assumed.job != nullptr ? *assumed.job : job_.spec;
  jobs::StageAgents agents(spec, stage_, executors());
  std::optional<JobRecord> assumed_record;  // A smaller task may have to yield where this does not.
  if (assumed.job != nullptr && ledger_.holds_agents()) assumed_record.emplace(job_).spec = spec;
  agents.filters().respect(ledger_, assumed_record ? *assumed_record : job_, live_.at);
  for (const auto& [id, other] : state_.jobs) {
    if (!is_terminal(other.state)) agents.rules().add_from(other.spec);
  }
  std::map<AgentId, jobs::AgentRoom> rooms;
  std::optional<AgentRecord> changed;  // The record of the agent that is assumed.
  std::vector<Finding> findings;
  const auto add = [&](const AgentRecord& agent, const AgentRecord& shown, bool is_assumed) {
    jobs::AgentRoom& room = rooms[agent.id];
    AgentResources free = agent.id == shown.id ? free_.at(agent.id) : free_for_jobs(agent);
    room.free = std::move(free.unreserved);
    room.reserved = std::move(free.reserved);
    const auto features = live_.features.find(shown.id);
    const auto problem = is_assumed ? std::nullopt : problem_of(shown.id);
    jobs::Verdict verdict =
        agents.add(agent, features == live_.features.end() ? nullptr : &features->second.get(),
                   &room, problem ? &*problem : nullptr);
    Finding finding{.agent = &shown, .obstacle = verdict.obstacle, .why = std::move(verdict.why)};
    finding.is_down =
        jobs::of_standing.contains(finding.obstacle) && master::is_machine_down(state_, agent);
    if (finding.is_down) finding.why = master::machine_down_text(agent.id);
    findings.push_back(std::move(finding));
  };
  for (const auto& [id, agent] : state_.agents) {
    if (id != assumed.repaired) {
      add(agent, agent, false);
      continue;
    }
    changed = agent;
    changed->service = AgentRecord::Service::active;
    add(*changed, agent, true);
  }
  for (const auto& [id, agent] : state_.agents) {
    if (id != assumed.added_like) continue;
    changed = agent;
    changed->state = AgentRecord::State::registered;
    changed->service = AgentRecord::Service::active;
    changed->id = AgentId("~new");  // Comes after all other ids.
    changed->hostname = "~new";
    add(*changed, agent, true);
  }
  for (const Running& one : running_) {
    const JobSpec& of = one.job == &job_ ? spec : one.job->spec;
    agents.add_tasks(*one.agent, of, one.stage, one.tasks);
  }
  for (Finding& finding : findings) {
    if (finding.obstacle != Obstacle::none) continue;
    const bool is_new = &finding == &findings.back() && assumed.added_like;
    const AgentRecord& agent =
        is_new || finding.agent->id == assumed.repaired ? *changed : *finding.agent;
    std::size_t rule = 0;
    finding.obstacle = agents.obstacle_of(agent.id, &rule);
    if (finding.obstacle != Obstacle::rule) continue;
    finding.why = agents.rules().why(agents.rules().class_of(agent), rule, may_name_);
    finding.rule = agents.rules().own_index(rule);
  }
  return findings;
}

bool StageCheck::would_run(const Assumption& assumed) {
  return std::ranges::any_of(
      examine(assumed), [](const Finding& finding) { return finding.obstacle == Obstacle::none; });
}

}  // namespace cluster::planner
