// Decides for which executor the sender of a call may speak. Node thread only.
#pragma once

#include <optional>
#include <string>

#include "api/model/task_key.hpp"
#include "cluster/agent.hpp"
#include "node/gateway/http.hpp"

namespace cluster::gateway {

struct ExecutorSender {
  std::optional<std::string> relay{};  // The name of its socket. None: it uses the agent's port.
  std::string token{};
};

class ExecutorCredentials {
 public:
  // The agent must outlive this object.
  explicit ExecutorCredentials(const Agent& agent) : agent_(agent) {}

  // `executor` is empty if the agent does not know the one that the call names.
  std::optional<HttpResponse> refuse(const ExecutorSender&, const TaskKey& executor) const;
  // Refuses a sender at the agent's port that can speak for no executor at all.
  std::optional<HttpResponse> refuse_stranger(const ExecutorSender&) const;

 private:
  TaskKey owner_of(const std::string& token) const;  // Empty: the token is not valid.

  const Agent& agent_;
};

}  // namespace cluster::gateway
