#include "agentlib/executor/relayed_executors.hpp"

#include <algorithm>

#include "agentlib/executor/relay_files.hpp"
#include "agentlib/process/task_directory.hpp"
#include "base/bytes/sha256.hpp"
#include "base/files/whole_file.hpp"

namespace cluster::agentlib {
namespace {

// True if the task, with its variables filled in, is an executor that is told its relay's address.
bool has_executor_relay(const TaskSpec& spec) {
  return spec.settings.is_executor &&
         std::ranges::any_of(spec.command.environment, [](const auto& variable) {
           return variable.second.find(relay_address()) != std::string::npos;
         });
}

}  // namespace

std::string relay_name(const TaskKey& executor) {
  return sha256_hex(executor.framework.value() + "/" + executor.task.value());
}

int write_relay_file(const std::string& agent_directory, const TaskKey& key, const TaskSpec& spec) {
  if (!has_executor_relay(spec)) return 0;
  return write_file(run_directory(agent_directory, key), relay_file,
                    relay_name(key) + "\n" + relay_socket(agent_directory), {});
}

}  // namespace cluster::agentlib
