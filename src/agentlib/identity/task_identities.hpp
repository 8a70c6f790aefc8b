// Keeps the identity directories of tasks current: the token, the CA's certificates, and the way to
// the masters. Node thread only.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <string>

#include "agentlib/core.hpp"
#include "agentlib/identity/docker_sockets.hpp"
#include "agentlib/identity/task_socket.hpp"
#include "agentlib/known_masters.hpp"
#include "runtime/host.hpp"

namespace cluster::agentlib {

class TaskIdentities {
 public:
  // Takes over the directories that an earlier agent has left.
  TaskIdentities(runtime::Host&, const std::string& agent_directory, const AgentCore&,
                 const KnownMasters&);

  // The disk thread writes the files, before any later commit of the checkpoint, and so before the
  // task starts. If the disk is full, they are written later.
  void on_token(const wire::TaskToken&);

 private:
  using Files = std::map<std::string, std::string>;  // The keys are their names.
  struct Entry {
    std::string token;
    Time kept_until{};  // A token arrives before its task.
    Files written;      // Includes those that are being written.
    int open_writes = 0;
    std::unique_ptr<TaskSocket> socket;
    bool has_failed = false;
  };

  void on_tick();
  Files shared_files() const;
  void update(const TaskId&, Entry&, Files);
  void on_written(const TaskId&, const Result<void>&);
  Result<void> serve(const std::string& path, Entry&);
  void remove(const TaskId&, std::unique_ptr<TaskSocket>);

  runtime::Host& host_;
  const std::string directory_;
  const AgentCore& core_;
  const KnownMasters& masters_;
  std::map<TaskId, Entry> entries_;
  std::deque<std::unique_ptr<TaskSocket>> closing_;  // Their directories are being removed.
  std::unique_ptr<DockerSockets>
      docker_;  // It is made for the first task, because it has a thread.
  std::unique_ptr<runtime::Alarm> alarm_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::agentlib
