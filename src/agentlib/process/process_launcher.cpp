#include "agentlib/process/process_launcher.hpp"

#include <signal.h>
#include <unistd.h>

#include <filesystem>
#include <functional>
#include <utility>

#include "agentlib/access/stage_outputs.hpp"
#include "agentlib/container/ids.hpp"
#include "agentlib/container/network_options.hpp"
#include "agentlib/container/service_names.hpp"
#include "agentlib/container/translate.hpp"
#include "agentlib/files/file_access.hpp"
#include "agentlib/health/image_check.hpp"
#include "agentlib/health/task_policy.hpp"
#include "agentlib/preparation/volume_health.hpp"
#include "agentlib/process/task_directory.hpp"
#include "agentlib/process/task_process.hpp"
#include "agentlib/process/task_result.hpp"
#include "agentlib/retention/job_file_arrival.hpp"
#include "agentlib/templates/service_files.hpp"
#include "agentlib/templates/template_files.hpp"
#include "api/wire/spec_codec.hpp"
#include "base/check.hpp"
#include "base/files/owned_file.hpp"
#include "base/files/worker.hpp"

namespace cluster::agentlib {

namespace fs = std::filesystem;

namespace {

constexpr int idle_pause_ms = 5'000;
constexpr int starts_pause_ms = 50;
constexpr int scope_pause_ms = 500;
constexpr std::chrono::seconds collect_pause{60};
constexpr std::chrono::milliseconds problems_age_max{100};

TaskFilesOptions with_places(TaskFilesOptions files, const std::string& directory) {
  files.images.directory = directory + "/images";
  files.images.ids = image_ids();
  files.images.is_low = [directory] {
    auto space = read_disk_space(directory);
    return space && space->is_low();
  };
  files.downloads.directory = directory + "/downloads";
  files.volumes.directory = directory + "/volumes";
  if (files.modules.network) {  // Otherwise these files would be out of date.
    files.service_names = service_names_file(directory);
    files.services = service_files_directory(directory);
  }
  files.stage_copies.has_outputs = std::bind_front(has_stage_outputs, directory);
  const auto is_full = [directory] {
    auto space = read_disk_space(directory);
    return space && space->is_full(false);
  };
  files.images.is_full = files.downloads.is_full = files.stage_copies.is_full = is_full;
  return files;
}

}  // namespace

ProcessLauncher::ProcessLauncher(runtime::Host& host, ProcessLauncherOptions options)
    : host_(host),
      options_(std::move(options)),
      server_(options_.supervisor, options_.supervisor_groups),
      files_(with_places(options_.files, options_.directory), host.logger().with_part("agent")),
      removed_(options_.directory + "/removed"),
      keeper_(
          options_.directory, options_.sandboxes_max, options_.sandbox_age_max,
          [this](const std::string& directory) { removed_.remove(directory); },
          options_.log_limits),
      outputs_(options_.directory, options_.output_bytes_max, host.logger().with_part("agent")),
      machine_({.directory = options_.directory,
                .supervisor = options_.supervisor,
                .memory_pressure = "/proc/pressure/memory"}),
      life_(options_.directory),
      disks_([this](const TaskKey& key, const DiskWatchPlace& place, std::uint64_t bytes) {
        loop_.give([this, key, problem = problem_of_full(place, bytes)] {
          on_disk_exceeded(key, problem);
        });
      }) {
  removed_.remove(arriving_files_directory(options_.directory));
  // Signals to the host's process must not be handled on this thread.
  sigset_t all;
  sigset_t before;
  ::sigfillset(&all);
  ::pthread_sigmask(SIG_SETMASK, &all, &before);
  thread_ = std::thread([this] { work(); });
  ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
}

ProcessLauncher::~ProcessLauncher() {
  loop_.close();  // An agent that ends starts nothing new; what it was to do is in its checkpoint.
  thread_.join();
  thread_end_.request_stop();
  abandon_runs();
  server_.end();
  leave_groups();
}

// Ends preparations, which the next agent begins again.
void ProcessLauncher::abandon_runs() {
  for (auto& [key, run] : runs_) run.preparer.request_stop();
  for (auto& [key, run] : runs_) {
    unwatch(run);
    disks_.end(key);
  }
  runs_.clear();
}

// Processes that have just ended may need a moment to leave their groups.
void ProcessLauncher::leave_groups() {
  for (int round = 0; round < 20 && !groups_.is_done(); ++round) {
    if (round > 0) std::this_thread::sleep_for(std::chrono::milliseconds(5));
    groups_.try_again();
  }
  if (options_.cgroups) options_.cgroups->leave();
  remove_agent_groups(options_.supervisor_groups);
}

void ProcessLauncher::start(LaunchObserver& observer, const std::vector<TaskRow>& known) {
  observer_ = &observer;
  loop_.give([this, known, start = ++starts_] {
    current_ = start;
    recover_all(known);
  });
}

void ProcessLauncher::give_secrets(const TaskKey& key,
                                   const std::vector<wire::TaskSecret>& values) {
  SecretTexts texts;
  for (const wire::TaskSecret& one : values) texts[one.name] = std::string(one.value.view());
  loop_.give([this, key, texts = std::move(texts)] { secrets_[key] = texts; });
}

void ProcessLauncher::launch(const TaskKey& key, const Bytes& spec, bool ends_with_agent) {
  loop_.give([this, key, request = Request{.spec = spec, .ends_with_agent = ends_with_agent}] {
    launch_fresh(key, request);
  });
}

void ProcessLauncher::restart(const TaskKey& key, const Bytes& spec, bool ends_with_agent,
                              std::uint32_t restarts) {
  loop_.give(
      [this, key,
       request = Request{.spec = spec, .ends_with_agent = ends_with_agent, .restarts = restarts}] {
        launch_again(key, request);
      });
}

void ProcessLauncher::terminate(const TaskKey& key) {
  loop_.give([this, key] { signal(key, terminate_signal); });
}

void ProcessLauncher::destroy(const TaskKey& key) {
  loop_.give([this, key] { signal(key, destroy_signal); });
}

// The supervisor may be blocked too. It stays, and records the end later.
void ProcessLauncher::destroy_without_disk(const TaskKey& key) {
  std::unique_lock lock(supervisors_mutex_);
  const auto found = supervisors_.find(key);
  if (found == supervisors_.end()) return;
  const ProcessMark supervisor = found->second;
  lock.unlock();
  if (is_alive(supervisor)) kill_descendants(supervisor.pid);
}

// Its supervisor learns of the end, and kills the rest of the container.
void ProcessLauncher::restart_container(const TaskKey& key, const std::string& name) {
  loop_.give([this, key, name] {
    const std::string run = run_directory(options_.directory, key);
    const auto mark = read_mark(container_directory(run, name), started_file);
    const OwnedFile pidfd(mark ? open_pidfd(mark->pid) : -1);
    if (pidfd && is_alive(*mark)) send_signal(pidfd.get(), SIGKILL);
  });
}

void ProcessLauncher::forget(const TaskKey& key) {
  loop_.give([this, key] { forget_run(key); });
}

void ProcessLauncher::work() {
  while (loop_.run_commands()) {
    groups_.try_again();
    if (auto now = SandboxKeeper::Clock::now(); now >= collect_at_) {
      keeper_.collect(now);
      collect_at_ = now + collect_pause;
    }
    look_at_scope();
    look_at_machine();
    look_at_starts();
    outputs_.look(OutputLimiter::Clock::now());
    loop_.wait(pause_ms(), [this](std::uint64_t token) { on_readable(token); });
  }
}

int ProcessLauncher::pause_ms() const {
  int pause = groups_.is_done() ? idle_pause_ms : GroupRemover::pause_ms;
  if (scope_problem_) pause = std::min(pause, scope_pause_ms);
  if (!starting_.empty()) pause = std::min(pause, starts_pause_ms);
  auto now = OutputLimiter::Clock::now();
  auto next = std::min(outputs_.look_at(), look_at_);
  if (next <= now) return 0;
  if (next - now >= std::chrono::milliseconds(pause)) return pause;
  return static_cast<int>(std::chrono::ceil<std::chrono::milliseconds>(next - now).count());
}

void ProcessLauncher::look_at_machine() {
  auto now = OutputLimiter::Clock::now();
  if (now < look_at_) return;
  look_at_ = now + std::chrono::milliseconds(idle_pause_ms);
  server_.find_end();
  look_at_memory();
  make_room();
  std::vector<AgentProblem> problems = machine_.problems();
  if (scope_problem_) problems.push_back(*scope_problem_);
  for (std::string& problem : files_.registry_problems()) {
    problems.push_back({.kind = "registry", .message = std::move(problem)});
  }
  if (problems == problems_) return;
  problems_ = problems;
  tell([problems = std::move(problems)](LaunchObserver& to) { to.on_problems(problems); });
}

const std::vector<AgentProblem>& ProcessLauncher::problems_now() {
  const auto now = OutputLimiter::Clock::now();
  if (now - latest_look_ < problems_age_max) return latest_problems_;
  latest_look_ = now;
  make_room();
  return latest_problems_ = machine_.problems();
}

void ProcessLauncher::make_room() {
  if (!machine_.is_disk_low()) return;
  removed_.finish();
  files_.make_room();
  keeper_.make_room(SandboxKeeper::Clock::now(), [this] { return !machine_.is_disk_low(); });
}

void ProcessLauncher::watch(const TaskKey& key, Run& run, int file) {
  run.watch = loop_.watch(file);
  watched_.emplace(run.watch, key);
}

void ProcessLauncher::unwatch(Run& run) {
  loop_.unwatch(run.watch);
  watched_.erase(run.watch);
  run.watch = 0;
}

void ProcessLauncher::on_readable(std::uint64_t token) {
  const auto found = watched_.find(token);
  if (found == watched_.end()) return;
  const TaskKey key = found->second;
  Run& run = runs_.at(key);
  if (run.phase == Phase::starting) {
    const auto answer = SupervisorServer::read_answer(loop_.file(token));
    unwatch(run);
    on_answer(key, run, answer);
  } else {
    unwatch(run);
    settle(key, run);
  }
}

void ProcessLauncher::on_answer(const TaskKey& key, Run& run,
                                std::optional<SupervisorAnswer> answer) {
  const std::string directory = run_directory(options_.directory, key);
  if (auto supervisor = read_mark(directory, supervisor_file)) {
    return attach(key, run, *supervisor);
  }
  if (answer == no_disk) {
    return fail(key, run, "disk", "there is no room for a task's records in " + directory);
  }
  if (answer == no_process) {
    return fail(key, run, "supervisor", "the machine allows no further process for a supervisor");
  }
  const std::string end = server_.find_end();
  fail(key, run, "supervisor",
       options_.supervisor + " did not start the task" + (end.empty() ? "" : ": " + end));
}

void ProcessLauncher::attach(const TaskKey& key, Run& run, const ProcessMark& supervisor) {
  int pidfd = open_pidfd(supervisor.pid);
  // This check comes after opening the descriptor, because from then on the number can't be reused.
  if (pidfd < 0 || !is_alive(supervisor)) {
    if (pidfd >= 0) ::close(pidfd);
    return settle(key, run);
  }
  run.phase = Phase::running;
  {
    const std::lock_guard lock(supervisors_mutex_);
    supervisors_[key] = supervisor;
  }
  outputs_.begin(key);
  watch(key, run, pidfd);
  const std::string directory = run_directory(options_.directory, key);
  watch_disk(key, run);
  if (!read_end(directory) && has_started(key, run)) {
    tell_start(key, run);
  } else if (run.starts_later) {
    starting_.insert(key);
  }
  if (run.wants_terminate) send_signal(loop_.file(run.watch), terminate_signal);
  if (run.wants_destroy) send_signal(loop_.file(run.watch), destroy_signal);
}

// The supervisor is gone; the files that it left show how the task ended.
void ProcessLauncher::settle(const TaskKey& key, Run& run, WallTime ended_at) {
  std::string directory = run_directory(options_.directory, key);
  const auto record = read_exit(directory);
  if (auto recorded = to_task_end(record, run.is_of_job)) {
    // The start of a task that ended immediately was not reported yet; a failed launch has no
    // start.
    if (recorded->exit && has_started(key, run)) tell_start(key, run);
    if (recorded->exit && recorded->reason.empty() && !run.disk_problem.empty()) {
      recorded->reason = "disk_limit";
      recorded->message = run.disk_problem;
    }
    if (recorded->exit && recorded->reason.empty() && !run.was_told_to_end) {
      std::string changed = why_restarted(directory);
      if (!changed.empty()) {
        recorded->reason = reason_new_files;
        recorded->message = std::move(changed);
      }
    }
    // Even the exit code 0 does not mean that an interrupted task has done its work.
    if (record->was_stopped && !run.was_told_to_end && why_restarted(directory).empty()) {
      recorded->reason = reason_machine_restarted;
      recorded->message = stopped_by_shutdown;
    }
    recorded->at = ended_at;
    settle_oom_kills(key, run, *record, *recorded);
    blame_volumes(run, *recorded);
    for (const std::string& name : run.written_volumes)
      note_volume_use(options_.directory + "/volumes", name, recorded->at);
    return end_with_results(key, run, *std::move(recorded));
  }
  kill_leftovers(directory, sandbox_directory(options_.directory, key), run.cgroup);
  if (const auto mark = read_mark(directory, supervisor_file); mark && mark->boot != boot_id()) {
    return end(
        key, run,
        TaskEnd{.reason = reason_machine_restarted,
                .message = "its machine was restarted, and how the task ended is not known"});
  }
  end(key, run,
      TaskEnd{.reason = "supervisor_died",
              .message = "its supervisor died, and how the task ended is not known"});
}

// Adds what a task that has succeeded leaves for later stages, or says what is missing. The files
// stay until the task is forgotten, so an agent that starts again finds the same.
void ProcessLauncher::end_with_results(const TaskKey& key, Run& run, TaskEnd how) {
  if (how.exit != TaskExit{} || !how.reason.empty() || run.was_told_to_end)
    return end(key, run, std::move(how));
  const std::string sandbox = sandbox_directory(options_.directory, key);
  SuccessFacts facts{.has_outputs = run.has_outputs};
  if (run.has_outputs || run.is_of_job) {
    const auto mark = read_mark(run_directory(options_.directory, key), supervisor_file);
    const auto has_result = [&] {
      return ::access((sandbox + "/" + result_file).c_str(), F_OK) == 0;
    };
    facts.is_of_earlier_boot = mark && mark->boot != boot_id();
    facts.has_result = facts.is_of_earlier_boot && with_file_access(has_result);
  }
  const AfterSuccess step = step_after_success(facts);
  if (step == AfterSuccess::lose) return end(key, run, end_with_lost_results());
  if (run.is_of_job) add_result(sandbox, how);
  if (!how.reason.empty() || step == AfterSuccess::report) return end(key, run, std::move(how));
  run.phase = Phase::sealing;
  run.preparation = ++last_preparation_;
  run.preparer = start_worker([this, key, id = run.preparation,
                               how = std::move(how)](const std::stop_token& cancel) mutable {
    seal_outputs(task_directory(options_.directory, key), how, cancel);
    loop_.give([this, key, id, how] {
      const auto found = runs_.find(key);
      if (found == runs_.end() || found->second.preparation != id) return;
      found->second.preparer = {};
      end(key, found->second, how);
    });
  });
}

// A program rarely says that it has failed because of a disk.
void ProcessLauncher::blame_volumes(const Run& run, TaskEnd& end) const {
  if (!end.exit || end.exit == TaskExit{} || !end.reason.empty() || run.was_told_to_end) return;
  for (const std::string& name : run.written_volumes) {
    const std::string problem = problem_of_volume_disk(options_.directory + "/volumes", name);
    if (problem.empty()) continue;
    end.message = describe(end) + "; volume " + name + ": " + problem;
    return;
  }
}

// True if the task's own command runs or has run.
bool ProcessLauncher::has_started(const TaskKey& key, const Run& run) const {
  return !run.starts_later ||
         read_mark(run_directory(options_.directory, key), started_file).has_value();
}

void ProcessLauncher::look_at_starts() {
  std::erase_if(starting_, [this](const TaskKey& key) {
    const auto found = runs_.find(key);
    if (found == runs_.end() || found->second.phase != Phase::running) return true;
    if (!has_started(key, found->second)) return false;
    tell_start(key, found->second);
    return true;
  });
}

void ProcessLauncher::tell_stages(const TaskKey& key, Run& run) {
  std::vector<wire::TaskSpan> stages = run.stages.take();
  if (stages.empty()) return;
  if (run.has_network) {
    auto network = read_network_stage(run_directory(options_.directory, key));
    if (network) stages.push_back(*std::move(network));
  }
  tell([key, stages = std::move(stages)](LaunchObserver& to) { to.on_task_stages(key, stages); });
}

void ProcessLauncher::tell_start(const TaskKey& key, Run& run) {
  if (std::exchange(run.has_told_start, true)) return;
  tell_stages(key, run);
  if (auto ports = read_file(run_directory(options_.directory, key) + "/" + extra_ports_file)) {
    tell([key, text = *std::move(ports)](LaunchObserver& to) { to.on_task_ports(key, text); });
  }
  if (const auto text =
          read_file(run_directory(options_.directory, key) + "/" + image_check_file)) {
    if (const auto stored = parse_task_settings(*text); stored && !stored->checks.empty())
      tell([key, check = stored->checks[0]](LaunchObserver& to) { to.on_image_check(key, check); });
  }
  if (run.is_of_job) {
    if (auto text = read_file(run_directory(options_.directory, key) + "/" + image_digests_file))
      tell([key, text = *std::move(text)](LaunchObserver& to) { to.on_task_images(key, text); });
  }
  tell([key](LaunchObserver& to) { to.on_task_started(key); });
}

// The task could not be started. If the machine is the reason, that shows at the next look at it.
void ProcessLauncher::fail(const TaskKey& key, Run& run, std::string reason, std::string why) {
  look_at_ = {};
  end(key, run, TaskEnd{.reason = std::move(reason), .message = std::move(why)});
}

void ProcessLauncher::end(const TaskKey& key, Run& run, TaskEnd how) {
  run.phase = Phase::ended;
  {
    const std::lock_guard lock(supervisors_mutex_);
    supervisors_.erase(key);
  }
  const bool is_success = how.exit == TaskExit{} && how.reason.empty();
  run.has_failed = !is_success && (!run.was_told_to_end || !run.disk_problem.empty());
  tell_stages(key, run);
  outputs_.end(key);
  disks_.end(key);
  const std::string gate = gate_directory(options_.directory) + "/" + gate_file(key);
  ::unlink((gate + gate_request_suffix).c_str());
  ::unlink(gate.c_str());
  // With these files, every further run would exceed the limit too.
  if (how.reason == "disk_limit") removed_.remove(layer_directory(options_.directory, key));
  groups_.add(std::exchange(run.cgroup, {}));
  tell([key, how = std::move(how)](LaunchObserver& to) { to.on_task_ended(key, how); });
}

void ProcessLauncher::signal(const TaskKey& key, int number) {
  auto found = runs_.find(key);
  if (found == runs_.end()) return;
  Run& run = found->second;
  run.was_told_to_end = true;
  if (run.phase == Phase::running) return send_signal(loop_.file(run.watch), number);
  // There is no supervisor to signal yet.
  if (number == terminate_signal) run.wants_terminate = true;
  if (number == destroy_signal) run.wants_destroy = true;
  run.preparer.request_stop();
}

void ProcessLauncher::forget_run(const TaskKey& key) {
  secrets_.erase(key);
  auto found = runs_.find(key);
  if (found == runs_.end()) return;
  CLUSTER_CHECK(found->second.phase == Phase::ended, "only an ended task is forgotten", key.task);
  const bool has_failed = found->second.has_failed;
  // Not before: an agent that starts again looks for them once more.
  if (has_failed || found->second.was_told_to_end) {
    forget_stage_outputs(task_directory(options_.directory, key));
  }
  runs_.erase(found);
  if (!problems_.empty()) look_at_ = {};  // There may be free space again.
  // These files must go, because a later task with the same id would be mistaken for this one.
  removed_.remove(run_directory(options_.directory, key));
  std::error_code error;
  if (!fs::exists(sandbox_directory(options_.directory, key), error)) return;
  // A layer stays as long as the output of a failure, because the cluster may be stopped for days.
  const bool has_layer = fs::exists(layer_directory(options_.directory, key), error);
  keeper_.add(key, SandboxKeeper::Clock::now(), has_failed || has_layer);
  keeper_.collect(SandboxKeeper::Clock::now());
}

}  // namespace cluster::agentlib
