// The calls of `Client::schedule_api()`. Programs include cluster/client.hpp.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "cluster/client/groups.hpp"
#include "cluster/client/jobs.hpp"
#include "cluster/client/options.hpp"
#include "cluster/client/schedules.hpp"
#include "cluster/job_spec.hpp"
#include "cluster/op.hpp"

namespace cluster {

// Batches that run at set times.
class Client::ScheduleApi {
 public:
  explicit ScheduleApi(Client client) : client_(std::move(client)) {}

  // Creates or replaces the schedule `spec.name`, which runs the batch at `spec.schedule.times`.
  Op<ScheduleInfo> set(JobSpec spec, ChangeOptions options = {}) const;
  // Lists the schedules by name.
  Op<std::vector<ScheduleInfo>> list() const;
  // Yields a schedule with its spec, or fails with `not_found`.
  Op<ScheduleInfo> get(std::string name) const;
  // Starts no further runs. Those that have begun continue.
  Op<ScheduleInfo> pause(std::string name, ChangeOptions options = {}) const;
  // Starts runs again, but not those that were due during the pause.
  Op<ScheduleInfo> resume(std::string name, ChangeOptions options = {}) const;
  // Starts a run now. If one that began in the same second is still active, it yields that one.
  Op<JobHandle> run(std::string name, ChangeOptions options = {}) const;
  // Removes a schedule. Runs that have begun continue.
  Op<void> remove(std::string name, ChangeOptions options = {}) const;

 private:
  Client client_;
};

inline Client::ScheduleApi Client::schedule_api() const { return ScheduleApi(*this); }

}  // namespace cluster
