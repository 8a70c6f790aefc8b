// Knows what the agent's tasks use, and acts on it: answers operators' tools, lists the usage in
// the metrics, offers what is unused, and evicts the tasks that run on it when others need it.
//
// Node thread only. A thread of its own measures.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "agentlib/monitor/eviction.hpp"
#include "agentlib/monitor/load_reporter.hpp"
#include "agentlib/monitor/task_throttle.hpp"
#include "agentlib/monitor/usage_reader.hpp"
#include "agentlib/preparation/volume_holds.hpp"
#include "api/wire/admin_body.hpp"
#include "api/wire/monitor_messages.hpp"
#include "base/files/workers.hpp"
#include "cluster/agent_extensions.hpp"
#include "cluster/metrics.hpp"
#include "runtime/host.hpp"

namespace cluster::agentlib {

class ExternalStorage;
class VolumeInventory;

struct MonitorOptions {
  std::string directory;  // The agent's.
  Resources total;        // The agent offers these in any case.
  std::shared_ptr<VolumeHolds> holds = std::make_shared<VolumeHolds>();  // Never null.
  std::shared_ptr<ExternalStorage> external{};                           // Null: there are none.
  std::shared_ptr<VolumeInventory> inventory{};  // Null: nobody is told about volumes.
  bool offers_unused = false;
  UnusedEstimator estimate_unused{};  // Empty: UnusedResources.
  bool reclaims = false;
  Duration reclaim_after{};
  Duration estimate_interval = std::chrono::seconds(5);
  // Changes are told to the masters at most this often: each takes an entry of their log.
  Duration offer_interval = std::chrono::seconds(30);
};

class DiskAccounting;

class TaskMonitor {
 public:
  struct Hooks {
    std::function<std::vector<OpenTask>()> open_tasks;
    std::function<void(const TaskKey&, const std::string& why, bool is_urgent)> evict;
    std::function<void(const Resources& total)> set_total;
    std::function<DiskAccounting&()> disks{};
    std::function<void(const wire::LoadReport&)> set_load{};
  };
  using OnMeasured = std::function<void(const std::vector<TaskUsage>&)>;
  using Answer = std::function<void(Result<wire::AdminBody>)>;

  TaskMonitor(runtime::Host& host, MonitorOptions options, Hooks hooks);
  TaskMonitor(const TaskMonitor&) = delete;
  ~TaskMonitor();

  // Measures all tasks, and then calls `on_measured`, never inside this call.
  void measure(OnMeasured on_measured);
  std::vector<OpenTask> open_tasks() const { return hooks_.open_tasks(); }
  // Answers requests about usage and volumes. Returns false for others.
  bool serve(const wire::AdminBody& request, Answer answer);
  std::vector<TaskKey> users_of(const std::string& volume) const;
  DiskAccounting& disks() const { return hooks_.disks(); }
  // Calls `on_free` once no task uses the volume. New tasks that want it wait until the hold is
  // gone. Without `ends_tasks`, this fails if there are tasks that use it.
  using OnFree = std::function<void(Result<VolumeHold>)>;
  void free_volume(const std::string& name, bool ends_tasks, OnFree on_free);
  Metrics metrics() const;  // As measured last.

 private:
  struct Measurement {
    std::vector<TaskUsage> usage;
    bool has_best_effort = false;
    Eviction::Verdict verdict;
    Resources unused;  // For revocable resources.
    wire::LoadReport report;
  };

  // A volume that is held, but still used.
  struct AwaitedVolume {
    std::vector<TaskKey> users;  // They have been told to end.
    VolumeHold hold;
    OnFree on_free;
  };

  void begin();
  Measurement take_measurement(Time now, const std::vector<OpenTask>& tasks);  // On `worker_`.
  void on_done(const Measurement& measurement);
  void offer(const Resources& unused);
  void list_volumes_for(Answer answer);
  void remove_volume_for(const std::string& name, Answer answer);
  void snapshot_for(const wire::ChangeVolume& request, Answer answer);
  bool has_external(const std::string& volume) const;
  // Answers with the result of work that waits for a CSI plug-in.
  void answer_later(Answer answer, std::function<Result<wire::AdminBody>()> work);
  void look_at_volumes();

  runtime::Host& host_;
  const MonitorOptions options_;
  const Hooks hooks_;
  std::vector<OnMeasured> waiting_;
  bool is_measuring_ = false;
  std::vector<TaskUsage> usage_;
  Resources offered_;  // The part that is unused: `cpus` and `mem`.
  Time offer_at_{};    // The earliest time for the next change.
  std::unique_ptr<runtime::Alarm> alarm_;
  std::vector<AwaitedVolume> awaited_volumes_;
  std::unique_ptr<runtime::Alarm> volume_alarm_;
  // `worker_` uses these five while `is_measuring_`.
  UsageReader reader_;
  Eviction eviction_{options_.total};
  TaskThrottle throttle_{options_.directory};
  UnusedEstimator estimate_;
  LoadReporter reporter_;
  runtime::Lifeline lifeline_;
  Workers plugin_callers_;
  std::jthread worker_;  // The last member, because it uses the others.
};

}  // namespace cluster::agentlib
