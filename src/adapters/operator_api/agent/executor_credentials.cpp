#include "adapters/operator_api/agent/executor_credentials.hpp"

#include <utility>

#include "agentlib/agent_parts.hpp"
#include "agentlib/core.hpp"
#include "agentlib/executor/executor_tokens.hpp"
#include "agentlib/executor/relayed_executors.hpp"
#include "api/wire/spec_codec.hpp"
#include "node/gateway/agent_access.hpp"
#include "runtime/net/tls/hmac.hpp"

namespace cluster::gateway {
namespace {

std::optional<TaskSpec> living_executor(const Agent& agent, const TaskKey& key) {
  const agentlib::TaskRow* row = agentlib::AgentParts::core(agent).tasks().find(key);
  if (row == nullptr || is_terminal(row->status.state)) return std::nullopt;
  auto spec = wire::decode_task_spec(row->spec.view());
  if (!spec || !spec->settings.is_executor) return std::nullopt;
  return *std::move(spec);
}

// Returns "" unless an agent has made the token.
std::string issued_token(const TaskKey& key, const TaskSpec& spec) {
  const auto found = spec.command.environment.find(agentlib::executor_token_variable);
  if (found == spec.command.environment.end()) return {};
  return agentlib::executor_in_token(found->second) == key ? found->second : std::string();
}

HttpResponse executor_token_needed() {
  return authentication_needed(
      "An executor must use its MESOS_AGENT_ENDPOINT, or send its "
      "MESOS_EXECUTOR_AUTHENTICATION_TOKEN as 'Authorization: Bearer TOKEN'");
}

}  // namespace

std::optional<HttpResponse> ExecutorCredentials::refuse(const ExecutorSender& sender,
                                                        const TaskKey& executor) const {
  if (sender.relay) {
    if (sender.relay->starts_with(agentlib::relay_name(executor))) return std::nullopt;
    return refusal(403, "This address is the MESOS_AGENT_ENDPOINT of another executor");
  }
  if (agentlib::executor_in_token(sender.token).task.empty()) {
    if (executor.task.empty()) return std::nullopt;
    return executor_token_needed();
  }
  const TaskKey owner = owner_of(sender.token);
  if (owner.task.empty())
    return authentication_needed("The token belongs to no executor that runs on this agent");
  if (owner == executor) return std::nullopt;
  return refusal(403, "The token belongs to another executor");
}

std::optional<HttpResponse> ExecutorCredentials::refuse_stranger(
    const ExecutorSender& sender) const {
  if (!owner_of(sender.token).task.empty()) return std::nullopt;
  return executor_token_needed();
}

TaskKey ExecutorCredentials::owner_of(const std::string& token) const {
  const TaskKey key = agentlib::executor_in_token(token);
  const auto spec = living_executor(agent_, key);
  return spec && net::is_same_hmac(token, issued_token(key, *spec)) ? key : TaskKey();
}

}  // namespace cluster::gateway
