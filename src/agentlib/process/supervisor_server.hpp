// Starts the supervisors of tasks through a child process, `cluster-supervisor serve`, which forks
// one for each request.
//
// The child begins with the first request, and again if it has died. It ends with this object, or
// with this process. Supervisors live on. A request is a message with the path of a run directory
// and one or two descriptors: the pipe for the supervisor's answer, and the memory with secrets.
//
// Used only on the process launcher's thread.
#pragma once

#include <sys/types.h>

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "agentlib/process/run_files.hpp"
#include "base/files/owned_file.hpp"
#include "runtime/private_descriptor.hpp"

namespace cluster::agentlib {

// Creates a pair of sockets, and returns the end for a child process. Sets errno if it fails.
OwnedFile connect_to_child(runtime::PrivateDescriptor& own);

class SupervisorServer {
 public:
  // The child enters these cgroups if it may, and so does every supervisor that it forks.
  explicit SupervisorServer(std::string program, std::vector<std::string> cgroups = {})
      : program_(std::move(program)), cgroups_(std::move(cgroups)) {}
  SupervisorServer(const SupervisorServer&) = delete;
  ~SupervisorServer() { end(); }

  // Starts a supervisor and gives it the values of the task's secrets. Returns a descriptor that
  // becomes readable once the task runs or has failed to start; with containers, once the
  // supervisor can be signalled.
  Result<OwnedFile> start(const std::string& run_directory, const SecretTexts& secrets);
  // Reads from such a descriptor. None: the supervisor died before it could answer.
  static std::optional<SupervisorAnswer> read_answer(int file);

  // Reaps the child if it has died. Returns why it is not running: "it exited with code 1". "": it
  // runs, or nothing is known.
  std::string find_end();
  // Waits until the child has started everything that it was asked for, and has ended.
  void end();

 private:
  Result<void> begin();

  const std::string program_;
  const std::vector<std::string> cgroups_;
  runtime::PrivateDescriptor socket_;
  pid_t child_ = 0;  // 0: there is none.
};

}  // namespace cluster::agentlib
