// Records since when each class of jobs waits, and how long the tasks ran that have ended since.
// That tells which running tasks are worth waiting for, although they have no time limit. Pure.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "master/jobs/waiting_jobs.hpp"

namespace cluster::jobs {

struct ClassWait {
  std::uint64_t ends_before = 0;  // So many tasks had ended when it began.
  Time served_at{};               // The time of its last launch, or else of its beginning.
  std::uint64_t turn = 0;         // The number of its last search; 0: it had none.
  Time searched_at = Time::min();
  // Searches take turns among the stages of the class, and among the agents.
  StageKey last_stage{};
  AgentId last_agent{};
};

class ClassWaits {
 public:
  void add(const JobClass&, Time now);  // Does nothing if it is known.
  void remove(const JobClass&);
  ClassWait* find(const JobClass&);

  void on_task_ended(Duration run);
  // Returns the age up to which tasks are expected to end; zero if none has ended during the wait.
  Duration horizon(const ClassWait&) const;

  // Returns a few classes of services and of batches whose turn it is for a search. There are none
  // unless a task has ended since the last call, because only then can a class be overtaken.
  std::vector<JobClass> take_turns(Time now);

 private:
  using Queue = std::set<std::pair<std::uint64_t, JobClass>>;
  Queue& queue_of(const JobClass& its) { return queues_[its.precedence.is_service ? 0 : 1]; }

  std::map<JobClass, ClassWait> waits_;
  std::array<Queue, 2> queues_;
  // The runs that no later one has exceeded, by the numbers of their ends.
  std::map<std::uint64_t, std::chrono::seconds> longest_;
  std::uint64_t ends_ = 0;
  std::uint64_t turns_ = 0;
  bool has_new_end_ = false;
};

}  // namespace cluster::jobs
