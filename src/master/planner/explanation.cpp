#include "master/planner/explanation.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <tuple>
#include <utility>

#include "api/model/importance.hpp"
#include "api/model/project_scope.hpp"
#include "api/model/restart_policy.hpp"
#include "api/model/schedule.hpp"
#include "api/model/task_ends.hpp"
#include "base/reasons/sentences.hpp"
#include "base/task/framework_names.hpp"
#include "cluster/text.hpp"
#include "master/jobs/homes.hpp"
#include "master/machine_maintenance.hpp"
#include "master/planner/network_reasons.hpp"
#include "master/planner/quota_notes.hpp"
#include "master/planner/remedies.hpp"
#include "master/planner/restore_reasons.hpp"
#include "master/planner/trouble_reasons.hpp"
#include "master/service_rules/instances.hpp"
#include "master/state/access_objects.hpp"
#include "master/state/job_lookup.hpp"
#include "master/state/project_gate.hpp"
#include "master/state/volume_sets.hpp"

namespace cluster::planner {
namespace {

using wire::Explanation;

constexpr std::size_t stages_explained_max = 3;
constexpr std::size_t tasks_named_max = 5;

std::string count_text(std::size_t n, const std::string& noun) {
  return std::to_string(n) + " " + noun + (n == 1 ? "" : "s");
}

std::string end_text(const TaskStatus& status) {
  std::string text(to_string(status.state));
  if (status.exit) {
    text = status.exit->signal != 0 ? "signal " + std::to_string(status.exit->signal)
                                    : "exit code " + std::to_string(status.exit->code);
  }
  if (!status.reason.empty()) text += " (" + status.reason + ")";
  const std::string detail = detail_of(status);
  return detail.empty() ? text : text + ": " + detail;
}

void add_once(std::vector<std::string>& lines, std::string line) {
  if (std::ranges::find(lines, line) == lines.end()) lines.push_back(std::move(line));
}

std::size_t count_waiting(const JobSpec& job, const JobTasks& tasks) {
  std::size_t waiting = 0;
  tasks.for_each_run([&](std::size_t, std::size_t count, const JobTask& task) {
    if (awaits_launch(job, task)) waiting += count;
  });
  return waiting;
}

// True if more room would not start a task that waits for this reason.
bool is_paused_batch(const JobRecord& job, const std::string& reason) {
  return job.spec.kind == JobKind::batch &&
         (reason == reasons::job_held.name || reason == reasons::restart_delay.name ||
          reason == reasons::quota_exceeded.name);
}

// The history may also have tasks of a forgotten job with the same id.
bool is_past_attempt_of(const JobRecord& job, const JobRef& ref) {
  if (ref.job != job.spec.id || ref.stage >= job.tasks.size() ||
      ref.index >= job.tasks[ref.stage].size())
    return false;
  const JobTask& task = job.tasks[ref.stage][ref.index];
  return ref.attempt < task.attempt ||
         (ref.attempt == task.attempt && task.state != JobTask::State::launched);
}

void add_ended_instances(const JobRecord& job, Explanation& answer) {
  for (const JobTask& task : job.tasks.front()) {
    if (!is_wanted(task) || effective_state(job.spec, task) == task.state) continue;
    add_once(answer.reasons, "an instance " + exit_sentence(*task.exit) +
                                 ", and its restart policy allows no further run");
    if (task.exit != TaskExit{}) note_cause(Cause::failed, answer);
    add_once(answer.changes, "run it again: `cluster restart " + job.spec.service + "`");
  }
}

void add_aborted_gangs(const JobRecord& job, Explanation& answer) {
  using Abort = StageRecord::Abort;
  for (std::size_t i = 0; i < job.stages.size(); ++i) {
    const StageRecord& stage = job.stages[i];
    if (stage.abort == Abort::none || stage.outcome != StageRecord::Outcome::open) continue;
    const bool is_free = stage.abort == Abort::interrupted || stage.abort == Abort::lost;
    answer.reasons.push_back("the gang of stage " + job.spec.stages[i].name +
                             " was stopped after the end of rank " +
                             std::to_string(stage.abort_rank) + " (" + stage.abort_reason + ")" +
                             (is_free ? "; this is no failed attempt" : ""));
  }
}

class Explainer {
 public:
  explicit Explainer(const Facts& facts) : facts_(facts) {
    for (const auto& [id, agent] : facts.state.agents) {
      if (agent.state == AgentRecord::State::registered) registered_.insert(id);
    }
  }

