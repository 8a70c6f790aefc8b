// Starts the jobs of an application, and follows all of them in one loop.
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "api/wire/service_messages.hpp"
#include "client/applications/application_order.hpp"
#include "client/applications/application_run.hpp"
#include "client/applications/rollout_services.hpp"
#include "client/applications/rollout_tasks.hpp"
#include "client/services/deployment_progress.hpp"
#include "cluster/text.hpp"

namespace cluster::calls {
namespace {

constexpr Duration rollout_poll_interval = std::chrono::milliseconds(150);
constexpr Duration rollout_explain_interval = std::chrono::seconds(10);
constexpr Duration rollout_hint_time = std::chrono::seconds(30);
constexpr Duration batch_start_time_max = std::chrono::minutes(10);
constexpr Duration unawaited_batch_time = std::chrono::seconds(30);
constexpr const char* unhealthy_outcome = "runs, but is not healthy";

bool has_fixed_instances(const JobSpec& spec) {
  const ServiceSettings& service = spec.service_settings;
  return spec.stages.front().instances > 0 && !service.every_agent && service.scaling.rules.empty();
}

class ApplicationRollout {
 public:
  explicit ApplicationRollout(ApplicationRun& run) : run_(run), client_(run.client) {
    for (const ApplicationJob& job : run.spec.jobs) phases_[job.spec.name] = JobPhase::waiting;
  }

  Result<void> run() {
    // Jobs keep starting without a leader, so the rollout outlasts any failover.
    auto done = run_.steps.run(
        {{.run = [this] { return read_services(); }},
         {.run = [this] { return stop_outdated_services(run_, before_); }},
         {.round = [this] { return advance_all(); }, .retry_time_max = Duration::max()}});
    if (!done) return done;
    std::vector<std::string> failed;
    for (const ApplicationJob& job : run_.spec.jobs) {
      if (phases_[job.spec.name] == JobPhase::failed) failed.push_back(job.spec.name);
      if (phases_[job.spec.name] == JobPhase::done && job.spec.kind == JobKind::service)
        report_urls(run_, job.spec, progress_[job.spec.name].job);
    }
    if (failed.empty()) return {};
    restore_outdated_services(run_, before_);
    return Error{Errc::failed, fmt::format("project {} is incomplete: {} failed", run_.spec.project,
                                           fmt::join(failed, ", "))};
  }

 private:
  using Kind = ApplicationEventKind;

  struct Progress {
    Deployment deployment{};
    std::string job{};  // The id of the batch, or of the service's version.
    Time started_at{};
    Time running_since{};
    Time explain_at{};
    std::set<std::string> reasons{};
    bool has_started = false;
    bool was_active = false;  // This rollout has seen a task that had not ended.
    bool has_crashed = false;
    bool was_unhealthy = false;
    bool is_batch = false;
  };

  Result<void> read_services() {
    auto services = read_deployed_services(run_);
    if (!services) return services.error();
    before_ = *std::move(services);
    return {};
  }

  // A job that fails, or meets a failover, does not hold up the others.
  Result<bool> advance_all() {
    const auto is_open = [&](const ApplicationJob& job) {
      return phases_[job.spec.name] < JobPhase::done;
    };
    const JobPhases before = phases_;
    std::optional<Error> failover;
    for (const ApplicationJob& job : run_.spec.jobs) {
      const Result<void> done = is_open(job) ? advance(job) : Result<void>();
      if (auto ended = run_.call.ended()) return *std::move(ended);
      if (done) continue;
      if (is_failover(done.error())) {
        failover = done.error();
      } else {
        finish(job.spec.name, Kind::failed, done.error().context);
      }
    }
    if (failover) return *std::move(failover);
    if (std::ranges::none_of(run_.spec.jobs, is_open)) return true;
    if (phases_ != before) return false;
    return run_.steps.wait({}, {.interval = rollout_poll_interval});
  }

  Result<void> advance(const ApplicationJob& job) {
    const std::string& name = job.spec.name;
    if (phases_[name] == JobPhase::waiting) return start_when_possible(job);
    return progress_[name].is_batch ? follow_batch(name) : follow_service(job);
  }

