// The task network's part of `InstanceTable`: a row for each agent with a subnet, and for each
// project that admits others. Pure.
//
// It stays empty until a task has an address or `is_network_probed`, so other clusters pay nothing.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "api/wire/network_rows.hpp"
#include "master/operator/queries/instance_rows.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::operators {

// True if a cluster with its own CA has agents on two machines. They then set the network up before
// a task needs it, so that `cluster join` can probe it.
bool is_network_probed(const ClusterState&);

class NetworkTable {
 public:
  explicit NetworkTable(const ClusterState& state) : state_(state) {}

  bool mark(const ClusterEvent&);  // Returns true if the event may have changed a row.
  void mark(const AgentId&);
  bool is_marked() const { return is_all_marked_ || !agents_.empty() || !projects_.empty(); }

  // Lists again what was marked. Rows that differ get `revision`; returns true if there are any.
  bool refresh(const InstanceSources&, std::uint64_t revision);
  const registry::Digest& digest() const { return digest_; }
  // Returns the rows that changed after a revision, with removals; for 0 all, without removals.
  std::vector<wire::NetworkRow> since(std::uint64_t revision) const;

 private:
  struct Entry {
    wire::NetworkRow row{};
    std::uint64_t revision = 0;
    registry::Digest digest{};
  };
  void mark_all();
  bool set(wire::NetworkRow, std::uint64_t revision);

  const ClusterState& state_;
  bool is_used_ = false;
  bool is_all_marked_ = true;
  std::set<AgentId> agents_;  // These two are marked.
  std::set<std::string> projects_;
  std::map<std::string, Entry> entries_;
  registry::Digest digest_{};
};

// Describes the tasks of a stage, without their addresses.
wire::NetworkTask network_task_of(const ClusterState&, const JobRecord&, std::uint32_t stage);
// The row of an unreachable agent always has its tasks.
wire::NetworkRow network_row_of(const AgentId&, const InstanceSources&, bool with_tasks);

}  // namespace cluster::operators