  Result<Explanation> explain(const std::string& name) {
    if (const auto service = find_service(name)) return of_service(*service);
    if (const JobRecord* job = find_job(name)) return of_job(*job);
    if (auto task = of_task(name)) return *std::move(task);
    const auto schedule = documents::schedules.find(facts_.state, name);
    if (schedule && facts_.rights.allows(Right::view, registry::object_of(*schedule))) {
      return Explanation{
          .summary = "schedule " + name + " has no run yet",
          .reasons = {schedule->is_paused ? "it is paused"
                                          : "its times are: " + schedule->settings.times},
          .changes = {}};
    }
    const std::string meant = nearest(name, known_names());
    return reasons::not_found("job", name,
                              "there is no task, job or service " + name +
                                  (meant.empty() ? "" : "; did you mean " + meant + "?"));
  }

 private:
  bool may_view(const std::string& job) const {
    return facts_.rights.allows(Right::view, registry::object_of(facts_.state, JobId(job)));
  }

  std::optional<ServiceRecord> find_service(const std::string& name) const {
    const auto record = documents::services.find(facts_.state, name);
    const bool is_seen =
        record && facts_.rights.allows(Right::view, registry::object_of(facts_.state, *record));
    return is_seen ? std::optional(*record) : std::nullopt;
  }

  // Finds a job by its id, or the latest one by its name.
  const JobRecord* find_job(const std::string& name) const {
    const JobRecord* found = nullptr;
    for (const auto& [id, job] : facts_.state.jobs) {
      if ((id.value() != name && job.spec.name != name) || !may_view(id.value())) continue;
      if (id.value() == name) return &job;
      const bool is_later = found == nullptr || found->submitted_at < job.submitted_at;
      if (lookup_name_of(job.spec) == name && is_later) found = &job;
    }
    return found;
  }

  std::vector<std::string> known_names() const {
    std::vector<std::string> names;
    for (const auto& [id, job] : facts_.state.jobs) {
      if (!may_view(id.value())) continue;
      names.push_back(id.value());
      names.push_back(job.spec.service.empty() ? job.spec.name : job.spec.service);
    }
    return names;
  }

  // Calls `use(task)` for the tasks of a job in the state. Their ids begin with that of the job.
  template <class Use>
  void for_each_task(const JobId& job, Use use) const {
    const TaskKey end{jobs_framework(), TaskId(job.value() + "/")};  // A slash follows the dot.
    auto at = facts_.state.tasks.lower_bound(TaskKey{jobs_framework(), TaskId(job.value() + ".")});
    for (; at != facts_.state.tasks.end() && at->first < end; ++at) {
      const TaskRecord& task = (*at).second;
      if (task.job && task.job->job == job) use(task);
    }
  }

  const TaskStatus& latest_status(const TaskRecord& task) const {
    const master::LivingTask* live = facts_.live.tasks.get(task.key);
    return live != nullptr && live->latest ? *live->latest : task.status;
  }

  Explanation of_service(const ServiceRecord& service) {
    Explanation answer;
    // During a deployment, the instances of the version that replaces others are the ones that
    // count.
    const bool is_back =
        service.deployment && service.deployment->state == DeploymentState::rolling_back;
    const std::uint32_t version = !is_deploying(service) ? 0
                                  : is_back              ? service.deployment->from
                                                         : service.deployment->to;
    std::size_t ready = 0;
    for (const auto& [id, job] : facts_.state.jobs) {
      if (job.spec.service != service.name || is_terminal(job.state)) continue;
      const std::size_t its = add_tasks(job, answer);
      add_quota_notes(facts_, job.spec, answer);
      add_volume_failures(job, its, answer);
      add_ended_instances(job, answer);
      add_trouble(facts_, job, answer);
      const ServiceVersion* known = find_version(service, job.spec.version);
      const bool is_wanted_version = job.spec.version == (version == 0 ? service.current : version);
      if (is_wanted_version && known != nullptr && !known->image_problem.empty()) {
        answer.reasons.push_back("at the latest deployment: " + known->image_problem);
      }
      if (version == 0 || job.spec.version == version) ready += its;
    }
    answer.summary = std::to_string(ready) + " of " + count_text(service.instances, "instance") +
                     " of " + service.name + (service.instances == 1 ? " is" : " are") + " ready" +
                     (version == 0 ? "" : " with version " + std::to_string(version));
    if (service.is_stopping) answer.summary += "; the service is being removed";
    if (registry::is_fenced(facts_.state, service.name))
      answer.reasons.push_back(registry::migration_notice(project_of_name(service.name)));
    if (service.deployment) add_deployment(service, answer);
    add_moves(service.name, answer);
    for (const VolumeHome& home : find_volumes(service.name).homes) {
      if (!home.note.empty()) add_once(answer.reasons, "volume " + home.volume + ": " + home.note);
    }
    return answer;
  }

