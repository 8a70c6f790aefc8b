// Gathers room for waiting classes that smaller tasks would overtake for ever: for services, for
// roles with a smaller share, and for whatever has waited for long (ADR 0096). It counts only on
// tasks that are expected to end, so work that cannot start holds nothing. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "master/jobs/failures.hpp"
#include "master/jobs/held/class_waits.hpp"
#include "master/jobs/held/kept_rooms.hpp"
#include "master/jobs/held/room_maker.hpp"
#include "master/jobs/held/room_search.hpp"

namespace cluster::jobs {

// The room that is being gathered for a class of jobs.
struct GatheredRoom {
  AwaitedRoom room{};  // It has no agents if only a limit of the role is in the way.
  Resources need{};    // Others leave this much of the role's limits.
  WallTime since{};
  Time review_at{};
  bool is_used = false;              // A task of the class has started since the search.
  std::set<std::string> yielding{};  // The roles whose tasks it waits for.
  std::set<AgentId> spares{};        // These are among `room.agents`.
  Holder holder{};
};

class Gathering {
 public:
  // All must outlive this object.
  Gathering(Inventory& inventory, Failures& failures, const RoomMaker& room_maker,
            const KeptRooms& kept)
      : inventory_(inventory), failures_(failures), room_maker_(room_maker), kept_(kept) {}

  void on(const ClusterEvent&, WallTime);
  void add(const JobClass& its_class, Time now) { waits_.add(its_class, now); }
  void remove(const JobClass&);
  void on_launch(const JobClass&, Time now);

  // Runs before the jobs are served, so that the resources that have just come free are held too.
  void begin(Time now, const Market&, const Failures::Refusals& of_last_round);
  // Runs after the jobs are served. Returns when another round has to follow.
  Time review(Time now, const Market&);
  const AwaitedRoom* room_of(const StageKey&) const;  // Null: no agent is held for it.

 private:
  bool gather(const JobClass&, std::optional<GatheredRoom>);
  bool may_gather(const JobClass&) const;
  bool is_gathered_before(const AgentId&, const JobClass&) const;
  StageKey next_stage_of(const JobClass&);
  std::vector<const AgentRecord*> agents_to_search(const JobClass&, const Resources& need,
                                                   const GatheredRoom* before, std::size_t count,
                                                   StageAgents&);
  std::uint32_t count_gathered(const JobClass&, const StageKey&) const;
  std::optional<GatheredRoom> search_room(Time now, const JobClass&, const StageKey&,
                                          const GatheredRoom* before, const Market&);

  Inventory& inventory_;
  Failures& failures_;
  const RoomMaker& room_maker_;
  const KeptRooms& kept_;
  ClassWaits waits_;
  std::map<JobClass, GatheredRoom> gathered_;
  std::size_t holders_ = 0;  // So many have been used.
  Time gather_at_{};         // No search for another class begins earlier.
};

}  // namespace cluster::jobs
