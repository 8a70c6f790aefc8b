// Copies of an agent's persistent volumes: the disk on which moves arrive, and the requests of
// older agents and clients. A command of the supervisor serves each of those (exec_link.hpp), while
// tasks are kept away as far as it needs that.
//
// Node thread only.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "agentlib/modules/volumes_module.hpp"
#include "agentlib/monitor/task_monitor.hpp"
#include "agentlib/volumes/arrivals.hpp"
#include "agentlib/volumes/volume_fetches.hpp"

namespace cluster::agentlib {

class VolumeOperations;

class VolumeCopies final : private ArrivalDisk {
 public:
  // The first three must outlive this object.
  VolumeCopies(runtime::Host&, TaskCommands&, TaskMonitor&, VolumeCopyOptions);
  ~VolumeCopies() override;

  // Calls `on_ready` once, perhaps inside this call, with the command for a request of a kind that
  // `is_volume_copy`. It holds the volumes that tasks must not use meanwhile.
  using OnReady = std::function<void(Result<TaskEntry>)>;
  void prepare(const wire::StartExec&, OnReady on_ready);

  // See `VolumeArrivals`.
  void serve(const wire::ChangeVolume& request, VolumeArrivals::Answer answer) {
    arrivals_.serve(request, std::move(answer));
  }

  VolumeOperations& operations() { return *operations_; }

 private:
  std::string path_of(const std::string& volume) const;
  bool exists(const std::string& volume) const;
  void prepare_local_copies(const wire::StartExec&, OnReady);
  // Frees the volumes one after another, and adds their holds to the entry.
  void free_all(std::vector<std::string> volumes, bool ends_tasks, TaskEntry, OnReady);
  // Returns a function that runs `work` aside before it passes a command on to `on_ready`.
  OnReady after(std::function<Result<void>()> work, OnReady on_ready);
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