  ServiceVolumes find_volumes(const std::string& service) const {
    return documents::volumes.find(facts_.state, service).or_empty();
  }

  // Says why instances with volumes have failed. A full volume ends a task only after it has run
  // for a moment, so that is also said while all instances are ready.
  void add_volume_failures(const JobRecord& job, std::size_t ready, Explanation& answer) const {
    if (job.spec.stages.front().settings.volumes.empty()) return;
    const JobTasks& tasks = job.tasks.front();
    const bool is_complete = std::cmp_greater_equal(ready, std::ranges::count_if(tasks, is_wanted));
    std::set<std::uint32_t> seen;
    const TaskHistory& history = facts_.state.history;
    for (auto task = history.rbegin(); task != history.rend() && seen.size() < tasks_named_max;
         ++task) {
      if (!task->job || task->job->job != job.spec.id) continue;
      const std::uint32_t index = task->job->index;
      if (index >= tasks.size() || !is_wanted(tasks[index]) || !seen.insert(index).second) continue;
      const TaskStatus& end = task->status;
      const bool is_full = end.reason == "disk_limit";
      const std::string named = end.detail().value("volume");
      if (!reasons::is_about_volume(end.message) || (is_complete && !is_full)) continue;
      add_once(answer.reasons,
               "instance " + std::to_string(index) + " last ended with " + end_text(end));
      for (const std::string& volume : volumes_of(job.spec, index)) {
        if (!is_full || volume != named) continue;
        add_once(answer.changes,
                 "give the volume a larger size: `cluster volumes grow " + volume + " SIZE`");
      }
    }
  }

  void add_moves(const std::string& service, Explanation& answer) const {
    for (const auto& record : documents::evacuations.all(facts_.state)) {
      if (record.is_foreign()) continue;
      for (const VolumeSet& set : record->sets) {
        if (std::ranges::count(set.demand.services, service) > 0)
          add_once(answer.reasons, progress_of(set));
      }
    }
    for (const VolumeMove& move : find_volumes(service).moves) {
      const std::string instance = "instance " + std::to_string(move.instance);
      answer.reasons.push_back(
          move.step == MoveStep::failed
              ? "the last move of " + instance + " away from agent " + move.from +
                    " has failed: " + move.problem
              : instance + " is moving with its volumes from agent " + move.from +
                    (move.to.empty() ? "" : " to agent " + move.to) + ": " +
                    std::string(word_of(move.step)) +
                    (move.step == MoveStep::copying
                         ? ", until the copy is complete and enough other instances are ready"
                         : ""));
    }
  }

  void add_deployment(const ServiceRecord& service, Explanation& answer) const {
    const ServiceDeployment& deployment = *service.deployment;
    const std::string version = "version " + std::to_string(deployment.to);
    std::string line = version;
    switch (deployment.state) {
      case DeploymentState::succeeded:
      case DeploymentState::cancelled: return;
      case DeploymentState::running: line += " is being deployed"; break;
      case DeploymentState::pausing: line += " pauses between two batches"; break;
      case DeploymentState::waiting:
        line += " waits";
        if (deployment.waits_for == DeploymentWait::promotion) {
          answer.changes.push_back("continue the deployment: `cluster promote " + service.name +
                                   "`");
        }
        break;
      case DeploymentState::paused:
        line += " is paused";
        answer.changes.push_back("continue the deployment: `cluster resume " + service.name + "`");
        break;
      case DeploymentState::rolling_back: line += " is being rolled back"; break;
      case DeploymentState::rolled_back: line += " failed and was rolled back"; break;
      case DeploymentState::failed: line += " failed"; break;
    }
    if (has_ended(deployment.state) || deployment.state == DeploymentState::rolling_back)
      note_cause(Cause::deployment_failed, answer);
    if (!deployment.message.empty()) line += ": " + deployment.message;
    answer.reasons.insert(answer.reasons.begin(), std::move(line));
    const ServiceVersion* known = find_version(service, deployment.to);
    const auto healthy_for =
        known == nullptr ? std::nullopt : known->settings.deployment.healthy_for;
    if (deployment.state == DeploymentState::running && healthy_for > Duration::zero()) {
      answer.reasons.push_back("an instance counts when it has been ready for " +
                               to_text(*healthy_for));
    }
    const JobRecord* job = known == nullptr ? nullptr : find_job(known->job);
    if (job == nullptr) return;
    for (std::string& end : ends_of(*job)) add_once(answer.reasons, version + ": " + end);
  }

