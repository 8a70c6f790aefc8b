// Signs and verifies the tokens of tasks, whose format is in docs/PROTOCOL.md.
#pragma once

#include <string>
#include <string_view>

#include "base/bytes/secret_box.hpp"
#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster {

inline constexpr std::string_view task_token_prefix = "cluster_task.";
inline bool is_task_token(std::string_view token) { return token.starts_with(task_token_prefix); }

// Clients recognize this refusal, and wait for the next token.
inline constexpr const char* task_token_is_stale =
    "the task's token has expired, or its key was replaced; read its file again";

struct TaskClaims {
  TaskId task{};
  WallTime launched_at{};  // A later task may have the same id.
  WallTime expires_at{};

  friend bool operator==(const TaskClaims&, const TaskClaims&) = default;
};

Result<std::string> sign_task_token(SecretBox&, ClusterUid, const TaskClaims&);
// Fails with `permission` unless this cluster has signed the token and it has not expired.
Result<TaskClaims> verify_task_token(SecretBox&, ClusterUid, std::string_view token, WallTime now);

}  // namespace cluster
