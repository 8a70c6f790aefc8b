// The controller of jobs: the core, which claims resources in each round of its own
// master, and the scheduler client that registers it as a framework and kills tasks.
//
// Jobs compete for resources and are placed together, so they share `own_key`.
#pragma once

#include <memory>
#include <set>
#include <string>
#include <vector>

#include "api/scheduler/client_driver.hpp"
#include "master/control/controller.hpp"
#include "master/jobs/core.hpp"
#include "master/jobs/long_waits.hpp"

namespace cluster::jobs {

class JobScheduler final : public master::Controller {
 public:
  explicit JobScheduler(master::ControllerContext&);

  void on_applied(const std::vector<ClusterEvent>&) override;
  void reconcile(const std::string& key, const master::ControllerTurn&) override;

  // Returns the instances that are to be launched but are not yet, with the reason, for one job or
  // for all. `held_back` names the agents whose resources the master does not offer, and why.
  PendingInstances pending(const JobId& only = {}, std::size_t limit = 1000,
                           const HeldBackAgents& held_back = {},
                           const FeaturesOfAgents& features = {},
                           const std::set<std::string>& named = {}) const;
  bool continue_listing(PendingListing&) const;  // See `JobCore`.

  Metrics metrics() const override;
  std::string broken_invariant() const override { return core_.broken_invariant(); }

 private:
  void connect();
  void hear(const ClientTell&);
  void perform(JobEffects&);
  void place(master::Timestamp, master::Core&, master::Effects&);
  void set_timer();
  void store_job_history();
  void record_long_waits(const master::ControllerTurn&);
  void request_round();  // Asks the master for one if instances may find a place.

  master::ControllerContext& context_;
  runtime::Host& host_;
  const ClusterState& registry_;
  master::MasterDriver& master_;
  std::size_t job_history_;  // 0 once it is proposed.
  JobCore core_;
  LongWaits long_waits_;
  std::unique_ptr<ClientDriver> client_;
  Time connect_at_ = time_never;  // When to connect again after the master has ended the client.
  bool is_round_requested_ = false;
  std::size_t last_launches_ = 0;  // The last round has placed so many tasks.
  Position seen_;                  // The last entry that the core knows.
};

}  // namespace cluster::jobs
