#include "agentlib/executor/executor_tokens.hpp"

#include "base/bytes/sha256.hpp"

namespace cluster::agentlib {
namespace {

constexpr std::string_view executor_token_prefix = "cluster_executor.";

}  // namespace

std::string make_executor_token(const TaskKey& executor, const std::string& secret) {
  const std::string name =
      std::string(executor_token_prefix) + executor.framework.value() + "/" + executor.task.value();
  return name + "/" + sha256_hex(name + "/" + secret);
}

TaskKey executor_in_token(std::string_view token) {
  if (!token.starts_with(executor_token_prefix)) return {};
  token.remove_prefix(executor_token_prefix.size());
  const std::size_t first = token.find('/');
  const std::size_t last = token.rfind('/');
  if (first == last) return {};
  return {FrameworkId(std::string(token.substr(0, first))),
          TaskId(std::string(token.substr(first + 1, last - first - 1)))};
}

}  // namespace cluster::agentlib
