#include "agentlib/executor/executor_sockets.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <utility>

#include "agentlib/container/subordinate_ids.hpp"
#include "agentlib/process/task_directory.hpp"
#include "cluster/text.hpp"

namespace cluster::agentlib {

namespace {

// Makes the socket available in the sandbox to the sandbox's owner. The task may write to its
// sandbox at any time, so the socket gets its owner elsewhere, and is then moved there.
Result<void> give_socket(const std::string& socket, const std::string& sandbox) {
  struct stat owner {};
  const std::string place = sandbox + "/" + wire::executor_socket;
  // Its user may be a subordinate id. The task's directory keeps other users away.
  if (has_subordinate_ids()) ::chmod(socket.c_str(), 0666);
  if (::stat(sandbox.c_str(), &owner) == 0 &&
      (owner.st_uid == ::geteuid() || ::lchown(socket.c_str(), owner.st_uid, owner.st_gid) == 0) &&
      ::rename(socket.c_str(), place.c_str()) == 0) {
    return {};
  }
  const int code = errno;
  ::unlink(socket.c_str());
  return Error{Errc::failed,
               "cannot make the executor's socket " + place + ": " + std::strerror(code)};
}

}  // namespace

ExecutorSockets::ExecutorSockets(runtime::Host& host, std::string agent_directory,
                                 ExecutorPort& port)
    : host_(host), directory_(std::move(agent_directory)), port_(port) {}

ExecutorSockets::~ExecutorSockets() = default;

void ExecutorSockets::open(const TaskKey& executor) {
  listeners_.erase(executor);
  const std::string socket = task_directory(directory_, executor) + "/socket";
  const auto listener = host_.transport().listen(unix_endpoint(socket));
  Result<void> given = listener ? give_socket(socket, sandbox_directory(directory_, executor))
                                : Result<void>(listener.error());
  if (given) {
    listeners_.emplace(executor,
                       std::make_unique<ExecutorListener>(host_, port_, executor, *listener));
    return;
  }
  if (listener) host_.transport().stop_listening(*listener);
  host_.logger().with_part("agent").error("an executor cannot subscribe", "framework",
                                          executor.framework, "executor", executor.task, "why",
                                          given.error().message());
}

void ExecutorSockets::close(const TaskKey& executor) { listeners_.erase(executor); }

}  // namespace cluster::agentlib
