// Finds unfinished jobs by the names that placement rules use.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "api/model/job.hpp"

namespace cluster::jobs {

// Sorts jobs by age, oldest first.
struct JobQueueKey {
  WallTime submitted{};
  JobId job;
  friend bool operator==(const JobQueueKey&, const JobQueueKey&) = default;
  friend auto operator<=>(const JobQueueKey&, const JobQueueKey&) = default;
};

// A stage of a job, by its number.
using StageKey = std::pair<JobQueueKey, std::size_t>;

// True if a rule with this value means the job: by its id, its name, or that of its service.
bool is_called(const JobSpec&, const std::string& name);

class JobNames {
 public:
  void add(const JobQueueKey&, const JobSpec&);
  void remove(const JobQueueKey&);

  const std::set<JobQueueKey>& called(const std::string& name) const;
  // Returns the jobs with tasks that must run apart from those of this one.
  std::set<JobQueueKey> apart_from(const JobSpec&) const;

 private:
  using Index = std::map<std::string, std::set<JobQueueKey>, std::less<>>;
  struct Entry {
    std::set<std::string> names;
    std::set<std::string> apart;  // The values of its rules `apart`.
  };
  static const std::set<JobQueueKey>& find(const Index&, const std::string& name);
  static void forget(Index&, const std::set<std::string>& names, const JobQueueKey&);

  std::map<JobQueueKey, Entry> jobs_;
  Index names_;
  Index apart_;
};

}  // namespace cluster::jobs
