// Sums up what the members of each co-location group need, so that the group gets an agent or a
// new machine that can run all of them. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "master/jobs/homes.hpp"
#include "master/jobs/instances.hpp"

namespace cluster::jobs {

struct GroupDemand {
  // This job stands in for the group. It has a member's id, and one task with the resources, ports
  // and placement rules of all.
  JobSpec whole{};
  std::vector<std::string> needs{};  // The agent must have these features.
  std::optional<AgentId> home{};
  Resources missing{};           // This part is neither in use nor reserved for volumes.
  Resources missing_services{};  // The same without batches and announced members.
  bool has_waiting = false;

  const StageSpec& task() const { return whole.stages.front(); }
};

using GroupKey = std::pair<std::string, std::string>;  // A project and a group.
using GroupDemands = std::map<GroupKey, GroupDemand>;

class GroupSizer {
 public:
  // All three must outlive this object.
  GroupSizer(const ClusterState& state, const JobInstances& instances, const Homes& homes)
      : state_(state), instances_(instances), homes_(homes) {}

  // Returns the groups with members that wait or are still to come.
  GroupDemands incomplete_groups(WallTime now) const;
  std::optional<GroupDemand> demand_of(const GroupKey&,
                                       WallTime now) const;  // None: it is complete.

  void on_changed(const JobRecord*);  // The job may be null.
  void on(const ClusterEvent&);
  // Returns the groups that have an agent and may lack members there. Reads only changed groups.
  const std::set<GroupKey>& update_begun(WallTime now);

 private:
  struct Member {
    const JobRecord* job = nullptr;
    std::size_t stage = 0;
    std::uint32_t tasks = 0;  // So many have to run at the same time.
    std::uint32_t unplaced = 0;
    bool is_waiting = false;

    const StageSpec& spec() const { return job->spec.stages[stage]; }
  };

  std::vector<Member> members_of(const GroupKey&) const;  // The oldest first.
  Member member_of(const JobRecord&, const JobProgress&, std::size_t stage) const;
  std::uint32_t coming_instances(const JobSpec&) const;
  GroupDemand sum_of(const std::vector<Member>&, const Resources& announced) const;

  const ClusterState& state_;
  const JobInstances& instances_;
  const Homes& homes_;
  std::set<GroupKey> changed_;
  std::set<GroupKey> begun_;
  WallTime review_at_{};  // Announcements expire without an event.
  bool has_read_all_ = false;
};

}  // namespace cluster::jobs
