// A container is a record. Each of its starts is a batch job with one task, whose states the record
// follows (docs/adr/0044-docker-containers-are-batches.md). Pure.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "adapters/docker/common/formats.hpp"
#include "api/model/colocation.hpp"
#include "base/task/task_settings_fields.hpp"
#include "cluster/client/tasks.hpp"
#include "cluster/fields.hpp"

namespace cluster::docker {

// In the phase `starting` the job may not have been submitted yet.
enum class ContainerPhase : std::uint8_t { created, starting, running, restarting, exited };

struct ContainerNetwork {
  std::string id{};
  std::string name{};
  std::vector<std::string> aliases{};
  CLUSTER_FIELDS(id, name, aliases)
  friend bool operator==(const ContainerNetwork&, const ContainerNetwork&) = default;
};

// It has what lists need. The request that created it is a separate record.
struct Container {
  std::string id{};
  std::string name{};
  std::string image{};
  std::string image_id{};
  std::vector<std::string> command{};
  Labels labels{};
  std::uint64_t created = 0;  // Times are milliseconds since 1970.
  std::vector<VolumeMount> mounts{};
  std::vector<ContainerNetwork> networks{};
  std::vector<std::string> exposed{};  // "80/tcp"
  bool has_terminal = false;
  bool auto_remove = false;
  bool has_layer = false;  // A volume on `agent` keeps its writable layer.
  std::string copy_job{};  // The latest job that gave access to its files while it did not run.

  std::uint32_t run = 0;  // Counts the starts.
  ContainerPhase phase = ContainerPhase::created;
  std::uint64_t kept_until = 0;      // A restart suspends `auto_remove`.
  std::vector<std::string> tasks{};  // The latest ones, which have its output.
  std::string agent{};
  std::string host{};
  std::string address{};
  std::vector<PublishedPort> ports{};
  std::uint64_t started = 0;
  std::uint64_t finished = 0;
  std::uint32_t exit_code = 0;
  std::string error{};
  bool is_out_of_memory = false;
  std::string health{};  // Empty: it has no check.
  std::uint32_t restarts = 0;
  bool is_paused = false;
  std::string check_failure{};  // The agent's latest report while it is unhealthy.
  std::uint64_t checked = 0;
  std::string mac_address{};
  Labels endpoints{};  // The Links and DriverOpts of its networks as JSON, by their ids.
  // After `docker kill`, the command must not start more often than this in the run. 0: no limit.
  std::uint32_t starts_max = 0;

  std::map<std::string, std::string> newer{};  // Fields that only newer versions know.
  std::uint64_t revision = 0;                  // That of the record.
  std::string service_job{};  // Set for the task of a Swarm service, which has no record.
  CLUSTER_FIELDS(id, name, image, image_id, command, labels, created, mounts, networks, exposed,
                 has_terminal, auto_remove, has_layer, copy_job, run, phase, kept_until, tasks,
                 agent, host, address, ports, started, finished, exit_code, error, is_out_of_memory,
                 health, restarts, is_paused, check_failure, checked, mac_address, endpoints,
                 starts_max)
  friend bool operator==(const Container&, const Container&) = default;

  bool is_running() const {
    return phase == ContainerPhase::running || phase == ContainerPhase::restarting;
  }
  bool is_active() const { return is_running() || phase == ContainerPhase::starting; }
  std::string short_id() const { return id.substr(0, 12); }
  std::string job_name() const { return "docker-" + short_id(); }
  std::string job() const {
    return service_job.empty() ? job_name() + "-" + std::to_string(run) : service_job;
  }
  std::string task() const { return tasks.empty() ? job() : tasks.back(); }
  std::string layer() const { return layer_volume_prefix + id; }
};

inline std::uint64_t stamp_of(WallTime time) {
  return static_cast<std::uint64_t>(time.time_since_epoch().count());
}
inline WallTime time_of(std::uint64_t stamp) { return WallTime(std::chrono::milliseconds(stamp)); }

std::string encode_container(const Container&);
Result<Container> decode_container(std::string_view json, std::uint64_t revision);

Json endpoint_of(const Container&, const std::string& network_id);
Json health_of(const Container&);

std::uint32_t exit_code_of(const TaskExit&);
// Returns the message in the words by which Docker's CLI chooses the exit codes 126 and 127.
std::string launch_error_text(const std::string& message, const TypedReason&);
bool has_failed_to_launch(const TaskInfo&);

// Brings an active container up to the latest task of its job, and returns the events' actions.
std::vector<std::string> follow_task(Container&, const TaskInfo&);

}  // namespace cluster::docker

template <>
struct cluster::Words<cluster::docker::ContainerPhase> {
  static constexpr std::array<std::string_view, 5> all{"created", "starting", "running",
                                                       "restarting", "exited"};
};
