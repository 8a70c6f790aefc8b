// The data of one examination of a service, for the parts of `ServiceCore`.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <ranges>
#include <string>
#include <vector>

#include "master/controllers/services/core.hpp"

namespace cluster::services {

struct ServiceCore::Round {
  const std::string& name;
  Live& live;
  master::Timestamp at;
  const StatusOf& status_of;
  const IsConnected& is_connected;
  const AgentNews& news;
  ServiceEffects& effects;
  const ServiceRecord& service;
  std::map<std::uint32_t, Instances> versions{};  // Whose job is active.
  std::vector<Goal> goals{};
  bool is_ordered = false;
  bool has_silent_agent = false;
  bool is_alone = false;  // See `writes_alone`: its versions must not run at the same time.
  bool is_even = false;   // All instances are there, and none has to leave.
  bool are_homes_changing = false;  // A committed move of a `VolumeSet` is about to change them.
  Time next = time_never;           // When time alone changes something.

  void wake(Time at_latest) { next = std::min(next, at_latest); }
  std::uint32_t goal_of(std::uint32_t version) const {
    const auto goal = std::ranges::find(goals, version, &Goal::version);
    return goal == goals.end() ? 0 : goal->count;
  }
  const Instances* find(std::uint32_t version) const {
    const auto found = versions.find(version);
    return found == versions.end() ? nullptr : &found->second;
  }
  // Returns the version that has a task for this instance; null: none has.
  const Instances* version_with_task(std::uint32_t index) const {
    for (const auto& [number, version] : versions) {
      const JobTasks& tasks = version.job->tasks.front();
      if (index < tasks.size() && tasks[index].state == JobTask::State::launched) return &version;
    }
    return nullptr;
  }
  // True if the instance is unhealthy, and the service's deployments accept that.
  bool tolerates(const ClusterState&, const Instances& version, const Instance&) const;
  // The settings of the version that replaces others, or is kept running.
  const ServiceSettings& settings() const {
    static const ServiceSettings plain;
    const ServiceVersion* version = find_version(service, goals.front().version);
    return version == nullptr ? plain : version->settings;
  }
};

}  // namespace cluster::services
