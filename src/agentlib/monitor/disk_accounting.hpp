// The agent's part in disk quotas (api/wire/disk_messages.hpp): it reports what limited roles
// store, and stops their growing tasks. It does nothing while no role has a disk limit.
//
// Node thread only. A thread of its own measures.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "agentlib/monitor/disk_meter.hpp"
#include "runtime/host.hpp"

namespace cluster::agentlib {

// Announces data that a restore or copy is about to add. It counts for as long as it exists.
struct DiskClaim {
  std::map<std::string, std::uint64_t> bytes{};    // The keys are roles.
  std::function<void(Result<void>)> on_verdict{};  // It is called at most once.
  bool is_reported = false;
};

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
  // Returns the role for which the volume counts, or an empty text if that has no limit. A new
  // volume gets the role `assigned`, unless that is empty.
  std::string limited_role(const std::string& volume, const std::string& assigned) const;
  // Asks the leader whether the data fits.
  void claim(std::weak_ptr<DiskClaim>);

 private:
  void on_alarm();
  void measure();
  void on_measured(DiskMeasurement);
  void send_report();
  void answer_claims();

  runtime::Host& host_;
  const std::string volumes_;
  const Hooks hooks_;
  wire::DiskWatchList list_;
  wire::DiskReport report_;
  TaskDiskUses reported_tasks_;
  Time repeat_at_ = Time::min();
  wire::DiskVerdict verdict_;
  DiskGrowth growth_;
  std::optional<DiskMeasurement> measured_;
  std::vector<std::weak_ptr<DiskClaim>> claims_;
  bool is_outdated_ = false;  // A claim is newer than the running measurement.
  bool is_measuring_ = false;
  bool was_paused_ = false;  // The earlier measurements then say nothing about growth.
  std::unique_ptr<runtime::Alarm> alarm_;
  DiskMeter meter_;  // `worker_` uses it while `is_measuring_`.
  runtime::Lifeline lifeline_;
  std::jthread worker_;  // It is the last member, because it uses the others.
};

}  // namespace cluster::agentlib
