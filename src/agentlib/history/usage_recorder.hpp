// Samples the agent's tasks every ten seconds and adds them to the usage file. Node thread only; a
// thread of its own computes and writes.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "agentlib/history/usage_file.hpp"
#include "agentlib/history/usage_meter.hpp"
#include "agentlib/monitor/task_monitor.hpp"
#include "runtime/host.hpp"

namespace cluster::agentlib {

class UsageRecorder {
 public:
  UsageRecorder(runtime::Host&, TaskMonitor&, const std::string& agent_directory);

  void on_process_ended(OpenTask, const TaskTotals&);
  // Calls `on_current` once the file has a recent sample, perhaps inside this call.
  void refresh(std::function<void()> on_current);
  const UsageFile& file() const { return file_; }

 private:
  void sample();
  void on_measured(const std::vector<TaskUsage>&);
  void on_written(const Result<void>&);
  void set_alarm();

  runtime::Host& host_;
  TaskMonitor& monitor_;
  UsageFile file_;
  UsageMeter meter_;  // Only `worker_` uses it.
  std::vector<UsageSample::Ended> ended_;
  std::vector<std::function<void()>> waiting_;
  Time sampled_at_;
  Time current_until_{};
  bool is_sampling_ = false;
  bool is_failing_ = false;
  std::unique_ptr<runtime::Alarm> alarm_;
  runtime::Lifeline lifeline_;
  std::jthread worker_;  // The last member, because it uses the others.
};

}  // namespace cluster::agentlib
