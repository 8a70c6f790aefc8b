// The agent's part in disk quotas (api/wire/disk_messages.hpp): it reports what limited roles
// store, and stops their growing tasks. It does nothing while no role has a disk limit.
//
// Node thread only. A thread of its own measures.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "agentlib/monitor/disk_meter.hpp"
#include "runtime/host.hpp"

namespace cluster::agentlib {

class DiskAccounting {
 public:
  struct Hooks {
    std::function<std::vector<OpenTask>()> open_tasks;
    std::function<void(const wire::DiskReport&)> report;
    std::function<void(const TaskKey&, const std::string& why)> stop;
  };

  DiskAccounting(runtime::Host&, std::string agent_directory, AgentModules, Hooks);

  void on(const wire::DiskWatchList&);
  void on(const wire::DiskVerdict&);
  // Fails if the role of the volume may not store another copy of it.
  Result<void> check_quota(const std::string& volume) const;

 private:
  void measure();
  void on_measured(DiskMeasurement);

  runtime::Host& host_;
  const std::string volumes_;
  const Hooks hooks_;
  wire::DiskWatchList list_;
  wire::DiskReport report_;
  TaskDiskUses reported_tasks_;
  Time repeat_at_ = Time::min();
  wire::DiskVerdict verdict_;
  DiskGrowth growth_;
  bool is_measuring_ = false;
  bool was_paused_ = false;  // The earlier measurements then say nothing about growth.
  std::unique_ptr<runtime::Alarm> alarm_;
  DiskMeter meter_;  // `worker_` uses it while `is_measuring_`.
  runtime::Lifeline lifeline_;
  std::jthread worker_;  // It is the last member, because it uses the others.
};

}  // namespace cluster::agentlib
