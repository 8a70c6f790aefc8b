// Decides who holds an agent's id if several directories have it (docs/operations/partitions.md).
// Pure.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "api/model/records.hpp"
#include "api/wire/agent_problem.hpp"

namespace cluster::master {

// A process that registers, or has registered.
struct Claimant {
  AgentHolder holder;
  std::string hostname;
  Endpoint endpoint;
};

inline Claimant claimant_of(const AgentRecord& record) {
  return {record.holder, record.hostname, record.endpoint};
}

// True if `next` may lack tasks that `before` has started.
bool is_other_holder(const Claimant& before, const Claimant& next);

class AgentClaims {
 public:
  explicit AgentClaims(Duration agent_timeout) : agent_timeout_(agent_timeout) {}

  struct Incumbent {
    Claimant claimant;
    bool is_connected = false;
    std::optional<Time> heard{};  // Its last message. None: it is unreachable.
  };
  // Returns why the claimant may not register now; empty if it may.
  std::string refusal_of(Time now, const AgentId&, const Incumbent&, const Claimant&);

  // Adds a problem for each claimant that keeps being rejected.
  void add_problems(const AgentId&, std::vector<wire::AgentProblem>&) const;
  std::size_t rejected_count() const;
  // Returns the agents of which a rejected claimant has just stopped trying.
  std::vector<AgentId> expire(Time now);

 private:
  struct Rival {
    std::string problem;
    Time seen{};
    Duration waited{};  // So long it has reached this leader while the incumbent has not.
    bool is_trying = true;
  };

  bool is_incumbent(Time now, const Incumbent&, const Claimant&) const;

  const Duration agent_timeout_;
  std::map<AgentId, std::map<std::string, Rival>> rivals_;  // By their addresses.
};

}  // namespace cluster::master
