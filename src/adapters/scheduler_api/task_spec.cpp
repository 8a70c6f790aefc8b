#include "adapters/scheduler_api/task_spec.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

#include "adapters/mesos/fetching.hpp"
#include "adapters/mesos/ids.hpp"
#include "adapters/operator_api/reservations.hpp"
#include "adapters/operator_api/task_facts.hpp"
#include "base/task/spec_rules.hpp"

namespace cluster::gateway {
namespace {

constexpr Duration mesos_kill_grace = std::chrono::seconds(3);
constexpr double time_seconds_max = 365.0 * 24 * 3600;

Error refuse_task(std::string why) { return {Errc::invalid_argument, std::move(why)}; }

Duration seconds_to_duration(double seconds) {
  if (!(seconds > 0)) return {};
  return Duration(std::llround(std::min(seconds, time_seconds_max) * 1e6));
}

std::vector<std::string> arguments_of(const mesos::CommandInfo& command) {
  if (command.shell()) return {"/bin/sh", "-c", command.value()};
  std::vector<std::string> arguments(command.arguments().begin(), command.arguments().end());
  if (!command.has_value()) return arguments;
  // The first argument is only the name under which the program sees itself.
  if (arguments.empty()) arguments.emplace_back();
  arguments.front() = command.value();
  return arguments;
}

Result<void> read_environment(const mesos::Environment& environment, TaskSpec& spec) {
  for (const auto& variable : environment.variables()) {
    if (variable.type() != mesos::Environment::Variable::SECRET) {
      spec.command.environment[variable.name()] = variable.value();
    } else if (variable.secret().has_value()) {
      spec.command.environment[variable.name()] = variable.secret().value().data();
    } else if (variable.secret().has_reference()) {
      spec.settings.secrets.push_back(
          {.name = variable.secret().reference().name(), .variable = variable.name()});
    } else {
      return refuse_task("Environment variable '" + variable.name() +
                         "' of type 'SECRET' must have a secret set");
    }
  }
  return {};
}

// Mesos allows 0, where it checks again at once.
Duration interval_of(double seconds) {
  constexpr Duration least = std::chrono::milliseconds(100);
  return std::max(seconds_to_duration(seconds), least);
}

// A timeout of 0 is no limit.
Duration timeout_of(double seconds) {
  return seconds > 0 ? seconds_to_duration(seconds) : seconds_to_duration(time_seconds_max);
}

Result<HealthCheck> read_check(const mesos::HealthCheck& check) {
  HealthCheck read{.delay = seconds_to_duration(check.delay_seconds()),
                   .grace = seconds_to_duration(check.grace_period_seconds()),
                   .interval = interval_of(check.interval_seconds()),
                   .timeout = timeout_of(check.timeout_seconds()),
                   .failures_max = std::max(check.consecutive_failures(), 1u)};
  if (check.has_http() && check.type() != mesos::HealthCheck::TCP) {
    read.kind = check.http().scheme() == "https" ? CheckKind::https : CheckKind::http;
    read.port = static_cast<std::uint16_t>(check.http().port());
    if (!check.http().path().empty()) read.path = check.http().path();
  } else if (check.has_tcp()) {
    read.kind = CheckKind::tcp;
    read.port = static_cast<std::uint16_t>(check.tcp().port());
  } else if (check.has_command()) {
    read.command = arguments_of(check.command());
  } else {
    return refuse_task("HealthCheck must specify 'command', 'http' or 'tcp'");
  }
  return read;
}

// The framework is told the result as the task's readiness.
Result<HealthCheck> read_check(const mesos::CheckInfo& check) {
  HealthCheck read{.purpose = CheckPurpose::readiness,
                   .delay = seconds_to_duration(check.delay_seconds()),
                   .interval = interval_of(check.interval_seconds()),
                   .timeout = timeout_of(check.timeout_seconds())};
  if (check.has_http()) {
    read.kind = CheckKind::http;
    read.port = static_cast<std::uint16_t>(check.http().port());
    if (!check.http().path().empty()) read.path = check.http().path();
  } else if (check.has_tcp()) {
    read.kind = CheckKind::tcp;
    read.port = static_cast<std::uint16_t>(check.tcp().port());
  } else if (check.has_command()) {
    read.command = arguments_of(check.command().command());
  } else {
    return refuse_task("CheckInfo must specify 'command', 'http' or 'tcp'");
  }
  return read;
}

}  // namespace

Duration to_duration(const mesos::DurationInfo& time) {
  return std::chrono::duration_cast<Duration>(std::chrono::nanoseconds(time.nanoseconds()));
}

Result<void> read_command(const mesos::CommandInfo& command, const mesos::ContainerInfo* container,
                          const TaskOrigin& origin, TaskSpec& spec) {
  if (command.shell() && !command.has_value()) {
    return refuse_task("Shell command must have a value");
  }
  if (container != nullptr) {
    if (auto read = read_container(*container, spec); !read) return read;
  }
  const bool has_image = !spec.settings.image.empty();
  const bool is_docker = container != nullptr && container->type() == mesos::ContainerInfo::DOCKER;
  if (command.shell()) {
    spec.command.shell = command.value();
    spec.settings.image_entrypoint = !has_image;
  } else if (is_docker && command.has_value()) {
    // Docker passes everything to the image's entrypoint.
    spec.command.argv = {command.value()};
    spec.command.argv.insert(spec.command.argv.end(), command.arguments().begin(),
                             command.arguments().end());
  } else {
    spec.command.argv = arguments_of(command);
    spec.settings.image_entrypoint = !has_image || !command.has_value();
  }
  if (auto read = read_environment(command.environment(), spec); !read) return read;

  if (origin.ignores_user && !has_image) {
    // Many frameworks repeat their own user in each command.
    if (command.user() != origin.framework.user()) spec.settings.user = command.user();
  } else if (command.has_user()) {
    spec.settings.user = command.user();
  } else if (!has_image && origin.can_set_user && origin.framework.user() != "root") {
    // An image has users of its own.
    spec.settings.user = origin.framework.user();
  }
  for (const auto& uri : command.uris()) {
    mesos::append_downloads({.url = uri.value(),
                             .output_file = uri.output_file(),
                             .executable = uri.executable(),
                             .extract = uri.extract(),
                             .cache = uri.cache()},
                            spec.settings.downloads);
  }
  return {};
}

// Mesos' command executor passes most of its own variables on. The agent adds those with paths of
// its machine, such as MESOS_SANDBOX.
void add_variables(const mesos::TaskInfo& task, const TaskOrigin& origin,
                   std::map<std::string, std::string>& variables) {
  const auto add = [&](const char* name, const std::string& value) {
    if (!value.empty()) variables.emplace(name, value);
  };
  add("MESOS_ALLOCATION_ROLE", origin.role);
  add("MESOS_FRAMEWORK_ID", origin.framework.id().value());
  add("MESOS_EXECUTOR_ID", origin.executor.empty() ? task.task_id().value() : origin.executor);
  add("MESOS_SLAVE_ID", mesos::to_mesos_id(origin.agent.value()));
  add("MESOS_CHECKPOINT", origin.framework.checkpoint() ? "1" : "0");
  if (origin.http.empty()) return;
  add("MESOS_AGENT_ENDPOINT", origin.http);
  add("MESOS_SLAVE_PID", "slave(1)@" + origin.http);
}

Result<TaskSpec> to_task_spec(const mesos::TaskInfo& task, const TaskOrigin& origin) {
  TaskSpec spec{.id = TaskId(mesos::to_cluster_id(task.task_id().value())),
                .name = task.name(),
                .kill_grace = mesos_kill_grace};
  const auto resources = read_resources(task.resources());
  if (!resources) return resources.error();
  spec.resources = resources->total();
  if (task.has_executor() && !resources->volumes.empty()) {
    return refuse_task("A persistent volume must be among the resources of the task's executor");
  }
  if (task.kill_policy().has_grace_period()) {
    spec.kill_grace = std::clamp(to_duration(task.kill_policy().grace_period()), Duration(),
                                 rules::kill_grace_max);
  }
  for (const auto& label : task.labels().labels()) {
    if (!label.key().empty()) spec.labels[label.key()] = label.value();
  }
  if (task.has_command()) {
    const auto* container = task.has_container() ? &task.container() : nullptr;
    if (auto read = read_command(task.command(), container, origin, spec); !read) {
      return std::move(read).error();
    }
    add_variables(task, origin, spec.command.environment);
    if (!origin.executor.empty()) spec.labels[executor_label] = origin.executor;
    mount_volumes(*resources, task.resources(), spec);
  }
  if (task.has_health_check()) {
    auto check = read_check(task.health_check());
    if (!check) return std::move(check).error();
    spec.settings.checks.push_back(*std::move(check));
  }
  if (task.has_check()) {
    auto check = read_check(task.check());
    if (!check) return std::move(check).error();
    spec.settings.checks.push_back(*std::move(check));
  }
  if (task.has_max_completion_time()) {
    spec.settings.time_max = to_duration(task.max_completion_time());
  }
  spec.data = Bytes(task.SerializePartialAsString());
  return spec;
}

}  // namespace cluster::gateway
