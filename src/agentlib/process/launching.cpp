// How the process launcher starts a task: sandbox, preparation, order, supervisor.
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <utility>

#include "agentlib/access/stage_outputs.hpp"
#include "agentlib/executor/relayed_executors.hpp"
#include "agentlib/fence.hpp"
#include "agentlib/history/job_owner.hpp"
#include "agentlib/identity/identity_mount.hpp"
#include "agentlib/modules/missing_modules.hpp"
#include "agentlib/preparation/task_access.hpp"
#include "agentlib/preparation/volume_health.hpp"
#include "agentlib/process/check_address.hpp"
#include "agentlib/process/host_file.hpp"
#include "agentlib/process/lease_file.hpp"
#include "agentlib/process/mesos_variables.hpp"
#include "agentlib/process/nomad_variables.hpp"
#include "agentlib/process/process_launcher.hpp"
#include "agentlib/process/task_directory.hpp"
#include "agentlib/process/task_process.hpp"
#include "agentlib/process/task_result.hpp"
#include "api/model/job_task_ids.hpp"
#include "api/model/restart_policy.hpp"
#include "api/wire/spec_codec.hpp"
#include "base/check.hpp"
#include "base/files/confined_directory.hpp"
#include "base/files/owned_file.hpp"
#include "base/files/record_fields.hpp"
#include "base/files/worker.hpp"
#include "base/task/check_label.hpp"
#include "base/task/once_label.hpp"
#include "base/task/registry_secret.hpp"
#include "base/task/task_ports.hpp"

