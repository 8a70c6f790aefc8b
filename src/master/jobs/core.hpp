// The core of the job scheduler: keeps services running and completes batches by placing waiting
// instances on agents. It commits nothing itself: a launch counts once the registry shows it, so a
// new leader's core continues from the same state.
//
// This class takes the inputs and runs the rounds (round/round.hpp). The data is in parts.hpp.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "api/scheduler/client_core.hpp"
#include "cluster/logger.hpp"
#include "cluster/metrics.hpp"
#include "master/effects.hpp"
#include "master/jobs/overdue_offers.hpp"
#include "master/jobs/pending.hpp"
#include "master/jobs/round/round.hpp"

namespace cluster::jobs {

using namespace scheduler;  // The calls and notifications of the scheduler client.

class JobCore {
 public:
  // `registry` must outlive this object. It is read at every input, and must already show the
  // effects of the events given to `on`.
  JobCore(const ClusterState& registry, Time now, WallTime wall, Logger logger,
          JobTuning tuning = {});

  // Takes notifications of the scheduler client; ignores `TellError` and `TellEnded`.
  void on(Time now, WallTime wall, const ClientTell&, JobEffects&);
  // Call it after each applied entry.
  void on(Time now, WallTime wall, const std::vector<ClusterEvent>&, JobEffects&);
  void on_time(Time now, JobEffects&);
  Time deadline() const;

  // True if waiting instances may find a place now. Call `place` then, and also whenever agents or
  // their free resources have changed.
  bool wants_places() const;
  // True if `place` should wait, because the master has so many messages of agents to handle.
  bool waits_for_master(Time now, std::size_t backlog) const {
    return backlog > parts_.tuning.backlog_max && now < placed_at_ + parts_.tuning.backlog_wait_max;
  }
  void place(Time now, const Market&, JobEffects&);
  // Call it after `place`. Returns the agents whose overdue offers hold back waiting instances, and
  // have to be rescinded. No framework gets these agents until the next round is over.
  std::vector<AgentId> claim_overdue_offers(Time now, const Market&);

  // Returns the first `limit` instances that are to be launched but are not yet, for one job or for
  // all, with the reason in `why`. The jobs, services and tasks in `named` come first, so that no
  // other job can hide them.
  PendingInstances pending(Time now, const JobId& only = {}, std::size_t limit = 1000,
                           const HeldBackAgents& held_back = {},
                           const FeaturesOfAgents& features = {},
                           const std::set<std::string>& named = {}, bool with_others = true) const;
  // Does one short step of `pending`.
  bool continue_listing(Time now, PendingListing& listing) const {
    return jobs::continue_listing(parts_, now, listing);
  }

  const Ledger& ledger() const { return parts_.ledger; }
  // For a plan: holds the agents that the real scheduler holds, while their tasks wait.
  void inherit(const HeldRooms&);

  Metrics metrics() const;
  std::uint64_t visited_jobs() const {
    return parts_.counts.visited;
  }  // Measures the work of rounds.
  const JobInstances& instances() const { return parts_.instances; }
  const GroupSizer& groups() const { return parts_.groups; }
  std::string broken_invariant() const { return parts_.instances.broken_invariant(); }

 private:
  void take_update(Time now, const TaskStatus&);
  void on_document(const std::string& name);
  void settle(Time now, JobEffects&);
  void kill_stopping(Time now, JobEffects&);
  void update_classes(Time now);
  void update_charges(Time now, Allocator&);
  bool end_inherited();
  Time run_round(Round&, const Failures::Refusals&);

  Logger logger_;
  Parts parts_;
  OverdueOffers overdue_offers_{parts_};
  std::map<Holder, StageKey> inherited_;
  bool has_inherited_search_ = false;  // No search for backfill is needed until the state changes.
  master::Timestamp clock_;            // As of the last input that had both times.
  // Something has changed since the last round that may give a waiting instance a place.
  bool is_round_due_ = true;
  bool is_limited_ = false;       // See `Dispatcher::is_limited`.
  Time next_round_ = time_never;  // When waiting instances may find a place without any news.
  Time placed_at_ = Time::min();  // When the last round began.
  Time kill_at_ = time_never;
};

}  // namespace cluster::jobs
