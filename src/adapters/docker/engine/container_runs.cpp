#include "adapters/docker/engine/container_runs.hpp"

#include <algorithm>
#include <chrono>
#include <csignal>
#include <utility>

#include "adapters/docker/engine/connections.hpp"
#include "adapters/docker/engine/container_config.hpp"
#include "adapters/docker/engine/container_volumes.hpp"
#include "adapters/docker/engine/images.hpp"
#include "adapters/docker/engine/port_choice.hpp"
#include "adapters/docker/resources/resources.hpp"
#include "api/model/colocation.hpp"
#include "base/reasons/reasons.hpp"
#include "base/task/permitted_host_users.hpp"
#include "base/text/signal_name.hpp"
#include "formats/docker_records/docker_records.hpp"

namespace cluster::docker {
namespace {

constexpr std::chrono::minutes kill_watch_time{1};
constexpr std::chrono::seconds job_end_time_max{30};

Result<JobSpec> runnable_job_of(const Scope& scope, const Container& container) {
  auto job = stored_job_of(scope, container);
  if (!job) return job;
  auto done = mount_container_volumes(scope, container, job->stages.front().settings);
  if (done) done = complete_job(scope, container, *job);
  if (!done) return done.error();
  const auto dropped = drop_forbidden_host_users(scope.client, *job);  // Its creation has warned.
  return dropped ? job : dropped.error();
}

Result<void> await_job_end(const Scope& scope, const std::string& job, Duration timeout) {
  const auto ended = scope.client.with({.timeout = timeout, .cancel = scope.stop})
                         .job_api()
                         .wait(handle_of_job(scope, job))
                         .get();
  return ended || ended.error().code == Errc::not_found ? Result<void>() : ended.error();
}

// A layer must not be mounted twice.
Result<void> end_copy_job(const Scope& scope, const Container& container) {
  if (container.copy_job.empty() || await_job_end(scope, container.copy_job, job_end_time_max))
    return {};
  return Error{Errc::conflict,
               "the container's files are being copied; wait, or run `cluster kill " +
                   qualified_name(scope.project, container.copy_job) + "`"};
}

Result<PortChoice> port_choice_of(const Scope& scope, const Container& container,
                                  const std::vector<PublishedPort>& wanted) {
  if (wanted.empty()) return PortChoice({}, {});
  const auto stored = read_record(scope, container_config_key(container.id));
  const auto config = stored ? convert_stored_container(*stored, container.id) : stored.error();
  if (!config) return config.error();
  return PortChoice(wanted, config->port_ranges);
}

// The record names the run before its job exists, so no job is ever without a container.
Result<void> submit_run(const Scope& scope, Container& container, JobSpec job) {
  TaskSettings& settings = job.stages.front().settings;
  auto ports = port_choice_of(scope, container, settings.network.publish);
  if (!ports) return ports.error();
  for (int choice = 1;; ++choice) {
    auto begun = change_container(scope, container, [&](Container& now, Writes&) -> Result<void> {
      if (now.is_active() && choice == 1) return {};
      if (now.copy_job != container.copy_job)
        return Error{Errc::conflict, "the container's files are being copied"};
      if (choice == 1) now.run += 1;
      now.phase = ContainerPhase::starting;
      now.started = stamp_of(wall_now());
      now.ports = ports->chosen();
      now.health = settings.checks.empty() ? "" : "starting";
      now.kept_until = now.exit_code = now.restarts = now.starts_max = 0;
      now.is_out_of_memory = false;
      now.error = now.copy_job = now.check_failure = "";
      return {};
    });
    if (!begun) return begun.error();
    container = *std::move(begun);
    if (container.is_running()) return {};
    job.id = JobId(container.job());
    settings.network.publish = container.ports;
    const auto submitted = lasting_client(scope).job_api().submit(job).get();
    if (submitted) return {};
    const Error& error = submitted.error();
    const bool is_taken = error.code == Errc::already_exists;
    if (!is_taken && error.reason != reasons::port_reserved) return error;
    if (scope.client.job_api().get(container.job()).get())
      return {};  // Another request has started it.
    if (ports->avoid(error.reason.value("port"))) continue;
    if (!is_taken) return error;
    return Error{
        Errc::failed,
        (error.reason == reasons::port_taken ? "port is already allocated: " : "") + error.context};
  }
}

// With a restart policy, the job goes on after the end of its command.
Result<void> await_command_end(const Scope& scope, const Container& container, Duration timeout) {
  const auto deadline = wall_now() + timeout;
  for (Container now = container;
       now.phase == ContainerPhase::running && now.restarts == container.restarts;) {
    if (wall_now() > deadline) return Error{Errc::timed_out, "the command still runs"};
    pause_for(scope, std::chrono::milliseconds(100));
    auto fresh = find_container(scope, container.id);
    if (!fresh) return fresh.error();
    now = *std::move(fresh);
  }
  return {};
}

Result<void> signal_and_await(const Scope& scope, const Container& container, int signal,
                              Duration timeout) {
  const auto sent =
      scope.client.task_api().signal(container.task(), static_cast<std::uint32_t>(signal)).get();
  return sent && timeout > Duration() ? await_job_end(scope, container.job(), timeout) : sent;
}

// Adds the writable layer, and keeps all tasks of the job on the agent that has it. Unlike a
// placement rule, a co-location group follows the layer when a site is drained.
void mount_layer(const Container& container, TaskSettings& settings) {
  const bool has_named_volume = std::ranges::any_of(settings.volumes, [](const VolumeMount& one) {
    return one.kind == VolumeKind::persistent && !is_anonymous_name(one.source);
  });
  settings.volumes.insert(
      settings.volumes.begin(),
      {.kind = VolumeKind::persistent, .source = container.layer(), .target = "/"});
  if (has_named_volume) return;  // The group of that volume holds the container.
  const std::string group = temporary_group_prefix + container.short_id();
  if (!container.agent.empty()) {
    settings.colocate = group + ".on." + container.agent;
  } else if (!settings.at_most_once) {
    join_colocation_group(settings, group);
  }
}

// Only a new agent could help such a task, and only a node pool adds one by itself.
bool fits_no_agent(const TaskInfo& task) {
  return task.detail == reasons::feature_missing || task.detail == reasons::placement_forbidden ||
         task.detail == reasons::no_agent_fits;
}

bool may_add_agents(const Scope& scope) {
  const auto pools = scope.client.pool_api().list().get();
  return !pools || !pools->empty();
}

// Returns the message of an attempt whose agent could not reach a registry; empty if there is none.
std::string download_failure_of(const Scope& scope, const std::string& job) {
  const auto tasks = scope.client.task_api().list({.job = job}).get();
  if (!tasks) return {};
  const auto failed = std::ranges::find(*tasks, "source", &TaskInfo::reason);
  return failed == tasks->end() ? "" : failed->message;
}

// Without a stop signal, Docker counts every signal, even one that only reloads a configuration.
bool asks_to_end(int signal, const TaskSettings& settings) {
  if (!settings.stop_signal.empty()) return signal_number(settings.stop_signal) == signal;
  return signal == SIGTERM || signal == SIGINT || signal == SIGQUIT;
}

}  // namespace

Result<TaskInfo> await_launch(const Scope& scope, const std::string& job,
                              const std::function<void(const std::string&)>& on_progress,
                              Duration retry_time) {
  const auto began = std::chrono::steady_clock::now();
  for (std::string told;;) {
    const auto found = latest_task(scope, job);
    if (!found) return found.error();
    if (!*found) return Error{Errc::failed, "the job " + job + " no longer exists"};
    const TaskInfo& task = **found;
    if (task.state == TaskState::running || is_terminal(task.state)) return task;
    const auto waited = std::chrono::ceil<Duration>(std::chrono::steady_clock::now() - began);
    if (task.agent.empty() && waited > retry_time) {
      if (const std::string failure = download_failure_of(scope, job); !failure.empty())
        return Error{Errc::insufficient, failure};
    }
    if (task.agent.empty() && !task.why.empty() &&
        (waited > placement_time_max || task.detail == reasons::volumes_scattered ||
         (fits_no_agent(task) && !may_add_agents(scope))))
      return Error{Errc::insufficient, "no agent can run it: " + task.why};
    const std::string& why = task.why.empty() ? task.message : task.why;
    if (on_progress && !why.empty() && std::exchange(told, why) != why) on_progress(why);
    // Masters do not commit that a task runs, so there is no revision to wait for.
    if (!pause_for(scope, std::clamp<Duration>(waited / 16, std::chrono::milliseconds(4),
                                               std::chrono::milliseconds(500))))
      return Error{Errc::cancelled, "the request was cancelled"};
  }
}

void abandon_job(const Scope& scope, const std::string& job) {
  static_cast<void>(lasting_client(scope).job_api().stop(job).get());
}

JobHandle handle_of_job(const Scope& scope, const std::string& job) {
  return {qualified_name(scope.project, job)};
}

Result<JobSpec> stored_job_of(const Scope& scope, const Container& container) {
  auto stored = read_record(scope, container_config_key(container.id));
  if (!stored) return stored.error();
  if (stored->is_null()) return Error{Errc::not_found, "No such container: " + container.id};
  auto config = convert_stored_container(*stored, container.id);
  if (!config) return config.error();
  TaskSettings& settings = config->job.stages.front().settings;
  settings.image = text_in(*stored, "image");
  // With `host_users`, a named user needs the right `run-as`.
  if (!settings.user.empty() && settings.user == image_user_of(scope, *stored, container.image_id))
    settings.user.clear();
  return std::move(config->job);
}

Result<void> complete_job(const Scope& scope, const Container& container, JobSpec& job) {
  TaskSettings& settings = job.stages.front().settings;
  if (container.has_layer) mount_layer(container, settings);
  return add_container_networks(scope, container, job);
}

Result<void> start_container(const Scope& scope, Container container) {
  auto job = runnable_job_of(scope, container);
  if (!job) return job.error();
  if (auto linked = add_container_links(scope, container, job->stages.front()); !linked)
    return linked;
  if (auto ended = end_copy_job(scope, container); !ended) return ended;
  const auto submitted = submit_run(scope, container, *std::move(job));
  auto task = submitted ? await_launch(scope, container.job()) : submitted.error();
  if (!task) {
    const Error& error = task.error();
    const bool is_final =
        submitted ? error.code == Errc::insufficient : error.outcome == Outcome::not_applied;
    if (!is_final || container.phase != ContainerPhase::starting) return error;
    if (submitted) abandon_job(scope, container.job());
    static_cast<void>(record_task(
        scope, container,
        {.state = TaskState::error, .message = error.context, .updated_at = wall_now()}));
    return error;
  }
  const auto saved = record_task(scope, container, *task);
  if (!saved && saved.error().code != Errc::not_found) return saved.error();
  // Another request may have stopped or removed the container before its job existed.
  if (!is_terminal(task->state) && (!saved || !saved->is_active() || saved->run != container.run))
    abandon_job(scope, container.job());
  if (has_failed_to_launch(*task) || (is_terminal(task->state) && !task->exit))
    return Error{Errc::invalid_argument, "unable to start container process: " +
                                             launch_error_text(task->message, task->detail)};
  return {};
}

Result<void> stop_container(const Scope& request, const Container& container,
                            std::optional<int> signal, std::optional<Duration> timeout) {
  // A stop that has begun continues without its client.
  const Scope scope{lasting_client(request), request.records, request.project, {}};
  const auto job = stored_job_of(scope, container);
  if (!job) return job.error();
  const StageSpec& stage = job->stages.front();
  const int own_signal = signal_number(stage.settings.stop_signal).value_or(SIGTERM);
  const int first = signal.value_or(own_signal);
  const Duration grace = timeout.value_or(stage.kill_grace);
  const auto noted = scope.records.write(
      {container_event(container, "kill", {{"signal", std::to_string(first)}})});
  if (!noted) return noted.error();
  if (container.is_paused)
    static_cast<void>(scope.client.task_api().resume(container.task()).get());
  // Stopping the job sends its own signal, and waits no longer than its own grace period.
  bool has_waited = false;
  if (container.is_running() && (first != own_signal || grace > stage.kill_grace)) {
    const bool restarts = stage.settings.restart.restarts_max > 0;
    auto done = signal_and_await(scope, container, first, restarts ? Duration() : grace);
    if (done && restarts && first != SIGKILL) done = await_command_end(scope, container, grace);
    has_waited = !done && done.error().code == Errc::timed_out;
  }
  const auto stopped = scope.client.job_api().stop(container.job()).get();
  if (!stopped && stopped.error().code != Errc::not_found) return stopped.error();
  if (has_waited || grace == Duration() || !await_job_end(scope, container.job(), grace)) {
    static_cast<void>(signal_and_await(scope, container, SIGKILL, {}));
    if (!await_job_end(scope, container.job(), job_end_time_max))
      return Error{Errc::unreachable,
                   "the container ends when its agent " + container.host + " responds again"};
  }
  const auto task = latest_task(scope, container.job());
  if (!task) return task.error();
  const auto saved =
      record_task(scope, container,
                  task->value_or(TaskInfo{.state = TaskState::killed, .updated_at = wall_now()}));
  return saved || saved.error().code == Errc::not_found ? Result<void>() : saved.error();
}

Result<Reply> signal_container(Request& request, const Container& container, int signal) {
  const Scope scope{lasting_client(request), request.records, request.project, {}};
  const auto job = stored_job_of(scope, container);
  if (!job) return job.error();
  const TaskSettings& settings = job->stages.front().settings;
  const bool ends = asks_to_end(signal, settings);
  if (ends && container.phase == ContainerPhase::restarting) {
    if (auto stopped = stop_container(scope, container, {}, {}); !stopped) return stopped.error();
    return empty_reply();
  }
  const auto noted = scope.records.write(
      {container_event(container, "kill", {{"signal", std::to_string(signal)}})});
  if (!noted) return noted.error();
  if (auto sent = signal_and_await(scope, container, signal, {}); !sent) return sent.error();
  if (ends && container.is_paused)
    static_cast<void>(set_container_paused(request, container, false));
  if (!ends || settings.restart.restarts_max == 0) return empty_reply();
  const auto marked = change_container(scope, container, [&](Container& now, Writes&) {
    if (now.run == container.run) now.starts_max = container.restarts + 1;
    return Result<void>();
  });
  if (!marked) return marked.error();
  request.exchange.respond(empty_reply());
  // Whoever sees the end stops the job. The leader's cleanup may be slower than the restart.
  static_cast<void>(await_command_end(scope, container, kill_watch_time));
  return streamed_reply();
}

Result<Reply> with_container_files(const Scope& scope, Container container,
                                   const std::function<Result<Reply>(const std::string&)>& use) {
  if (container.is_running()) return use(container.task());
  if (auto ended = end_copy_job(scope, container); !ended) return ended.error();
  const std::string id = container.job_name() + "-copy-" + random_id().substr(0, 8);
  const auto claimed =
      change_container(scope, container, [&](Container& now, Writes&) -> Result<void> {
        if (now.is_active() || now.copy_job != container.copy_job)
          return Error{Errc::conflict,
                       "the container is starting, or its files are being copied; try again"};
        now.copy_job = id;
        now.has_layer = true;
        return {};
      });
  if (!claimed) return claimed.error();
  auto job = runnable_job_of(scope, *claimed);
  if (!job) return job.error();
  job->id = JobId(id);
  TaskSettings& settings = job->stages.front().settings;
  settings.builtin = BuiltinCommand::pause;
  settings.network = {.mode = NetworkMode::none};
  settings.standard_input = StandardInput::none;
  settings.checks.clear();
  settings.restart = {};
  settings.retry_on.clear();
  job->stages.front().attempts_max = 1;  // Nobody would use or stop another attempt.
  settings.await_reader = false;
  settings.time_max = std::chrono::hours(1);
  const auto submitted = lasting_client(scope).job_api().submit(*std::move(job)).get();
  auto task = submitted ? await_launch(scope, id) : submitted.error();
  if (task && is_terminal(task->state)) task = Error{Errc::failed, task->message};
  const auto place = [&](Container& now, Writes&) -> Result<void> {
    now.agent = task->agent;
    now.host = task->hostname;
    return {};
  };
  const auto placed = task ? change_container(scope, *claimed, place) : task.error();
  auto reply = placed ? use(task->id) : placed.error();
  abandon_job(scope, id);
  return reply;
}

}  // namespace cluster::docker
