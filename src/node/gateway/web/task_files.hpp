// Output, files and usage of tasks, which the master reads from their agents on behalf of users.
// Node thread only.
#pragma once

#include <optional>
#include <string>

#include "api/admin/client.hpp"
#include "api/model/records.hpp"
#include "node/gateway/gateway.hpp"
#include "node/gateway/web/call.hpp"
#include "node/gateway/web/downloads.hpp"
#include "runtime/host.hpp"

namespace cluster::gateway {

class TaskFiles {
 public:
  explicit TaskFiles(const MasterParts&);

  // Each path begins with "tasks", the framework and the task.
  void respond_output(const WebCall&);
  void respond_usage(const WebCall&);
  void respond_files(const WebCall&);     // Lists the directory in the parameter `path`.
  void respond_download(const WebCall&);  // Sends the file there.

 private:
  struct Place {
    TaskKey task;
    AgentRecord agent;

    admin::AgentTarget target() const { return {agent.id, agent.endpoint}; }
  };
  // Returns nothing, and refuses the call, if the task has no agent or the caller lacks the right.
  std::optional<Place> find(const WebCall&, Right, bool reads_log = false) const;
  void read_output(const WebCall&, const Place&, wire::ReadTaskLog);

  MasterParts parts_;
  admin::Client agents_;
  Downloads downloads_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::gateway
