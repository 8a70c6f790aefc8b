// The jobs that have instances to place, in equivalence classes. If a class has no room or quota,
// a round skips all its jobs, so its cost does not grow with the length of the queue. Pure.
#pragma once

#include <map>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "api/rules/job_names.hpp"
#include "master/jobs/precedence.hpp"

namespace cluster::jobs {

struct JobClass {
  Precedence precedence;  // It counts against all roles.
  std::string role;
  Precedence in_team{};  // It counts within the role's team, and may be higher.
  std::string shape{};   // Describes the waiting tasks.
  // The following are the same for equal shapes.
  bool is_refined = false;     // The shape has more than resources and account.
  bool is_simple = false;      // One kind of task waits, without a gang, a group or volumes.
  bool may_hold_room = false;  // See backfill.hpp.

  friend bool operator==(const JobClass&, const JobClass&) = default;
  // The most important class comes first.
  friend bool operator<(const JobClass& a, const JobClass& b) {
    return std::tie(b.precedence, a.role, b.in_team, a.shape) <
           std::tie(a.precedence, b.role, a.in_team, b.shape);
  }
};

// Returns the class of a job of which these stages wait, apart from its precedence. Most jobs wait
// only for room or quota, so a class is refined only when that has not explained a failure.
struct WaitingStage {
  std::size_t number = 0;
  std::size_t ready = 0;
};
JobClass class_of_job(const JobSpec&, const std::vector<WaitingStage>&, bool is_refined);
// Returns the same text for stages that the same agents can run, whatever runs there.
std::string demand_text(const JobSpec&, const WaitingStage&);

class WaitingJobs {
 public:
  // Maps each job of a class to one of its waiting stages.
  using Classes = std::map<JobClass, std::map<JobQueueKey, std::size_t>>;

  void add(const StageKey&, const JobClass&);  // The job must not be in a class.
  void remove(const JobQueueKey&);

  // The classes that have gained or lost jobs since the last call, and those of the jobs that may
  // hold room, have a group or are services.
  struct Changes {
    std::set<JobClass> classes{};
    std::set<JobQueueKey> jobs{};
  };
  Changes take_changes() { return std::exchange(changes_, {}); }

  const Classes& classes() const { return classes_; }
  const std::map<JobQueueKey, JobClass>& jobs() const { return jobs_; }

 private:
  Classes classes_;
  Changes changes_;
  std::map<JobQueueKey, JobClass> jobs_;
};

// Merges classes into the order of a round: by submission, beginning after the job that was served
// last. The classes must not change meanwhile.
class JobTurns {
 public:
  using Class = WaitingJobs::Classes::value_type;
  using Rank = std::pair<bool, JobQueueKey>;

  explicit JobTurns(JobQueueKey served) : served_(std::move(served)) {}

  Rank first_rank_in(const Class& jobs) const { return rank_after(served_, jobs); }
  void add(const Class& jobs) { heads_.emplace(first_rank_in(jobs), &jobs); }

  bool empty() const { return heads_.empty(); }
  const JobQueueKey& job() const { return heads_.begin()->first.second; }
  const Class& job_class() const { return *heads_.begin()->second; }
  void pop_job();
  void pop_class() { heads_.erase(heads_.begin()); }

 private:
  Rank rank_after(const JobQueueKey&, const Class&) const;

  JobQueueKey served_;
  std::map<Rank, const Class*> heads_;  // The next job of each class.
};

}  // namespace cluster::jobs