  // Says how tasks that failed have ended: "3 instances ended with exit code 1".
  std::vector<std::string> ends_of(const JobRecord& job) const {
    std::map<std::string, std::size_t> ends;
    const std::string noun = job.spec.kind == JobKind::service ? "instance" : "task";
    for (const auto& stage : job.tasks) {
      for (const JobTask& task : stage) {
        if (task.failures == 0 || !task.exit || *task.exit == TaskExit{}) continue;
        ++ends[end_text(TaskStatus{.exit = task.exit})];
      }
    }
    std::vector<std::string> lines;
    for (const auto& [end, count] : ends) {
      lines.push_back(count_text(count, noun) + " ended with " + end);
    }
    const TaskHistory& history = facts_.state.history;
    const auto last = std::find_if(history.rbegin(), history.rend(), [&](const TaskRecord& task) {
      return task.job && is_past_attempt_of(job, *task.job) &&
             task.status.state != TaskState::killed && task.status.state != TaskState::finished &&
             task.status.reason != "evicted";
    });
    const bool says_more = last != history.rend() && !last->status.message.empty();
    if (says_more) {
      // Without an exit code, it has never run.
      const std::string output =
          !last->status.exit
              ? ""
              : "; `cluster logs --all " + last->key.task.value() + "` shows its output";
      lines.push_back("the last failure was " + end_text(last->status) + output);
    }
    return lines;
  }

  // Adds what keeps tasks of a job from running or from being ready. Returns how many are ready.
  std::size_t add_tasks(const JobRecord& job, Explanation& answer) {
    std::size_t ready = 0;
    std::size_t unready = 0;
    std::set<AgentId> networked;
    add_restores(facts_, job.spec, answer);
    for_each_task(job.spec.id, [&](const TaskRecord& task) {
      if (is_terminal(task.status.state)) return;
      const TaskStatus& status = latest_status(task);
      const std::string problem = problem_of_running(job, task, status);
      note_cause_of_task(facts_, task, status, answer);
      if (task.details->address != 0) networked.insert(task.agent);
      if (!registered_.contains(task.agent)) add_home(job, task.job->index, answer);
      if (problem.empty()) {
        ++ready;
      } else if (++unready <= tasks_named_max) {
        answer.reasons.push_back(name_of(task) + " " + problem);
      }
    });
    if (unready > tasks_named_max) {
      answer.reasons.push_back(std::to_string(unready - tasks_named_max) +
                               " further tasks are not ready either; `cluster tasks --job " +
                               job.spec.id.value() + "` lists them");
    }
    for (const std::string& reason : network_reasons(facts_.live, networked))
      add_once(answer.reasons, reason);
    // Tasks of a stage wait for few different reasons.
    std::map<std::tuple<std::uint32_t, std::string, std::string>, std::vector<std::uint32_t>>
        reasons;
    std::map<std::uint32_t, std::vector<std::uint32_t>> listed;  // By stage.
    for (const wire::TaskRow& row : facts_.waiting) {
      if (!row.job || row.job->job != job.spec.id) continue;
      reasons[{row.job->stage, row.why, wire::typed_reason_of(row).name}].push_back(row.job->index);
      listed[row.job->stage].push_back(row.job->index);
    }
    std::optional<std::uint32_t> last;
    std::size_t explained = 0;
    for (const auto& [key, tasks] : reasons) {
      const auto& [stage, why, kind] = key;
      if (kind != reasons::stage_pending.name) note_cause(Cause::waiting, answer);
      std::size_t count = tasks.size();
      // Only the first tasks of a large stage are listed. The others wait like the last of them.
      if (const auto& rows = listed[stage]; rows.back() == tasks.back()) {
        count += std::max(count_waiting(job.spec, job.tasks[stage]), rows.size()) - rows.size();
      }
      const std::string name =
          job.spec.stages.size() == 1 ? "" : " of stage " + job.spec.stages[stage].name;
      answer.reasons.push_back(count_text(count, "task") + name +
                               (count == 1 ? " waits: " : " wait: ") + why);
      if (kind == reasons::quota_exceeded.name) {
        add_once(answer.changes, "see what each role has and uses: `cluster quota show`");
      }
      if (is_paused_batch(job, kind)) continue;
      if (kind == reasons::gang_too_large.name) {
        add_once(answer.changes, "add agents, or submit it with fewer or smaller members");
        continue;
      }
      if (add_home(job, tasks.front(), answer)) continue;
      if (std::exchange(last, stage) != stage && ++explained <= stages_explained_max) {
        add_agents(job, stage, answer);
      }
    }
    if (!reasons.empty() && volumes_of(job.spec, 0).empty()) add_lost_tasks(job, answer);
    return ready;
  }

