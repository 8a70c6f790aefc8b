// Serves the requests of api/wire/volume_messages.hpp: starts a thread for each operation, and
// cancels those whose client has left. Node thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "agentlib/monitor/task_monitor.hpp"
#include "agentlib/volumes/operations/volume_procedure.hpp"
#include "runtime/host.hpp"
#include "runtime/transport.hpp"

namespace cluster::agentlib {

class VolumeOperations {
 public:
  using Answer = std::function<void(Result<wire::AdminBody>)>;

  // What is passed by reference must outlive this object.
  VolumeOperations(runtime::Host&, TaskMonitor&, VolumeHolds&, std::string agent_directory,
                   std::string supervisor, AskAgent, std::function<void()> report);
  VolumeOperations(const VolumeOperations&) = delete;
  ~VolumeOperations();  // Cancels all operations, and waits for their threads.

  // Returns false for other requests. Only the session that has started an operation can step it.
  bool serve(runtime::SessionId, const wire::AdminBody&, const Answer&);
  void on_close(runtime::SessionId);
  void set_shared(bool is_shared) { is_shared_ = is_shared; }  // See `VolumeRequests`.

 private:
  struct Operation;
  using OnHeld = std::function<void(Result<HeldVolumes>)>;

  // Fails unless there are files to send; with `volume_is_unused` if none are expected.
  Result<void> check_source(const std::string& volume) const;
  Result<wire::AdminBody> start(runtime::SessionId, const wire::StartVolumeOperation&);
  void step(runtime::SessionId, const wire::StepVolumeOperation&, const Answer&);
  ProcedureOptions options_for(const wire::StartVolumeOperation&, const OperationChannel&);
  ClaimSpace claimer_for(const wire::StartVolumeOperation&, const OperationChannel&);
  void hold(const std::vector<std::string>& volumes, IfInUse, const OnHeld&);
  // Answers the steps that are ready or late, and forgets operations that are over.
  void update();

  runtime::Host& host_;
  TaskMonitor& monitor_;
  VolumeHolds& holds_;
  const std::string directory_;
  const std::string supervisor_;
  const AskAgent ask_;
  const std::function<void()> report_;  // See `VolumeCopyOptions`.
  std::map<std::pair<runtime::SessionId, std::uint64_t>, std::unique_ptr<Operation>> operations_;
  std::vector<HeldVolumes> blocked_;
  bool is_shared_ = false;
  std::unique_ptr<runtime::Alarm> alarm_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::agentlib