  Result<void> start_when_possible(const ApplicationJob& job) {
    const std::string& name = job.spec.name;
    JobPhases phases = phases_;
    for (const ApplicationDependency& one : job.after) {
      if (one.condition == DependencyCondition::started && phases[one.name] == JobPhase::failed &&
          progress_[one.name].has_started)
        phases[one.name] = JobPhase::running;  // It has met the condition before its failure.
    }
    const StartVerdict verdict = start_verdict(job, phases);
    if (!verdict.failed_dependency.empty())
      finish(name, Kind::skipped,
             "not deployed, because it depends on " + verdict.failed_dependency);
    if (!verdict.may_start) return {};
    if (name == run_.options.one_time) {
      auto reported = report_one_time_batch(run_, job);
      if (reported) phases_[name] = JobPhase::skipped;
      return reported;
    }
    Progress& progress = progress_[name];
    progress.started_at = now();
    progress.explain_at = now() + rollout_explain_interval;
    JobIdsByName ids;
    for (const ApplicationDependency& one : job.after) ids[one.name] = progress_[one.name].job;
    const JobSpec spec = with_inputs_digest(run_, job, ids);
    if (!spec.schedule.times.empty()) return start_schedule(spec);
    const auto batch = start_batch(run_, job, spec);
    if (!batch) return batch.error();
    progress.job = batch->job;
    progress.is_batch = batch->state != BatchStart::State::none;
    if (batch->state == BatchStart::State::unchanged) finish(name, Kind::unchanged, "unchanged");
    if (batch->state == BatchStart::State::submitted) phases_[name] = JobPhase::launching;
    if (progress.is_batch) return {};
    const auto deployment = deploy_application_service(run_, job, spec);
    if (!deployment) return deployment.error();
    progress.deployment = *deployment;
    progress.job = fmt::format("{}.{}", deployment->service, deployment->version);
    phases_[name] = JobPhase::launching;
    for (const std::string& warning : deployment->warnings) run_.warn(name, warning);
    if (!deployment->is_unchanged)
      run_.report({.name = name, .text = fmt::format("deploying version {}", deployment->version)});
    return {};
  }

  Result<void> start_schedule(const JobSpec& spec) {
    const auto before = client_.schedule_api().get(spec.name).get();
    const auto stored = client_.schedule_api().set(spec).get();
    if (!stored) return stored.error();
    const bool is_same = before && before->spec == stored->spec;
    finish(spec.name, is_same ? Kind::unchanged : Kind::deployed,
           is_same ? "unchanged" : "scheduled: " + spec.schedule.times);
    return {};
  }

  Result<void> follow_service(const ApplicationJob& job) {
    const std::string& name = job.spec.name;
    Progress& progress = progress_[name];
    const Deployment& deployment = progress.deployment;
    const auto found =
        run_.call.ask<wire::ServiceRows>(wire::GetServices{.name = deployment.service}).get();
    if (!found) return found.error();
    if (found->rows.empty()) return Error{Errc::not_found, "somebody has removed the service"};
    const DeploymentProgress step = progress_of(found->rows.front(), deployment);
    const bool is_deploying = deployment.goal == DeploymentGoal::version;
    const std::uint32_t version = followed_version(found->rows.front().record, deployment.version);
    progress.job = fmt::format("{}.{}", deployment.service, version);
    const std::vector<TaskInfo> tasks = observe(name);
    if (auto checked = check_health(job, found->rows.front().record, tasks); !checked)
      return checked;
    if (step.outcome == DeploymentOutcome::reached)
      return finish_service(job, found->rows.front(), tasks);
    if (!is_deploying && progress.was_unhealthy &&
        job.spec.service_settings.deployment.accept_unhealthy) {
      finish(name, deployment.is_unchanged ? Kind::unchanged : Kind::deployed, unhealthy_outcome);
      return {};
    }
    // An unchanged deployment may have failures whose cause was removed since.
    if (job.fails_early && is_deploying && !deployment.is_unchanged && is_unlaunchable(tasks)) {
      if (step.outcome == DeploymentOutcome::failed) return Error{Errc::failed, "cannot start"};
      return abandon_deployment(client_, found->rows.front().record,
                                job.spec.service_settings.deployment);
    }
    const TaskInfo* ended = last_ended(tasks);
    if (job.may_exit && is_deploying && ended != nullptr && ended->state == TaskState::finished) {
      const std::uint32_t serving = found->rows.front().record.current;
      if (serving == 0) return complete_service(name);
      if (step.outcome == DeploymentOutcome::open) return keep_version(name, serving);
    }
    if (step.outcome == DeploymentOutcome::failed) return Error{Errc::failed, step.text};
    if (step.outcome == DeploymentOutcome::paused) finish(name, Kind::warning, step.text);
    const RestartCondition restart = job.spec.stages.front().settings.restart_when;
    const bool restarts =
        ended != nullptr && restart != RestartCondition::never &&
        (ended->state == TaskState::failed || restart == RestartCondition::always);
    if (is_deploying && restarts && !std::exchange(progress.has_crashed, true)) {
      run_.report({.kind = Kind::warning,
                   .name = name,
                   .text = "an instance has ended and starts again" + cause_suffix(*ended),
                   .log = last_output(client_, *ended)});
    }
    // The masters limit only the time of a deployment.
    if (!is_deploying &&
        now() > progress.started_at + job.spec.service_settings.deployment.deadline)
      return Error{Errc::failed, step.text};
    return {};
  }