  // Names the unreachable agents with lost tasks that have no replacement yet.
  void add_lost_tasks(const JobRecord& job, Explanation& answer) const {
    std::map<AgentId, std::size_t> lost;
    for_each_task(job.spec.id, [&](const TaskRecord& task) {
      if (task.status.reason == reason_agent_lost && !registered_.contains(task.agent)) {
        ++lost[task.agent];
      }
    });
    std::size_t named = 0;
    for (const auto& [agent, count] : lost) {
      if (++named > tasks_named_max) return;
      answer.reasons.push_back("agent " + agent.value() + " is unreachable with " +
                               count_text(count, "lost task") +
                               ", which may continue if it returns before a replacement starts");
    }
  }

  std::string problem_of_running(const JobRecord& job, const TaskRecord& task,
                                 const TaskStatus& status) const {
    const std::string on = "on agent " + task.agent.value();
    if (!registered_.contains(task.agent)) {
      const Duration most =
          std::max(task.details->unreachable_max, unreachable_max_of(job.spec, task.job->stage));
      return "may still run " + on + ", which is unreachable; " +
             (most < pinned_unreachable_max
                  ? "it counts as lost " + to_text(most) + " after that"
                  : "it is replaced only after `cluster replace-machine " + task.agent.value() +
                        "`");
    }
    if (const auto its = facts_.live.problems.find(task.agent); its != facts_.live.problems.end()) {
      for (const wire::AgentProblem& problem : its->second) {
        if (problem.kind != wire::problem_partition) continue;
        return "may still run " + on + ", which does not answer; " + problem.message;
      }
    }
    if (!std::ranges::binary_search(facts_.live.agents, task.agent)) {
      return "may still run " + on + ", which is not connected";
    }
    if (task.kill_requested) return "is being stopped " + on;
    if (status.state != TaskState::running) {
      return "is " + std::string(to_string(status.state)) + " " + on +
             (status.message.empty() ? "" : ": " + status.message);
    }
    if (services::is_ready(status, job.spec.stages[task.job->stage].settings)) return {};
    const bool is_unhealthy = status.healthy == false || status.ready == false;
    return std::string("runs ") + on +
           (is_unhealthy ? ", but a health check fails" : ", but has no result of its checks yet") +
           (status.message.empty() ? "" : ": " + status.message);
  }

