// Lists the instances that wait, and explains why. The list is made on the node thread, so a long
// one takes several steps, and its time must not grow with the product of stages and agents.
#pragma once

#include <algorithm>
#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "api/wire/task_messages.hpp"
#include "master/jobs/parts.hpp"

namespace cluster::jobs {

// The instances that wait, and their total number.
struct PendingInstances {
  std::vector<wire::TaskRow> rows;
  std::size_t total = 0;
  // `total` omits further jobs without a row.
  static constexpr std::size_t counted_jobs_max = 1'000;
};

// Agents whose resources the master does not offer, and why. Empty: the agent is not connected.
using HeldBackAgents = std::map<AgentId, std::string>;

struct PendingListing {
  // Takes so much from the budget. Returns false if it was used up before.
  bool spend(std::size_t agents) {
    return std::exchange(budget, budget - std::min(budget, agents)) > 0;
  }

  // These six are the arguments of `JobCore::pending`.
  JobId only{};
  std::size_t rows_max = 0;
  HeldBackAgents held_back{};
  FeaturesOfAgents features{};
  std::set<std::string> named{};
  bool with_others = true;

  PendingInstances result{};

  std::optional<std::set<JobQueueKey>> first{};  // The first step finds the jobs of `named`.
  std::optional<JobQueueKey> last_named{};       // The next step continues after these two.
  std::optional<JobQueueKey> last_other{};
  std::size_t counted = 0;      // So many jobs came after the list was full.
  std::size_t limit = 0;        // The present stage may fill the list up to this size.
  std::size_t budget = 50'000;  // So many more agents may be examined.
  // The results of `why_no_agent`, by the resources and needs of a stage.
  struct Survey {
    reasons::Statement why{};
    std::string away{};
  };
  std::map<std::string, Survey> surveys{};
};

// Does one short step, and returns true after the last. Jobs may change in between.
bool continue_listing(const Parts&, Time now, PendingListing&);

}  // namespace cluster::jobs
