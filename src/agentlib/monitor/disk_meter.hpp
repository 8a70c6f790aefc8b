// Measures what the roles with a disk limit store on this agent. Data that the agent deletes by
// itself when space runs low does not count: unused images, and the sandboxes of ended jobs.
//
// It blocks, and only one thread may use it at a time. Directories that cannot have changed are
// rarely read again.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <set>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "agentlib/agent_modules.hpp"
#include "agentlib/monitor/disk_growth.hpp"
#include "agentlib/monitor/usage_reader.hpp"

namespace cluster::agentlib {

struct DiskMeasurement {
  std::vector<wire::RoleDiskUse> uses;
  TaskDiskUses tasks;
};

// Returns the role for which a volume counts. `directory` holds the agent's volumes.
std::string charged_role(const wire::DiskWatchList&, const std::string& directory,
                         const std::string& volume);

class DiskMeter {
 public:
  DiskMeter(std::string agent_directory, AgentModules modules)
      : directory_(std::move(agent_directory)), modules_(std::move(modules)) {}

  DiskMeasurement measure(const wire::DiskWatchList&, const std::vector<OpenTask>&,
                          const std::stop_token& cancel = {});
  void reset() { round_ = {}; }

 private:
  using Clock = std::chrono::steady_clock;
  struct Place {
    std::uint64_t bytes = 0;
    std::pair<std::int64_t, std::int64_t> changed_at{};  // This is the directory's own ctime.
    bool may_change = true;
    Clock::time_point measured_at{};
    Clock::duration cost{};
  };
  struct Task {
    TaskDiskUse use{};
    std::set<std::string> volumes{};  // It may write to the volumes at these paths.
    std::vector<std::string> layers{};
    bool has_order = false;
  };
  struct Round {
    wire::DiskWatchList list{};
    std::stop_token cancel{};
    std::map<std::string, Place> places{};
    std::map<TaskKey, Task> tasks{};
    std::map<TaskKey, std::string> roles_of_ended{};
    std::map<std::string, std::set<std::string>> layers{};                // The keys are roles.
    std::map<std::string, std::map<std::string, std::uint64_t>> blobs{};  // The keys are images.
    std::map<std::pair<std::string, std::string>, wire::RoleDiskUse> uses{};

    bool watches(const std::string& role) const;
    wire::RoleDiskUse& use_of(const std::string& role, const std::string& job = {});
  };

  Task describe(const OpenTask&) const;
  void add_task(const OpenTask&);
  void add_volumes();
  void add_ended_tasks();
  void add_images();
  std::uint64_t size_of(const std::string& path, bool is_written);

  const std::string directory_;
  const AgentModules modules_;
  Round last_;
  Round round_;
};

}  // namespace cluster::agentlib
