// Copies of an agent's persistent volumes: the disk on which moves arrive, and volume operations.
//
// Node thread only.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "agentlib/modules/volumes_module.hpp"
#include "agentlib/monitor/task_monitor.hpp"
#include "agentlib/volumes/arrivals.hpp"
#include "agentlib/volumes/volume_fetches.hpp"

namespace cluster::agentlib {

class VolumeOperations;

class VolumeCopies final : private ArrivalDisk {
 public:
  // The first two must outlive this object.
  VolumeCopies(runtime::Host&, TaskMonitor&, VolumeCopyOptions);
  ~VolumeCopies() override;

  // See `VolumeArrivals`.
  void serve(const wire::ChangeVolume& request, VolumeArrivals::Answer answer) {
    arrivals_.serve(request, std::move(answer));
  }

  VolumeOperations& operations() { return *operations_; }

 private:
  std::string path_of(const std::string& volume) const;
  bool exists(const std::string& volume) const;
  // Runs `work` on the thread for long work, and then `done` on this one.
  void run_aside(std::function<Result<void>()> work, Done done);

  void read_note(const std::string&, std::function<void(Result<ArrivalNote>)>) override;
  void write_note(const std::string&, ArrivalNote, Done) override;
  void copy(const std::string&, const admin::AgentTarget& from, bool is_last, Done) override;
  void cancel_copy(const std::string&) override;
  void find_copy(const std::string&, Done) override;
  void take_copy(const std::string&, Done) override;
  void remove_copy(const std::string&, Done) override;

  runtime::Host& host_;
  TaskMonitor& monitor_;
  const VolumeCopyOptions options_;
  VolumeFetches fetches_;
  VolumeArrivals arrivals_;
  std::unique_ptr<VolumeOperations> operations_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::agentlib
