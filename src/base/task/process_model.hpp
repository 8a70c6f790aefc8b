// Rules for the settings that give a task Docker's process model (docs/concepts/containers.md).
#pragma once

#include <string>
#include <string_view>

#include "cluster/task_settings.hpp"

namespace cluster {

// True if the task or one of its containers has an image.
bool has_images(const TaskSettings& settings);

// True if the task does not share the machine's namespace. `name` is `network`, `ipc` or `uts`.
bool has_own_namespace(const TaskSettings& settings, LinuxNamespace name);

// True if the task resolves the names of services, or its templates may list their instances.
bool uses_discovery(const TaskSettings& settings);

// True if the task has an image and asks for devices or capabilities that have no effect in a user
// namespace. The machine's network is not considered, because it is the default.
bool needs_host_users(const TaskSettings& settings);

// Returns why a task with these namespaces cannot set the kernel parameter; empty: it can.
std::string problem_of_sysctl(std::string_view name, const TaskSettings& settings);

// Returns what is wrong and what would be right, or an empty string.
std::string problem_of_process_model(const TaskSettings& settings);

}  // namespace cluster
