// A follower's copy of the leader's encoded buckets, and of the projects that each agent needs.
// Pure.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>

#include "master/operator/changes/topic_table.hpp"

namespace cluster::operators {

class MirrorTable {
 public:
  wire::GetInstances sync_request() const;
  // Takes the response to that request. Returns false if the leader needs another request first.
  // After an error the table is empty.
  Result<bool> apply(const wire::DiscoveryUpdate&);

  const std::string& cursor() const { return cursor_; }
  TopicTable& topics() { return topics_; }
  const TopicTable& topics() const { return topics_; }
  bool has(const AgentId& agent) const { return agents_.contains(agent); }
  std::set<std::string> projects_for(const AgentId&) const;
  // Returns the agents for which that may have changed since the last call.
  std::set<AgentId> take_changed_agents() { return std::exchange(changed_agents_, {}); }

 private:
  Error clear(const char* why);
  void set_agents(const wire::MirrorUpdate&);

  TopicTable topics_;
  std::string cursor_;
  std::set<std::uint64_t> unknown_;  // The leader has asked for the buckets of these topics.
  std::unordered_map<AgentId, std::string> agents_;
  std::set<AgentId> changed_agents_;
};

}  // namespace cluster::operators