  // Says what would help an instance that returns to its volumes. Returns false if it may run
  // anywhere.
  bool add_home(const JobRecord& job, std::uint32_t index, Explanation& answer) const {
    const std::vector<std::string> its = volumes_of(job.spec, index);
    if (its.empty()) return false;
    if (is_being_restored(facts_, its.front())) {
      add_restores(facts_, job.spec, answer);
      return true;
    }
    const ServiceVolumes volumes = find_volumes(job.spec.service);
    const VolumeMove* move = find_move(volumes, index);
    if (move != nullptr && holds_back(*move)) return true;
    const VolumeHome* home = find_home(volumes, index, its.front());
    if (home == nullptr) return false;
    if (!home->problem.empty()) return true;  // It says what to do.
    if (home->agent.empty()) {
      if (home->csi.topology.empty()) return false;
      add_once(answer.changes,
               "if its storage is lost for good, start without data: `cluster volumes use " +
                   home->volume + " --empty`");
      return false;
    }
    const bool is_ordered = job.spec.stages.front().settings.ordered;
    const AgentRecord* agent = nullptr;
    for (const auto& [id, record] : facts_.state.agents) {
      if (id.value() == home->agent) agent = &record;
    }
    if (!jobs::must_return(agent)) return false;
    const std::string name = "agent " + home->agent;
    if (agent == nullptr || agent->state != AgentRecord::State::registered) {
      add_once(answer.changes, "start " + name + " again");
      const bool is_local = home->csi.driver.empty();
      add_once(answer.changes, "if its machine is lost for good, " +
                                   std::string(is_local ? "restore the last backup"
                                                        : "attach the volume elsewhere") +
                                   ": `cluster replace-machine " + home->agent + "`");
      if (!is_local || !job.spec.stages.front().settings.colocate.empty()) return true;
      add_once(answer.changes,
               "start without its data: `cluster volumes use " + home->volume + " --empty`");
      add_once(answer.changes,
               "let instances begin anew after some time: deploy the job file with volume_lost = "
               "\"30m\"");
    } else if (agent->service != AgentRecord::Service::active) {
      const bool is_down = master::is_machine_down(facts_.state, *agent);
      add_once(answer.changes, "let " + name + " serve again: `cluster agents " +
                                   (is_down ? "maintain --cancel " : "reactivate ") + home->agent +
                                   "`");
      add_once(answer.changes, "move the instance with its volumes: `cluster " +
                                   (is_ordered ? "volumes move " + home->volume
                                               : "agents drain --move-volumes " + home->agent) +
                                   "`");
    } else {
      StageCheck check(facts_.state, facts_.live, job, 0,
                       [this](const std::string& service) { return may_view(service); });
      for (const Finding& finding : check.examine()) {
        if (finding.agent->id != agent->id || finding.obstacle != Obstacle::room) continue;
        add_once(answer.changes, "end other tasks on " + name + ": `cluster tasks` lists them");
      }
    }
    return true;
  }

  // Says why no agent runs the next task of a stage, and what would help.
  void add_agents(const JobRecord& job, std::uint32_t stage, Explanation& answer) {
    const StageSpec& spec = job.spec.stages[stage];
    for (std::size_t i = 0; i < job.spec.stages.size(); ++i) {
      const bool is_before = std::ranges::count(spec.after, job.spec.stages[i].name) > 0;
      const bool is_complete = std::ranges::all_of(job.tasks[i], [](const JobTask& task) {
        return task.state == JobTask::State::succeeded;
      });
      if (is_before && !is_complete) return;  // Agents do not matter yet.
    }
    for (const SecretUse& use : spec.settings.secrets) {
      const bool is_stored = std::ranges::any_of(
          facts_.state.secrets, [&](const auto& item) { return item.first == use.name; });
      if (is_stored) continue;
      add_once(answer.changes, "store the secret: `cluster secrets set " + use.name + "`");
      return;
    }
    StageCheck check(facts_.state, facts_.live, job, stage,
                     [this](const std::string& service) { return may_view(service); });
    const std::vector<Finding> findings = check.examine();
    const bool has_place = std::ranges::any_of(
        findings, [](const Finding& finding) { return finding.obstacle == Obstacle::none; });
    if (has_place) return;  // It only waits for a moment.
    for (std::string& reason : reasons_of(check, findings))
      add_once(answer.reasons, std::move(reason));
    for (std::string& change : remedies_for(check, findings))
      add_once(answer.changes, std::move(change));
  }

  Explanation of_job(const JobRecord& job) {
    Explanation answer;
    std::size_t running = 0;
    std::size_t succeeded = 0;
    std::size_t wanted = 0;
    for (const auto& stage : job.tasks) {
      for (const JobTask& task : stage) {
        wanted += job.spec.kind == JobKind::batch || is_wanted(task) ? 1 : 0;
        running += task.state == JobTask::State::launched ? 1 : 0;
        succeeded += task.state == JobTask::State::succeeded ? 1 : 0;
      }
    }
    const std::string& id = job.spec.id.value();
    if (is_terminal(job.state)) {
      answer.summary = "job " + id + " has ended: " + std::string(state_text(job));
    } else if (job.spec.kind == JobKind::service) {
      answer.summary =
          std::to_string(running) + " of " + count_text(wanted, "instance") + " of " + id + " run";
    } else {
      answer.summary = std::to_string(succeeded) + " of " + count_text(wanted, "task") + " of " +
                       id + " have succeeded, and " + std::to_string(running) + " run";
    }
    if (!job.message.empty()) answer.reasons.push_back(job.message);
    if (job.state == JobState::active) {
      add_aborted_gangs(job, answer);
      add_tasks(job, answer);
    }
    for (std::string& end : ends_of(job)) add_once(answer.reasons, std::move(end));
    add_trouble(facts_, job, answer);
    add_quota_notes(facts_, job.spec, answer);
    return answer;
  }

