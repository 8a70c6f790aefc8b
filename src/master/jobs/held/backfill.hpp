// Holds agents for the first gang, or job with a class, that waits only for room. Small tasks fill
// the time until it can start, and no more. Pure.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "master/jobs/failures.hpp"
#include "master/jobs/held/room_maker.hpp"
#include "master/jobs/held/room_search.hpp"

namespace cluster::jobs {

class Backfill {
 public:
  // All must outlive this object.
  Backfill(Inventory& inventory, Failures& failures, const RoomMaker& room_maker)
      : inventory_(inventory), failures_(failures), room_maker_(room_maker) {}

  void add(const JobClass&);
  void remove(const JobClass& its_class) { classes_.erase(its_class); }
  void on_changed(Time now, const JobQueueKey&);
  void on_launch(Time now, const StageKey&);

  // Call it after the jobs are served. Returns when another round has to look again.
  Time review(Time now, const Market&);
  void await(std::optional<AwaitedRoom>);  // Holds this room instead of the one before.
  const std::optional<AwaitedRoom>& awaited() const { return awaited_; }
  // True if room is held for a stage that no longer waits.
  bool is_outdated() const { return awaited_ && !stalled_.contains(awaited_->stage); }

 private:
  bool lacks_only_room(const StageKey&) const;
  std::vector<StageKey> first_stages() const;

  Inventory& inventory_;
  Failures& failures_;
  const RoomMaker& room_maker_;
  std::set<JobClass> classes_;        // These classes have `may_hold_room`.
  std::map<StageKey, Time> stalled_;  // Since when stages wait of which no task has started.
  std::optional<AwaitedRoom> awaited_;
  std::optional<StageKey> searched_for_;  // The first stage of the last search.
  Time searched_at_{};
  Time look_at_{};
};

}  // namespace cluster::jobs
