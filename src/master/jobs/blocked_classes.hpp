// The classes of waiting jobs that rounds do not visit, indexed by what they lack. A class becomes
// active again when that may have changed, like a blocked evaluation of Nomad. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/reasons/statement.hpp"
#include "master/jobs/fit/place_watch.hpp"

namespace cluster::jobs {

// Why a stage got no place. Without either member, there was no room.
struct StageFailure {
  reasons::Statement refusal{};
  // Why placement rules allowed no agent. Empty: they allow some.
  std::optional<std::string> forbidden{};

  bool is_about_room() const { return refusal.empty() && forbidden.value_or("").empty(); }
};

// A change that may unblock a class.
struct Trigger {
  enum class Kind : std::uint8_t {
    room,     // An agent has the resources free whose text is `name`.
    places,   // There are places for the `demand_text` in `name`.
    agent,    // The free resources of this agent have changed.
    quota,    // The quota of this role, or its use of it, has changed.
    service,  // The agents of this service's volumes have changed.
    groups,   // The co-location entries of this project have changed.
    secrets,
    reserves,  // The room of an agent with free reservations has changed.
    victims,   // Best-effort tasks run, which a service could preempt.
    holds,     // Agents are held for others than before.
    cluster,   // An agent's record, a pool or an evacuation has changed.
  };
  Kind kind = Kind::cluster;
  std::string name{};
  friend auto operator<=>(const Trigger&, const Trigger&) = default;
};

struct RoomNeed {
  Resources resources{};
  bool may_reclaim = false;

  // True if `part` fits wherever this does.
  bool contains(const RoomNeed& part) const {
    return may_reclaim == part.may_reclaim && resources.contains(part.resources);
  }
};

// Says why no job of a class can get a place.
struct Blockage {
  std::map<std::size_t, StageFailure> failures{};  // By stage. The first stands for all others.
  std::set<Trigger> triggers{};
  std::map<std::string, RoomNeed> needs{};                       // For the triggers of kind `room`.
  std::map<std::string, std::shared_ptr<PlaceWatch>> watches{};  // For those of kind `places`.
  bool is_lasting = true;  // False: it holds only for this round.
  bool preempts = false;
  Time until = time_never;

  void add_need(const StageSpec&);
};

class BlockedClasses {
 public:
  // The classes that rounds visit. True: it was skipped before, and probably will be again.
  const std::map<JobClass, bool>& active() const { return active_; }
  const Blockage* find(const JobClass&) const;
  std::shared_ptr<PlaceWatch> find_watch(const std::string& demand) const;

  void activate(const JobClass&);
  void remove(const JobClass&);
  void block(const JobClass&, Blockage);

  void on(Trigger);  // Takes effect in the next `review`.
  // Activates the classes that may have a place now. Call it after each `Rooms::begin`.
  void review(Time now, const ClusterState&, Rooms&, Allocator&);

 private:
  void add_least(const RoomNeed&);

  std::map<JobClass, bool> active_;
  std::map<JobClass, Blockage> blocked_;
  std::map<Trigger, std::set<JobClass>> waiters_;  // No set is empty.
  std::set<Trigger> fired_;
  std::set<std::pair<Time, JobClass>> timers_;
  std::map<std::string, RoomNeed> needs_;
  std::vector<RoomNeed> least_;  // Each of `needs_` contains one of these.
  std::map<std::string, std::shared_ptr<PlaceWatch>> watches_;
};

}  // namespace cluster::jobs