  std::optional<Explanation> of_task(const std::string& name) {
    const auto is_meant = [&](const TaskRecord& task) {
      if (task.key.task.value() != id_in_framework(task.key.framework.value(), name)) return false;
      const FrameworkRecord* framework = facts_.state.frameworks.get(task.key.framework);
      return facts_.rights.allows(Right::view,
                                  registry::object_of(facts_.state, task.job, framework));
    };
    for (const wire::TaskRow& row : facts_.waiting) {
      if (row.key.task.value() != name || !row.job || !may_view(row.job->job.value())) continue;
      Explanation answer{.summary = name + " waits: " + row.why, .reasons = {}, .changes = {}};
      note_cause(Cause::waiting, answer);
      for (const auto& [id, job] : facts_.state.jobs) {
        if (id != row.job->job || add_home(job, row.job->index, answer)) continue;
        if (!is_paused_batch(job, wire::typed_reason_of(row).name))
          add_agents(job, row.job->stage, answer);
      }
      return answer;
    }
    for (const auto& [id, framework] : facts_.state.frameworks) {
      const TaskKey key{id, TaskId(std::string(id_in_framework(id.value(), name)))};
      const TaskRecord* task = facts_.state.tasks.get(key);
      if (task == nullptr || !is_meant(*task)) continue;
      return is_terminal(task->status.state) ? of_ended(*task)
                                             : of_open(*task, latest_status(*task));
    }
    const TaskHistory& history = facts_.state.history;
    const auto ended = std::find_if(history.rbegin(), history.rend(), is_meant);
    return ended == history.rend() ? std::nullopt : std::optional(of_ended(*ended));
  }

  std::string name_of(const TaskRecord& task) const {
    const StageSpec* stage = registry::stage_of(facts_.state, task.job);
    const bool shows_input =
        stage != nullptr &&
        (stage->settings.inputs.empty() ||
         facts_.rights.allows(Right::exec, registry::object_of(facts_.state, task.job, nullptr)));
    return task.key.task.value() + (shows_input ? input_note(*stage, task.job->index) : "");
  }

  Explanation of_open(const TaskRecord& task, const TaskStatus& status) const {
    Explanation answer;
    const std::string name = name_of(task);
    answer.summary =
        name + " is " + std::string(to_string(status.state)) + " on agent " + task.agent.value();
    note_cause_of_task(facts_, task, status, answer);
    add_trouble(facts_, task, answer);
    if (!task.job) return answer;
    const JobRecord* job = find_job(task.job->job.value());
    const std::string problem = job == nullptr ? "" : problem_of_running(*job, task, status);
    if (!problem.empty()) answer.reasons.push_back("it " + problem);
    return answer;
  }

  Explanation of_ended(const TaskRecord& task) const {
    Explanation answer;
    answer.summary = name_of(task) + " has ended on agent " + task.agent.value() + ": " +
                     std::string(to_string(task.status.state));
    answer.reasons.push_back("its end was " + end_text(task.status));
    note_cause_of_task(facts_, task, task.status, answer);
    add_trouble(facts_, task, answer);
    const JobRecord* job = task.job ? find_job(task.job->job.value()) : nullptr;
    if (job == nullptr) return answer;
    const JobTask& instance = job->tasks[task.job->stage][task.job->index];
    if (instance.task != task.key.task && instance.state == JobTask::State::launched) {
      answer.reasons.push_back("it was started again as " + instance.task.value());
    } else if (!is_wanted(instance) && job->spec.kind == JobKind::service) {
      answer.reasons.push_back(
          "its service needed it no more: for a new version, because it has "
          "fewer instances now, or because another one replaced it");
    }
    return answer;
  }

  const Facts& facts_;
  std::set<AgentId> registered_;
};

}  // namespace

Result<Explanation> explain(const Facts& facts, const std::string& name) {
  auto answer = Explainer(facts).explain(name);
  if (answer) name_hosts(facts.state, *answer);
  return answer;
}

}  // namespace cluster::planner
