// Runs the job scheduler on a host: the core, which claims resources in each round of its own
// master, and the scheduler client that registers it as a framework and kills tasks.
//
// Created when this master begins to lead, and destroyed when it stops; the next leader's job
// scheduler continues from the registry. Node thread only.
#pragma once

#include <memory>
#include <set>
#include <string>
#include <vector>

#include "api/scheduler/client_driver.hpp"
#include "master/driver.hpp"
#include "master/jobs/bookings/booking_keeper.hpp"
#include "master/jobs/core.hpp"
#include "master/jobs/time_limits.hpp"
#include "master/jobs/upload_collector.hpp"
#include "runtime/host.hpp"

namespace cluster::jobs {

class JobScheduler {
 public:
  // `registry` and `master`, the master of this process, must outlive this object. They are used on
  // the node thread. Redirects to another master are not followed, because that one runs its own
  // job scheduler.
  JobScheduler(runtime::Host&, const ClusterState& registry, master::MasterDriver& master,
               JobTuning tuning = {});
  JobScheduler(const JobScheduler&) = delete;
  JobScheduler& operator=(const JobScheduler&) = delete;
  ~JobScheduler();

  // Call it after each applied entry, when the registry already shows the effects. Must not be
  // called from inside a callback of this object.
  void on_applied(Position at, const std::vector<ClusterEvent>& events);

  // Returns the instances that are to be launched but are not yet, with the reason, for one job or
  // for all. `held_back` names the agents whose resources the master does not offer, and why.
  PendingInstances pending(const JobId& only = {}, std::size_t limit = 1000,
                           const HeldBackAgents& held_back = {},
                           const FeaturesOfAgents& features = {},
                           const std::set<std::string>& named = {}) const;

  Metrics metrics() const;

 private:
  void connect();
  void hear(const ClientTell&);
  void perform(JobEffects&);
  void wake();
  void place(master::Timestamp, master::Core&, master::Effects&);
  void set_alarm();
  void end_late_jobs();
  void keep_bookings();
  void collect_uploads();
  void store_job_history();
  void request_round();  // Asks the master for one if instances may find a place.

  runtime::Host& host_;
  const ClusterState& registry_;
  master::MasterDriver& master_;
  Logger logger_;
  std::size_t job_history_;  // 0 once it is proposed.
  JobCore core_;
  TimeLimits limits_;
  BookingKeeper bookings_;
  UploadCollector uploads_;
  std::unique_ptr<ClientDriver> client_;
  Time connect_at_ = time_never;  // When to connect again after the master has ended the client.
  bool is_round_requested_ = false;
  Position seen_;  // The last entry that the core knows.
  std::unique_ptr<runtime::Alarm> alarm_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::jobs
