// The index of ended jobs, which decides which of them the state forgets first.
//
// Runs of schedules and other jobs have separate limits, so that a frequent schedule pushes out no
// other job. The latest runs of each schedule that exists are kept in addition.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/model/records.hpp"
#include "base/share_tree.hpp"
#include "cluster/rules.hpp"
#include "cluster/types.hpp"
#include "master/state/table_sums.hpp"

namespace cluster {

// This document replaces `RegistryLimits::ended_jobs_kept` with a decimal number.
inline constexpr const char* job_history_document = "settings/job-history";
using rules::job_history_max;
// Returns none unless the text is a number from 1 to `job_history_max`.
std::optional<std::size_t> parse_job_history(std::string_view);

// Returns "report" for "report.20260131T020000Z", and nothing for an id of another form.
std::string schedule_of_run_id(std::string_view id);

class EndedJobs {
 public:
  using Entry = std::pair<WallTime, JobId>;  // The time is that of the job's end.
  static constexpr std::size_t latest_runs_kept = 3;
  static constexpr std::size_t weight_max = 10;  // A large job counts as so many small ones.

  using Rank = std::pair<std::uint64_t, Entry>;  // It begins with `JobRecord::ended_revision`.
  struct LargeJob {
    std::string role;
    std::int64_t bytes = 0;
  };

  void insert(const JobRecord&);
  void erase(const Entry&);
  // Call it for each document that is added or removed.
  void on_document(std::string_view name, bool exists);

  // Returns the next job to forget, or none if both kinds of jobs are within both limits.
  std::optional<Entry> fair_excess(std::size_t count, std::size_t weight) const;
  // The same without regard to roles and weights, as formats before 12 require.
  std::optional<Entry> excess(std::size_t limit) const;
  // The same with one limit for all jobs, as formats before 10 require.
  std::optional<Entry> excess_of_all(std::size_t limit) const;
  // Lists the jobs that ended before this position, without the latest runs of schedules.
  std::vector<JobId> ended_before(std::uint64_t position) const;

  // The jobs whose memory exceeds `weight_max`, if they were submitted with format 13 or later.
  const std::map<Rank, LargeJob>& large() const { return large_; }
  const RowSums& large_bytes() const { return large_bytes_; }  // By role.

 private:
  struct Share {
    std::uint64_t position = 0;
    std::string owner;
    std::size_t weight = 0;
  };
  struct Pool {
    std::set<Rank> jobs;
    ShareTree<Rank> shares;
  };
  struct Schedule {
    bool exists = false;
    std::set<Rank> runs;
  };
  void add_to(Pool&, const Rank&);
  void remove_from(Pool&, const Rank&);
  void change_schedule(const std::string& name, auto change);

  std::map<Entry, Share> all_;
  Pool unscheduled_;
  Pool older_runs_;  // All runs but the latest ones of the schedules that exist.
  std::map<std::string, Schedule> schedules_;
  std::map<Rank, LargeJob> large_;
  RowSums large_bytes_;
};

}  // namespace cluster
