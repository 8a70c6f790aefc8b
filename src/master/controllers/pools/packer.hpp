// Proposes cheap machines for tasks. Pure.
//
// It fills one machine of each type, takes the one that does the most work for its price, and
// repeats. That is only a proposal: the job scheduler confirms it (forecast.hpp).
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "master/controllers/pools/workload.hpp"
#include "master/jobs/fit/filters.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::pools {

// Tasks of one stage that need a place.
struct Need {
  const JobSpec* job = nullptr;
  std::size_t stage = 0;
  std::uint32_t count = 0;
  std::vector<std::string> features{};  // If the job stands in for others: what those need.
};

// A machine type of a pool, with the agent that is expected of it.
struct Offer {
  std::string pool{};
  std::string type{};
  double price = 0;
  AgentRecord agent{};
  Shared<std::vector<AgentFeature>> features{};
};

using Slots = std::map<std::string, std::size_t>;  // Says how many machines each pool may add.

struct Purchase {
  std::vector<const Offer*> machines{};  // The cheapest comes first.
  double price = 0;
  std::uint64_t left = 0;        // So many tasks have no place.
  std::set<JobId> jobs{};        // Some of their tasks have a place.
  std::set<std::string> full{};  // More slots in these pools would help.
};

class Packer {
 public:
  // Placement rules count the tasks in `state`, except those on the agents that are `leaving`. The
  // offers and the needs' jobs must outlive this object.
  Packer(const Workload&, const ClusterState& state, const std::vector<Need>&,
         const std::vector<Offer>&, const std::set<AgentId>& leaving = {});

  // Places tasks on an agent that exists. Returns what remains free; none if no task fits.
  std::optional<Resources> fill(const AgentRecord&, const std::vector<AgentFeature>&,
                                const Resources& free);
  // Chooses machines for the remaining tasks.
  Purchase buy(const Slots&) const;

 private:
  using Amounts = std::vector<std::int64_t>;  // Thousandths, in the order of `names_`.
  struct Group {
    Need need{};
    jobs::Filters filters;
    Amounts amounts{};
    double value = 0;  // The lowest price of the share of a machine that one task takes.
    bool needs_one_machine = false;
    std::shared_ptr<const JobSpec> ruled{};       // The job with the rules that `rules` applies.
    std::optional<jobs::PlacementRules> rules{};  // None: no rule depends on other tasks.
  };
  struct Candidate {
    std::size_t group = 0;
    std::uint32_t count = 0;
  };
  using Candidates = std::list<Candidate>;  // The most valuable first, each with its limit.
  struct Filling {
    std::vector<Candidate> taken{};
    double value = 0;
    std::uint64_t tasks = 0;
  };

  static std::uint32_t capacity_on(const Group&, const AgentRecord&,
                                   const std::vector<AgentFeature>&, const Resources& free);
  Amounts amounts_of(const Resources&, std::size_t ports) const;
  void add_rules(Group&, const ClusterState&, const std::vector<const JobSpec*>& apart,
                 const std::set<AgentId>& leaving) const;
  std::uint32_t spread_limit(const Group&, const std::string& attribute,
                             const std::vector<const AgentRecord*>& running) const;
  void count(const AgentRecord&, std::size_t group, std::int32_t tasks);
  std::uint32_t place(const AgentRecord&, const Candidate&, Amounts& free);
  Filling try_fill(const AgentRecord&, Candidates&, Amounts free);
  void commit(const AgentRecord&, const Filling&);
  Purchase buy_greedily(Slots, bool prefers_large);

  const std::vector<Offer>& offers_;
  std::vector<std::string> names_;  // The scalar resources; a last amount counts ports.
  std::vector<Group> groups_;
  std::vector<std::size_t> order_;      // The most valuable group comes first.
  std::vector<std::size_t> observers_;  // The rules of these groups count tasks of other jobs.
  std::vector<Candidates> candidates_;  // For each offer.
  std::vector<Amounts> totals_;         // For each offer.
  std::set<JobId> placed_;
};

}  // namespace cluster::pools
