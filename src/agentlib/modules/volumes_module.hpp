// The interface between an agent's core and agentlib/volumes.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "agentlib/access/task_commands.hpp"
#include "agentlib/preparation/volume_holds.hpp"
#include "api/model/volume_identity.hpp"
#include "api/outputs/stage_copies.hpp"
#include "api/wire/admin_body.hpp"
#include "cluster/agent.hpp"
#include "runtime/host.hpp"
#include "runtime/transport.hpp"

namespace cluster::agentlib {

class ExternalStorage;
class TaskMonitor;

struct VolumeCopyOptions {
  std::string directory;  // The agent's.
  std::shared_ptr<VolumeHolds> holds;
  AskAgent ask;
  std::string supervisor;                // The program's path.
  std::function<void()> report = [] {};  // Updates the `VolumeReport`. It blocks.
};

// Serves the requests that copy volumes. Node thread only.
class VolumeRequests {
 public:
  virtual ~VolumeRequests() = default;

  // Serves volume operations and the steps of moves. Returns false for other requests.
  virtual bool serve(runtime::SessionId, const wire::AdminBody&, const TaskCommands::Answer&) = 0;
  virtual void on_close(runtime::SessionId) = 0;
  // Says whether further operations must fit their owner's share (slot_shares.hpp).
  virtual void set_shared(bool) {}
};

class VolumesModule {
 public:
  virtual ~VolumesModule() = default;

  virtual std::shared_ptr<ExternalStorage> open_external(const AgentOptions&, Logger) const = 0;
  // Arguments that are references must outlive the result.
  virtual std::unique_ptr<VolumeRequests> open_requests(runtime::Host&, TaskMonitor&,
                                                        VolumeCopyOptions) const = 0;
  // See `list_held_backups`.
  using Backups = std::map<std::string, HeldBackups>;
  virtual Backups list_backups(const std::string& directory, const Backups& before) const = 0;
};

}  // namespace cluster::agentlib