  Result<void> check_health(const ApplicationJob& job, const ServiceRecord& service,
                            const std::vector<TaskInfo>& tasks) {
    const auto sick = std::ranges::find_if(tasks, is_unhealthy_task);
    if (sick == tasks.end()) return {};
    const JobSpec& spec = job.spec;
    const DeploymentSettings& settings = spec.service_settings.deployment;
    std::string text = "is unhealthy: " + sick->message;
    if (spec.stages.front().settings.image_check.enabled)
      text += "; if the image's HEALTHCHECK does not suit this command, disable it";
    const bool ends_deployment = job.fails_early && !settings.accept_unhealthy;
    if (!ends_deployment && !is_awaited(run_.spec, spec.name, DependencyCondition::healthy)) {
      if (!std::exchange(progress_[spec.name].was_unhealthy, true)) run_.warn(spec.name, text);
      return {};
    }
    // A first version stays, because nothing can take its place and it may still recover.
    const bool is_update = is_deploying(service) && service.deployment->from != 0 &&
                           service.deployment->state != DeploymentState::rolling_back &&
                           progress_[spec.name].deployment.goal == DeploymentGoal::version;
    if (ends_deployment && is_update) {
      if (auto ended = abandon_deployment(client_, service, settings); !ended) return ended;
      if (settings.rollback)
        text += fmt::format("; the service returns to version {}", service.deployment->from);
    }
    return Error{Errc::failed, text};
  }

  // Ends the wait for a deployed service, unless another job waits for more.
  Result<void> finish_service(const ApplicationJob& job, const wire::ServiceRow& row,
                              const std::vector<TaskInfo>& tasks) {
    const JobSpec& spec = job.spec;
    // Without instances, a deployment succeeds although nothing has completed or is ready.
    if (row.record.instances == 0 && has_fixed_instances(spec))
      return check_service_returns(row, now() - progress_[spec.name].started_at);
    const bool is_ready = std::ranges::none_of(tasks, is_unready_task);
    if (!is_ready && is_awaited(run_.spec, spec.name, DependencyCondition::healthy)) return {};
    std::uint32_t completed = 0;
    for (const VersionCount& count : row.counts) {
      if (count.failed > 0)
        return Error{Errc::failed, "an instance has failed, and is not restarted"};
      completed += count.completed;
    }
    const bool is_complete = completed >= row.record.instances;
    if (job.runs_again && is_complete && completed > 0 && !progress_[spec.name].was_active &&
        before_.contains(spec.name) &&
        intended_version(before_[spec.name].record) == row.record.current)
      return run_again(spec.name, row.record);
    if (!is_complete && is_awaited(run_.spec, spec.name, DependencyCondition::completed)) {
      const auto count = [&](TaskState state) {
        return std::ranges::count(tasks, state, &TaskInfo::state);
      };
      if (count(TaskState::failed) >= spec.service_settings.deployment.failures_max)
        return Error{Errc::failed, "keeps failing"};
      // With the policy `always`, instances run again after their success.
      if (count(TaskState::finished) < row.record.instances) return {};
    }
    const Deployment& deployment = progress_[spec.name].deployment;
    if (deployment.is_unchanged && deployment.goal != DeploymentGoal::version) {
      finish(spec.name, Kind::unchanged, "unchanged");
    } else {
      finish(spec.name, Kind::deployed,
             is_complete && completed > 0 ? "exited with code 0, and is not restarted"
             : is_ready                   ? "ready"
                                          : unhealthy_outcome);
    }
    return {};
  }

  Result<void> run_again(const std::string& name, const ServiceRecord& service) {
    const auto deployment = restart_or_join(run_, service);
    if (!deployment) return deployment.error();
    progress_[name].deployment = *deployment;
    progress_[name].has_started = false;
    run_.report({.name = name, .text = "has exited, and runs again"});
    return {};
  }

  // A program that has served before is no one-time command.
  Result<void> keep_version(const std::string& name, std::uint32_t serving) {
    const auto cancelled = client_.service_api().cancel_deployment(name).get();
    if (!cancelled) return cancelled.error();
    return Error{Errc::failed,
                 fmt::format("the new version has exited, so the service returns to version {} "
                             "(a one-time command needs restart: \"no\")",
                             serving)};
  }

