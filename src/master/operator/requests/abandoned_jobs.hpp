// Finds the waiting batches whose clients have gone (`JobSettings::abandon_after`). Pure.
//
// It belongs to one term and stores nothing, so each leader gives the clients the whole time again.
#pragma once

#include <string>
#include <unordered_map>
#include <vector>

#include "master/control/key_queue.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::operators {

class AbandonedJobs {
 public:
  explicit AbandonedJobs(const ClusterState&);  // The state must outlive this object.

  void on_applied(const std::vector<ClusterEvent>&);
  void on_wait(const JobId&, Time until);  // A client waits for the job.

  // Returns the commands that are due. Each is returned again later if it has no effect.
  std::vector<StopJob> take_due(runtime::Timestamp);
  Time deadline() const { return keys_.deadline(); }

 private:
  struct Activity {
    Time until{};
    bool has_changed = true;  // `until` does not cover the job's latest change yet.
  };
  void on_change(const JobRecord&);

  const ClusterState& state_;
  std::unordered_map<std::string, Activity> jobs_;
  master::KeyQueue keys_;
};

}  // namespace cluster::operators
