// The paths of a task's files: <agent's directory>/tasks/<framework>/<task>/{sandbox,run,layer}.
// Keys must be safe names (`is_safe`).
#pragma once

#include <string>
#include <string_view>

#include "api/model/task_key.hpp"

namespace cluster::agentlib {

inline std::string tasks_directory(const std::string& agent_directory) {
  return agent_directory + "/tasks";
}
inline std::string task_directory(const std::string& agent_directory, const TaskKey& key) {
  return tasks_directory(agent_directory) + "/" + key.framework.value() + "/" + key.task.value();
}
inline std::string sandbox_directory(const std::string& agent_directory, const TaskKey& key) {
  return task_directory(agent_directory, key) + "/sandbox";
}
inline std::string run_directory(const std::string& agent_directory, const TaskKey& key) {
  return task_directory(agent_directory, key) + "/run";
}
// With `keep_files`, the writable layer is here, until the instance's next task takes it over.
inline std::string layer_directory(const std::string& agent_directory, const TaskKey& key) {
  return task_directory(agent_directory, key) + "/layer";
}

// The name of an output file in the sandbox: "stdout", or "proxy.stderr" for the container "proxy".
inline std::string output_name(const std::string& container, bool standard_error) {
  return (container.empty() ? "" : container + ".") + (standard_error ? "stderr" : "stdout");
}
inline bool is_output_name(std::string_view name) {
  return name == "stdout" || name == "stderr" || name.ends_with(".stdout") ||
         name.ends_with(".stderr");
}

}  // namespace cluster::agentlib