namespace cluster::agentlib {

namespace fs = std::filesystem;

namespace {

constexpr std::chrono::seconds progress_pause{3};  // Each message is stored and sent.
constexpr std::string_view restarts_variable = "CLUSTER_RESTARTS=";

// Returns 0 or an errno. On the machine's network, clients are led only to the task's own ports.
int write_check_address(const TaskSpec& spec, const std::string& run) {
  const auto machine = spec.labels.find(check_host_label);
  const NetworkSettings& network = spec.settings.network;
  if (machine == spec.labels.end() || network.mode == NetworkMode::none) return 0;
  std::string text;
  if (network.mode == NetworkMode::host) {
    put_field(text, "machine", machine->second);
    const std::vector<std::uint64_t> own = first_ports(spec.resources, UINT16_MAX);
    const auto add_ports = [&](const std::vector<HealthCheck>& checks) {
      for (const HealthCheck& check : checks) {
        const std::uint16_t port = port_of(check, network, spec.resources);
        if (std::ranges::count(own, port) > 0) put_field(text, "port", std::to_string(port));
      }
    };
    add_ports(spec.settings.checks);
    for (const TaskContainer& container : spec.settings.containers) add_ports(container.checks);
  }
  return write_file(run, check_address_file, text, {});
}

int sync_order(const std::string& run) {
  for (const char* name : {order_file, ".", "..", "../..", "../../.."}) {
    const OwnedFile file(::open((run + "/" + name).c_str(), O_RDONLY | O_CLOEXEC));
    if (!file || ::fsync(file.get()) != 0) return errno;
  }
  return 0;
}

}  // namespace

std::uint32_t restarts_of(const LaunchOrder& order) {
  for (auto variable = order.environment.rbegin(); variable != order.environment.rend();
       ++variable) {
    if (!variable->starts_with(restarts_variable)) continue;
    return static_cast<std::uint32_t>(
        std::strtoul(variable->c_str() + restarts_variable.size(), nullptr, 10));
  }
  return 0;
}

void ProcessLauncher::launch_fresh(const TaskKey& key, const Request& request) {
  CLUSTER_CHECK(!runs_.contains(key), "a task is launched once", key.task);
  // An earlier task with the same id may have left its sandbox.
  removed_.remove(task_directory(options_.directory, key));
  keeper_.drop(key);
  begin(key, runs_[key], request);
}

void ProcessLauncher::launch_again(const TaskKey& key, const Request& request) {
  const auto found = runs_.find(key);
  if (found == runs_.end()) return;
  CLUSTER_CHECK(found->second.phase == Phase::ended, "only an ended task is restarted", key.task);
  Images images = std::move(found->second.images);
  found->second = {};
  found->second.images = std::move(images);
  removed_.remove(run_directory(options_.directory, key));
  ::unlink((sandbox_directory(options_.directory, key) + "/" + result_file).c_str());
  begin(key, found->second, request);
}

void ProcessLauncher::begin(const TaskKey& key, Run& run, const Request& request) {
  if (scope_problem_) return fail(key, run, scope_problem_->kind, scope_problem_->message);
  for (const AgentProblem& problem : problems_now()) {
    if (problem.blocks_launches) return fail(key, run, problem.kind, problem.message);
  }
  auto spec = wire::decode_task_spec(request.spec.view());
  if (!spec) return fail(key, run, "launch_failed", spec.error().context);
  // An earlier agent with more modules may have accepted the task.
  if (auto met = check_task_modules(spec->settings, options_.files.modules); !met)
    return fail(key, run, "launch_failed", met.error().context);
  run.is_of_job = spec->job.has_value();
  run.has_outputs = !spec->settings.outputs.empty();
  run.disk_bytes_max = disk_limit_of(*spec);
  run.volumes = volumes_with_sizes(*spec, options_.directory + "/volumes");
  run.written_volumes = written_volumes(spec->settings);
  const std::string sandbox = sandbox_directory(options_.directory, key);
  const std::string directory = run_directory(options_.directory, key);
  const bool needs_files = TaskFiles::needs_preparation(spec->settings);
  if (needs_files) {
    // Earlier agents may have prepared the task completely, or left something incomplete.
    if (auto order = read_order(directory)) {
      run.image_files = files_.hold(directory, *order);
      return run_order(key, run, request, *spec, *std::move(order));
    }
    if (request.restarts == 0) removed_.remove(sandbox);
    removed_.remove(directory);
  }
  if (!needs_files) run.stages.begin("sandbox");
  std::error_code error;
  fs::create_directories(fs::path(sandbox).parent_path().parent_path(), error);
  for (const std::string& one : {task_directory(options_.directory, key), sandbox, directory}) {
    if (!error) fs::create_directory(one, error);
  }
  if (error) {
    return fail(key, run, "disk", "cannot make its sandbox " + sandbox + ": " + error.message());
  }
  if (auto closed = close_task_directory(task_directory(options_.directory, key)); !closed) {
    return fail(key, run, "disk", closed.error().context);
  }
  if (spec->settings.keep_files && spec->job) take_over_layer(key, *spec);
  store_job_role(options_.directory, key, spec->job_role);
  if (const int code = write_host_file(*spec, sandbox); code != 0) {
    return fail(key, run, "disk",
                "cannot write its host file: " + std::generic_category().message(code));
  }
  if (const int code = write_relay_file(options_.directory, key, *spec); code != 0) {
    return fail(key, run, "disk",
                "cannot order its executor's relay: " + std::generic_category().message(code));
  }
  auto order = make_order(key, options_.agent, *spec, sandbox);
  if (!order) return fail(key, run, "launch_failed", order.error().context);
  add_mesos_variables(*spec, {.hostname = options_.hostname, .library = find_mesos_library()},
                      *order);
  add_nomad_variables(*spec, options_.hostname, *order);
  if (auto added = add_identity_variable(options_.directory, *spec, *order); !added)
    return fail(key, run, "no_secret", added.error().context);
  if (request.restarts > 0) {
    order->environment.push_back(std::string(restarts_variable) + std::to_string(request.restarts));
  }
  if (!needs_files) return run_order(key, run, request, *spec, *std::move(order));
  prepare(key, run, request,
          {.spec = *std::move(spec),
           .order = *std::move(order),
           .sandbox = sandbox,
           .run = directory,
           .is_restart = request.restarts > 0,
           .images = run.images,
           .key = key});
}

void ProcessLauncher::take_over_layer(const TaskKey& key, const TaskSpec& spec) {
  constexpr int attempts_max = 20;  // Agents may have dropped the attempts in between.
  const auto named = spec.labels.find(files_task_label);
  for (const TaskId& last : {previous_attempt(key.task),
                             named == spec.labels.end() ? TaskId() : TaskId(named->second)}) {
    TaskKey earlier{key.framework, last};
    for (int i = 0; i < attempts_max && is_safe(earlier); ++i) {
      const auto run = runs_.find(earlier);
      if (run != runs_.end() && run->second.phase != Phase::ended) return;
      std::error_code error;
      fs::rename(layer_directory(options_.directory, earlier),
                 layer_directory(options_.directory, key), error);
      if (error != std::errc::no_such_file_or_directory) return;
      earlier.task = previous_attempt(earlier.task);
    }
  }
}

void ProcessLauncher::prepare(const TaskKey& key, Run& run, const Request& request,
                              PrepareRequest files) {
  if (const auto known = secrets_.find(key); known != secrets_.end()) {
    for (const char* name : {rules::registry_secret, rules::joined_registry_secrets})
      if (known->second.contains(name)) files.registry_secret = known->second.at(name);
  }
  run.phase = Phase::preparing;
  run.preparation = ++last_preparation_;
  run.preparer = start_worker([this, key, request, id = run.preparation,
                               files = std::move(files)](const std::stop_token& cancel) {
    using Clock = std::chrono::steady_clock;
    auto tell_after = Clock::time_point::min();
    auto tell = [&](const std::string& message) {
      if (Clock::now() < tell_after) return;
      tell_after = Clock::now() + progress_pause;
      loop_.give([this, key, id, message] { tell_progress(key, id, message); });
    };
    LaunchStages stages;
    auto prepared = files_.prepare(files, {.cancel = cancel, .on_progress = tell}, stages);
    stages.end();
    loop_.give([this, key,
                done = Preparation{.number = id,
                                   .request = request,
                                   .spec = files.spec,
                                   .prepared = std::move(prepared),
                                   .stages = std::move(stages)}] { on_prepared(key, done); });
  });
}

void ProcessLauncher::on_prepared(const TaskKey& key, Preparation done) {
  const auto found = runs_.find(key);
  if (found == runs_.end() || found->second.preparation != done.number) return;
  Run& run = found->second;
  run.preparer = {};  // It has nothing left to do.
  run.stages = std::move(done.stages);
  if (!done.prepared) {
    look_at_ = {};
    return end(key, run, end_of_failed_preparation(done.prepared.error(), run.stages.latest()));
  }
  if (run.wants_terminate || run.wants_destroy) {
    return end(key, run, end_of_failed_preparation({.code = Errc::cancelled}));
  }
  run.images = std::move(done.prepared->images);
  // Otherwise the last message about a pull would stay while they run.
  if (!done.spec.settings.image.empty() &&
      std::ranges::any_of(done.prepared->order.containers, &OrderedContainer::is_init))
    tell_progress(key, done.number, "waits for its init containers");
  run_order(key, run, done.request, done.spec, std::move(done.prepared->order));
}

void ProcessLauncher::run_order(const TaskKey& key, Run& run, const Request& request,
                                const TaskSpec& spec, LaunchOrder order) {
  run.phase = Phase::starting;
  look_at_scope();
  if (scope_problem_) return fail(key, run, scope_problem_->kind, scope_problem_->message);
  run.stages.begin("start");
  order.supervisor_cgroups = options_.supervisor_groups;
  if (options_.output_bytes_max != 0) {
    const std::uint32_t files = std::max(options_.output_files, 2u);
    order.output = {.file_bytes_max = std::max<std::uint64_t>(options_.output_bytes_max / files, 1),
                    .files_max = files,
                    .awaits_reader = spec.settings.await_reader};
  }
  if (needs_lease(key, spec.settings)) order.lease = options_.directory + "/" + lease_file;
  if (request.ends_with_agent) {
    if (const auto own = spec.labels.find(own_lease_label); own != spec.labels.end())
      order.lease = options_.directory + "/" + own_leases_directory + "/" + own->second;
    auto life = life_.path();
    if (!life) return fail(key, run, "disk", life.error().context);
    order.life = *life;
  }
  if (auto limited = limit(key, run, spec, order); !limited) {
    const bool is_wrong = limited.error().code == Errc::invalid_argument;
    return fail(key, run, is_wrong ? "launch_failed" : "agent", limited.error().context);
  }
  const auto secrets = secrets_of(key, spec);
  if (!secrets) {
    const bool is_unknown = secrets.error().code == Errc::not_found;
    return fail(key, run, is_unknown ? "no_secret" : "launch_failed", secrets.error().context);
  }
  if (auto listed = list_outputs(key, spec.settings); !listed) {
    const bool is_wrong = listed.error().code == Errc::invalid_argument;
    return fail(key, run, is_wrong ? "launch_failed" : "disk", listed.error().context);
  }
  const std::string directory = run_directory(options_.directory, key);
  int code = write_check_address(spec, directory);
  if (code == 0) code = write_orders(directory, order);
  // Whatever the disk loses, the next agent finds this order, and knows that the task may have run.
  if (code == 0 && spec.labels.contains(once_label)) code = sync_order(directory);
  if (code != 0) {
    return fail(key, run, "disk", "cannot write " + directory + ": " + std::strerror(code));
  }
  run.starts_later = starts_later(order);
  run.has_network = order.container && !order.container->plugins.empty();
  auto answer = server_.start(directory, *secrets);
  if (!answer) return fail(key, run, "supervisor", answer.error().context);
  watch(key, run, answer->release());
}

// Says which files later stages get, while there is still room on the disk.
Result<void> ProcessLauncher::list_outputs(const TaskKey& key, const TaskSettings& settings) const {
  if (settings.outputs.empty()) return {};
  std::vector<std::string> paths;
  for (const std::string& output : settings.outputs) {
    auto path = plain_path(output);
    if (!path) {
      return Error{Errc::invalid_argument,
                   "outputs has \"" + output + "\", which is no path below the task's sandbox"};
    }
    paths.push_back(*std::move(path));
  }
  const std::string directory = task_directory(options_.directory, key);
  const int code = list_stage_outputs(directory, paths);
  return code == 0 ? Result<void>() : system_error("write to " + directory, code);
}

Result<SecretTexts> ProcessLauncher::secrets_of(const TaskKey& key, const TaskSpec& spec) const {
  SecretTexts values;
  const auto known = secrets_.find(key);
  for (const SecretUse& secret : spec.settings.secrets) {
    if (known == secrets_.end() || !known->second.contains(secret.name)) {
      return Error{Errc::not_found, "the agent does not have the value of the secret " +
                                        secret.name + ", which masters send with the task"};
    }
    const std::string& value = known->second.at(secret.name);
    if (!secret.variable.empty() && value.find('\0') != std::string::npos) {
      return Error{Errc::invalid_argument, "the secret " + secret.name +
                                               " has a NUL byte, so it cannot be the variable " +
                                               secret.variable + "; use `file`"};
    }
    values[secret.name] = value;
  }
  return values;
}

void ProcessLauncher::tell_progress(const TaskKey& key, std::uint64_t preparation,
                                    const std::string& message) {
  const auto found = runs_.find(key);
  if (found == runs_.end() || found->second.preparation != preparation) return;
  if (found->second.phase != Phase::preparing) return;
  tell([key, message](LaunchObserver& to) { to.on_task_progress(key, message); });
}

}  // namespace cluster::agentlib