  Result<void> complete_service(const std::string& name) {
    const auto removal = client_.service_api().remove(name).get();
    if (!removal) return removal.error();
    if (auto gone = client_.service_api().wait(*removal).get(); !gone) return gone.error();
    finish(name, Kind::deployed, "exited with code 0, and is not restarted");
    return {};
  }

  Result<void> follow_batch(const std::string& name) {
    const auto job = client_.job_api().get(progress_[name].job).get();
    if (!job) return job.error();
    if (job->state == JobState::succeeded) {
      // The note outlasts the job's record.
      const std::string key = std::string(job_note_prefix) + name;
      std::string note = run_.notes[key];
      note.insert(note.rfind(' ') + 1, "succeeded ");
      if (auto noted = run_.set_notes({{key, note}}); !noted) return noted;
      finish(name, Kind::deployed, "succeeded");
      return {};
    }
    if (is_terminal(job->state)) return Error{Errc::failed, job->message};
    observe(name);
    if (!job->waits_for.empty()) progress_[name].started_at = now();
    if (phases_[name] == JobPhase::launching &&
        now() > progress_[name].started_at + batch_start_time_max) {
      return Error{Errc::failed,
                   "job " + job->id + " has not started within " + to_text(batch_start_time_max)};
    }
    if (phases_[name] == JobPhase::running && !is_awaited(run_.spec, name) &&
        now() > progress_[name].running_since + unawaited_batch_time) {
      finish(name, Kind::warning,
             "still runs as a batch, which has no DNS name: `cluster logs -f " + job->id + "`");
    }
    return {};
  }

  // Returns the job's tasks, notices when one runs, and explains delays.
  std::vector<TaskInfo> observe(const std::string& name) {
    Progress& progress = progress_[name];
    std::vector<TaskInfo> tasks = tasks_of(name);
    progress.has_started |= has_started_task(tasks);
    for (const TaskInfo& task : tasks) progress.was_active |= !is_terminal(task.state);
    if (phases_[name] == JobPhase::launching &&
        std::ranges::count(tasks, TaskState::running, &TaskInfo::state) > 0) {
      phases_[name] = JobPhase::running;
      progress.running_since = now();
    }
    if (now() < progress.explain_at) return tasks;
    progress.explain_at = now() + rollout_explain_interval;
    if (now() > progress.started_at + rollout_hint_time && !std::exchange(has_hinted_, true)) {
      run_.report({.name = name,
                   .text = fmt::format("still waiting; `cluster why {}` says more, and you may "
                                       "interrupt and repeat the deployment",
                                       progress.job)});
    }
    const auto why = client_.job_api().why(progress.job).get();
    if (!why) return tasks;
    for (const std::string& reason : why->reasons) {
      std::string without_numbers = reason;  // Countdowns make no reason new.
      std::erase_if(without_numbers, [](char c) { return c >= '0' && c <= '9'; });
      if (progress.reasons.insert(without_numbers).second)
        run_.report({.name = name, .text = reason});
    }
    return tasks;
  }

  std::vector<TaskInfo> tasks_of(const std::string& name) {
    if (progress_[name].job.empty()) return {};
    auto tasks = client_.task_api().list({.job = progress_[name].job}).get();
    return tasks ? *std::move(tasks) : std::vector<TaskInfo>();
  }

  void finish(const std::string& name, Kind kind, std::string text) {
    phases_[name] = kind == Kind::failed    ? JobPhase::failed
                    : kind == Kind::skipped ? JobPhase::skipped
                                            : JobPhase::done;
    ApplicationEvent event{.kind = kind, .name = name, .text = std::move(text)};
    const std::vector<TaskInfo> tasks =
        kind == Kind::failed ? tasks_of(name) : std::vector<TaskInfo>();
    if (!tasks.empty()) {
      const TaskInfo* ended = last_ended(tasks);
      const TaskInfo& shown = ended != nullptr ? *ended : tasks.back();
      if (event.text.find(shown.message) == std::string::npos) event.text += cause_suffix(shown);
      event.log = last_output(client_, shown);
    }
    run_.report(std::move(event));
  }

  Time now() const { return run_.call.host().now(); }

  ApplicationRun& run_;
  const Client& client_;
  bool has_hinted_ = false;
  DeployedServices before_;
  JobPhases phases_;
  std::map<std::string, Progress> progress_;
};

}  // namespace

Result<void> roll_out_application(ApplicationRun& run) { return ApplicationRollout(run).run(); }

}  // namespace cluster::calls
