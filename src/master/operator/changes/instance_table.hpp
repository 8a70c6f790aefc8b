// Remembers the instances that agents lead their tasks to, so that a change costs the masters and
// the agents time for that change only. Pure.
//
// It belongs to one term of the leading master, and feeds the `DiscoveryTable`. It also answers
// clients that name no agent, whose cursor says what they know. One of another term gets the whole
// list, unless it has the present one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "master/operator/changes/network_table.hpp"
#include "master/operator/changes/topic_table.hpp"
#include "master/operator/queries/instance_rows.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::operators {

class InstanceTable {
 public:
  // `state` must outlive this object. No two terms have the same `term`.
  InstanceTable(const ClusterState& state, std::uint64_t term)
      : state_(state), term_(term), network_(state) {}

  // These note what may have changed.
  void mark(const JobId&);         // Which of its tasks are launched and wanted.
  void mark(const JobRef&);        // The record or the status of a task.
  void mark_all_of(const JobId&);  // Its specification or its network.
  void mark(const AgentId&);
  void mark(const std::string& group) {
    if (is_listed_) marked_.insert(group);
  }
  bool mark_network(const ClusterEvent& event) { return network_.mark(event); }
  // True if instances accept connections from the machines of this job's tasks.
  bool is_client(const JobRecord& job) const { return allowing_.contains(group_of(job)); }

  // It is called for each group whose rows have changed.
  using Observer =
      std::function<void(const std::string& group, const SharedRows&, std::uint64_t digest)>;
  void observe(Observer observer) { observer_ = std::move(observer); }

  // Begins or continues to list what was marked before, and at first everything. Subtracts the
  // visited objects from `budget`, and returns true when it is done.
  bool work(const InstanceSources&, std::ptrdiff_t& budget);
  bool is_marked() const { return !marked_.empty(); }
  bool awaits_agents() const { return !awaiting_.empty(); }  // See `InstanceList`.

  // Does all of that at once, and updates the cursor.
  void refresh(const InstanceSources&);
  bool is_listed() const { return is_listed_; }             // Until then, marks have no effect.
  bool is_complete() const { return incomplete_.empty(); }  // See `InstanceList`.
  const std::string& cursor() const { return cursor_; }
  // True if a client with this cursor has the present list, whichever master has sent it.
  bool is_present(std::string_view cursor) const {
    return cursor.ends_with(std::string_view(cursor_).substr(cursor_.rfind('-')));
  }
  // Returns what a client with this cursor does not know.
  wire::InstanceRows since(const std::string& cursor) const;

 private:
  struct Group {
    SharedRows rows{};
    std::uint64_t revision = 0;  // It changed last at this one.
    registry::Digest digest{};
  };
  ListedJob* find_listed(const JobId&);
  bool mark_first_jobs(std::ptrdiff_t& budget);
  std::size_t list(const std::string& group, const InstanceSources&, ClientMachines&);
  void note_clients(const std::string& group, const std::vector<const JobRecord*>&);
  void forget_empty_groups();

  const ClusterState& state_;
  const std::uint64_t term_;
  NetworkTable network_;
  Observer observer_;
  bool is_listed_ = false;
  std::optional<JobId> next_job_ = JobId();  // The first pass has marked the jobs before this one.
  std::uint64_t revision_ = 1;
  registry::Digest digest_{};                     // The sum of those of all groups.
  std::string cursor_ = "0-0";                    // The term, the revision, and the digest.
  std::uint64_t oldest_ = 1;                      // Changes after this revision are known.
  std::map<std::string, Group> groups_;           // A group that had instances stays, without rows.
  std::map<std::uint64_t, std::string> changes_;  // The groups by their revisions.
  std::size_t empty_ = 0;                         // Groups without rows.
  std::unordered_map<std::string, ListedJobs> listed_;  // By group.
  std::set<std::string> marked_;
  std::set<std::string> incomplete_;
  std::set<std::string> awaiting_;
  std::set<std::string> left_;  // The current pass has yet to list these.
  // The jobs of kind `service`, and the group of each.
  std::map<std::string, std::set<JobId>> jobs_;
  std::map<JobId, std::string> group_of_job_;
  // The groups whose `allow_from` has a name, and the names of each such group.
  std::map<std::string, std::set<std::string>> allowing_;
  std::map<std::string, std::set<std::string>> clients_of_;
};

}  // namespace cluster::operators
