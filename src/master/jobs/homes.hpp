// Finds the agents to which instances of services return, because their persistent volumes are
// there (api/model/service_volumes.hpp).
//
// A volume never has two writers. It belongs to one instance of one service, and lies on one agent,
// so both would be tasks of this instance on this agent:
//
//   - The state allows an instance one open task. An instance of another version with the same
//     number is wanted only after the end of the old one was committed
//     (master/controllers/services/ordered.cpp).
//   - The end may be committed although the task runs on, because its agent is silent. When that
//     agent returns, it gets no task before this one has ended (`master::Agents::on_stray`).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "api/model/service_volumes.hpp"
#include "master/jobs/evacuations.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::jobs {

// True if work waits for this agent when it has its volumes. Null: the state does not know the
// agent any more.
bool must_return(const AgentRecord*);

class Homes {
 public:
  // `state` must outlive this object, and is read at every call.
  explicit Homes(const ClusterState& state) : state_(state), evacuations_(state) {}

  struct Stored {
    const ServiceVolumes& volumes;
    std::uint64_t revision = 0;  // That of the document; 0: there is none.
    bool is_readable = true;     // False: only newer versions understand it.
  };
  // Returns the volumes of a service as they are stored, valid until the state changes.
  Stored of(const std::string& service) const;
  // Returns the services that have a volume on the agent.
  std::vector<std::string> services_on(const AgentId&) const;

  // Returns the agent on which the instance has to run. An empty id: it must not run now, because
  // its volumes are moving or have a problem, or this version does not know where they are. None:
  // it may run anywhere.
  std::optional<AgentId> home_of(const JobSpec&, std::uint32_t instance,
                                 std::size_t stage = 0) const;
  // Returns the same, except that no evacuation or restore holds the instance back.
  std::optional<AgentId> recorded_home_of(const JobSpec&, std::uint32_t instance,
                                          std::size_t stage) const;
  const Evacuations& evacuations() const { return evacuations_; }
  // Says how an evacuation or a restore keeps the instance from starting; empty if none does.
  std::string why_evacuated(const JobSpec&, std::uint32_t instance, std::size_t stage) const;
  // Returns the volume that keeps the instance from starting, or null.
  const VolumeHome* find_blocking(const JobSpec&, std::uint32_t instance) const;
  // See `cluster::why_inaccessible`.
  std::string why_inaccessible(const JobSpec&, std::uint32_t instance,
                               const std::vector<AgentFeature>&) const;

  // Returns the volumes of the instance that are not stored as those of this agent.
  std::vector<VolumeHome> missing_on(const AgentId&, const JobSpec&, std::uint32_t instance) const;
  // Returns the command that stores them beside the others of the service.
  SetDocument add(const std::string& service, std::vector<VolumeHome>) const;

 private:
  std::optional<AgentId> own_home_of(const JobSpec&, std::uint32_t instance) const;
  std::optional<AgentId> followed_home_of(const JobSpec&, std::uint32_t instance,
                                          std::size_t stage) const;

  const ClusterState& state_;
  Evacuations evacuations_;
};

}  // namespace cluster::jobs
