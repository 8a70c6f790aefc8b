// Keeps the topics up to date, and knows which projects each agent needs. Pure.
//
// It works in passes, each of which handles everything that was marked before it began. A pass
// takes as many turns of the node thread as it needs, so even the first one causes no long pause.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "master/operator/changes/instance_table.hpp"
#include "master/operator/changes/topic_table.hpp"

namespace cluster::operators {

class DiscoveryTable {
 public:
  // Both must outlive this object. The caller marks `instances`.
  DiscoveryTable(const ClusterState&, InstanceTable& instances);
  DiscoveryTable(const DiscoveryTable&) = delete;
  DiscoveryTable& operator=(const DiscoveryTable&) = delete;

  void mark(const ClusterEvent&);
  void mark(const AgentId&);
  bool is_marked() const;

  // Begins or continues a pass, and subtracts the visited objects from `budget`. Returns true at
  // the end of the pass. Only then are the topics consistent with each other.
  bool work(const InstanceSources&, std::ptrdiff_t& budget);

  TopicTable& topics() { return topics_; }
  const TopicTable& topics() const { return topics_; }
  // Returns the projects of the agent's tasks, the default project, and those that admit them.
  std::set<std::string> projects_for(const AgentId&) const;
  // Returns the agents for which that may have changed since the last call.
  std::set<AgentId> take_changed_agents() { return std::exchange(changed_agents_, {}); }

 private:
  enum class Phase : std::uint8_t { instances, addresses };
  // The addresses of each stage of a job.
  using Stages = std::map<std::pair<JobId, std::uint32_t>, std::multiset<std::uint32_t>>;
  struct Agent {
    std::vector<std::string> projects{};
    std::vector<std::pair<std::uint32_t, Stages::value_type*>> addresses{};  // Sorted.
  };

  void begin_agents();
  void begin_peers();
  bool list_project(const std::string& name);
  std::size_t list_agent(const AgentId&, const InstanceSources&);
  void set_addresses(Agent&, const std::vector<const TaskRecord*>& addressed);
  void set_host_ports(const AgentId&, std::vector<wire::NetworkTask>);
  std::size_t list_stage(const Stages::key_type&);
  void set_row(wire::NetworkRow);

  const ClusterState& state_;
  InstanceTable& instances_;
  TopicTable topics_;
  bool has_begun_ = false;
  bool has_peers_ = false;  // Agents leave their machines alone until the task network is used.
  Phase phase_ = Phase::instances;
  std::set<AgentId> marked_agents_;
  std::set<JobId> marked_jobs_;
  std::set<std::string> marked_projects_;
  std::set<AgentId> agents_left_;  // These two belong to the current pass.
  std::set<Stages::key_type> stages_left_;

  std::unordered_map<AgentId, Agent> agents_;
  Stages stages_;
  std::map<std::string, std::vector<std::string>> allowed_;  // The `allow_from` of projects.
  std::map<std::string, std::set<std::string>> admitting_;   // The reverse of that.
  std::set<AgentId> changed_agents_;
};

}  // namespace cluster::operators
