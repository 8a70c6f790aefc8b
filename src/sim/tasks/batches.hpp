// Batches whose stages have conditions, arrays and retries, and the rules that their tasks must
// follow (docs/applications/batch.md), whatever fails:
//
//   1. No task starts before its stage's condition holds, or after another one has ended the job.
//   2. What has succeeded does not run again, unless an operator asked for that.
//   3. No task runs again after a failure that its stage does not retry.
//   4. When a batch has ended, so have all its stages, and it has failed if one of them has.
//   5. A stage that never began is skipped. Handlers and their followers run after a failure. After
//      a stop, the clean-up runs, and nothing else.
//   5. No task starts while its batch is held, or after a retry has left it out.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "api/model/commands.hpp"
#include "base/random.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::sim {

// Its tasks should succeed, or fail with the exit codes 1 or 2. Only 1 may be tried again.
JobSpec any_batch(Random&, JobId id);
// Returns a retry that may choose tasks, and may change their resources.
RerunJob any_rerun(Random&, const JobRecord&, const std::string& stage, WallTime now);

class BatchRules {
 public:
  // Returns what an entry violates, as a sentence; empty: nothing. `state` includes the entry, and
  // no later one.
  std::string problem_of(const std::vector<ClusterEvent>&, const ClusterState& state);
  // An operator requests `RetryJob`, which may still be refused.
  void on_retry(const JobRecord&, const std::string& stage);

 private:
  using TaskIndex = std::pair<std::size_t, std::uint32_t>;  // The stage, and the task in it.
  struct Batch {
    std::set<TaskIndex> succeeded;
    std::set<std::size_t> repeated;  // Stages that run again as a whole after a retry.
    // Stages that an operator wants to run again, so their conditions do not matter.
    std::set<std::size_t> named;
    std::set<std::size_t> cleaning;  // Stages that were still open after a stop.
    bool is_stopped = false;         // By an operator, or by its schedule.
  };

  std::string problem_of_launch(const JobRecord&, const JobRef&);
  std::string problem_of_end(const JobRecord&, const TaskRecord&);
  std::string problem_of_ended(const JobRecord&) const;

  std::map<JobId, Batch> batches_;
};

}  // namespace cluster::sim
