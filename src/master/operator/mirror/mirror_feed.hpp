// The leader's end of the protocol with which followers mirror its discovery. Pure.
//
// A sync returns what the mirror lacks, after a pass that began after its arrival. A watch returns
// only the cursor, once that has changed. The leader keeps nothing about a mirror between requests.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "master/operator/changes/discovery_polls.hpp"
#include "master/operator/changes/instance_table.hpp"

namespace cluster::operators {

class MirrorFeed {
 public:
  // The state must outlive this object. No other feed has the same `term`.
  MirrorFeed(const ClusterState&, std::uint64_t term);

  void on(Time now, const wire::GetInstances&, Reply);
  void stop(const wire::AdminBody& response);

  // These follow the passes, like the methods of `DiscoveryPolls`.
  bool needs_pass() const { return !arrived_.empty(); }
  void begin_pass();
  void end_pass(const std::set<AgentId>& changed);
  bool has_due() const { return has_due_; }
  void answer_due(Time now, const DiscoverySource&, std::ptrdiff_t& budget,
                  std::vector<DiscoveryAnswer>&);
  bool is_held() const { return is_held_; }  // Mirrors hold their polls until a pass ends this.

  // Watches need no pass, so they show that a leader lives while it waits for its agents.
  Time deadline() const;
  void answer_watches(Time now, std::vector<DiscoveryAnswer>&);

 private:
  struct Sync {
    std::vector<wire::KnownTopic> known;
    std::uint64_t version = 0;
    Reply reply;
  };
  struct Watch {
    std::uint64_t version = 0;
    Time until;
    Reply reply;
  };

  std::string cursor() const { return prefix_ + std::to_string(version_); }
  std::uint64_t version_of(const std::string& cursor) const;  // 0: it is from another term.
  void set_projects(const AgentId&, const std::set<std::string>&);
  PendingUpdate update_for(const Sync&, const DiscoverySource&) const;

  const ClusterState& state_;
  const std::string prefix_;
  std::vector<Sync> arrived_;
  std::vector<Sync> in_pass_;
  std::vector<Watch> watches_;
  bool has_due_ = false;

  std::uint64_t version_ = 1;
  std::uint64_t first_version_ = 0;  // When `agents_` began; 0: no mirror has asked yet.
  std::uint64_t topics_revision_ = 0;
  bool is_held_ = false;
  std::map<std::uint64_t, wire::AgentProjects> agents_;  // By the version of their last change.
  std::unordered_map<AgentId, std::uint64_t> versions_;
  std::set<AgentId> outdated_;
};

}  // namespace cluster::operators
