#include "adapters/scheduler_api/executor_spec.hpp"

#include <algorithm>
#include <utility>

#include "adapters/operator_api/reservations.hpp"
#include "base/task/spec_rules.hpp"
#include "schema/mesos/executor.pb.h"

namespace cluster::gateway {
namespace {

constexpr Duration shutdown_grace = std::chrono::seconds(5);

// The variables of Mesos' executors. The agent replaces ${agent.NAME}.
void add_variables(const mesos::ExecutorInfo& executor, const mesos::FrameworkInfo& framework,
                   Duration grace, bool has_image, std::map<std::string, std::string>& variables) {
  const char* sandbox = has_image ? "/mnt/mesos/sandbox" : "${agent.sandbox}";
  const auto seconds = std::chrono::duration_cast<std::chrono::seconds>(grace).count();
  const std::pair<const char*, std::string> all[] = {
      {"MESOS_FRAMEWORK_ID", framework.id().value()},
      {"MESOS_EXECUTOR_ID", executor.executor_id().value()},
      {"MESOS_DIRECTORY", sandbox},
      {"MESOS_SANDBOX", sandbox},
      {"MESOS_AGENT_ENDPOINT", "${agent.http}"},
      {"MESOS_SLAVE_ID", "${agent.id}"},
      {"MESOS_SLAVE_PID", "slave(1)@${agent.http}"},
      {"MESOS_CHECKPOINT", framework.checkpoint() ? "1" : "0"},
      {"MESOS_EXECUTOR_SHUTDOWN_GRACE_PERIOD", std::to_string(seconds) + "secs"},
      {"LIBPROCESS_IP", "${agent.http_host}"},
      {"LIBPROCESS_PORT", "0"}};
  for (const auto& [name, value] : all) variables.emplace(name, value);
  if (!framework.checkpoint()) return;
  variables.emplace("MESOS_RECOVERY_TIMEOUT", "15mins");
  variables.emplace("MESOS_SUBSCRIPTION_BACKOFF_MAX", "2secs");
}

}  // namespace

mesos::ExecutorInfo completed(const mesos::ExecutorInfo& executor,
                              const mesos::FrameworkInfo& framework) {
  mesos::ExecutorInfo complete = executor;
  *complete.mutable_framework_id() = framework.id();
  return complete;
}

Result<TaskSpec> to_executor_spec(const mesos::ExecutorInfo& executor, const TaskOrigin& origin,
                                  TaskId id) {
  TaskSpec spec{.id = std::move(id),
                .name = executor.name().empty() ? executor.executor_id().value() : executor.name(),
                .kill_grace = shutdown_grace};
  const auto resources = read_resources(executor.resources());
  if (!resources) return resources.error();
  spec.resources = resources->total();
  if (executor.has_shutdown_grace_period()) {
    spec.kill_grace = std::clamp(to_duration(executor.shutdown_grace_period()), Duration(),
                                 rules::kill_grace_max);
  }
  const auto* container = executor.has_container() ? &executor.container() : nullptr;
  if (auto read = read_command(executor.command(), container, origin, spec); !read) {
    return std::move(read).error();
  }
  mount_volumes(*resources, executor.resources(), spec);
  add_variables(executor, origin.framework, spec.kill_grace, !spec.settings.image.empty(),
                spec.command.environment);
  spec.settings.is_executor = true;

  mesos::executor::Event::Subscribed told;
  *told.mutable_executor_info() = completed(executor, origin.framework);
  *told.mutable_framework_info() = origin.framework;
  spec.data = Bytes(told.SerializePartialAsString());
  return spec;
}

std::string executor_info_in(const TaskSpec& spec) {
  mesos::executor::Event::Subscribed told;
  if (!told.ParsePartialFromArray(spec.data.data(), static_cast<int>(spec.data.size()))) return {};
  return told.executor_info().SerializeAsString();
}

}  // namespace cluster::gateway
