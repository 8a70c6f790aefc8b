// A task with an identity can mount a socket for the cluster's Docker API. The mount has the kind
// `sandbox`, so a version that does not know it never exposes a daemon of the machine.
#pragma once

#include <algorithm>
#include <chrono>
#include <ranges>
#include <string>
#include <string_view>
#include <utility>

#include "cluster/task_settings.hpp"

namespace cluster {

inline constexpr const char* docker_socket_source = ".identity/docker.sock";

inline bool is_docker_socket_path(std::string_view path) { return path.ends_with("/docker.sock"); }

inline VolumeMount docker_socket_mount(std::string target) {
  return {.kind = VolumeKind::sandbox, .source = docker_socket_source, .target = std::move(target)};
}

inline bool is_docker_socket(const VolumeMount& mount) {
  return mount.kind == VolumeKind::sandbox && mount.source == docker_socket_source;
}

inline bool mounts_docker_socket(const TaskSettings& settings) {
  return std::ranges::any_of(settings.volumes, is_docker_socket);
}

// Gives the task an identity if it mounts the socket.
inline void add_docker_identity(TaskSettings& settings) {
  if (settings.identity || !mounts_docker_socket(settings)) return;
  settings.identity = true;
  settings.identity_lifetime = std::chrono::hours(1);  // A stream ends with its token.
}

}  // namespace cluster
