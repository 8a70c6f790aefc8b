// The core of the job scheduler: keeps services running and completes batches by placing waiting
// instances on agents. It commits nothing itself: a launch counts once the registry shows it, so a
// new leader's core continues from the same state.
//
// Where too little is free for an important task, it ends less important ones (room_maker.hpp).
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "api/model/importance.hpp"
#include "api/scheduler/client_core.hpp"
#include "api/wire/task_messages.hpp"
#include "base/reasons/statement.hpp"
#include "base/task/task_needs.hpp"
#include "cluster/allocator.hpp"
#include "cluster/logger.hpp"
#include "cluster/metrics.hpp"
#include "master/effects.hpp"
#include "master/jobs/blocked_classes.hpp"
#include "master/jobs/class_waits.hpp"
#include "master/jobs/group_demand.hpp"
#include "master/jobs/holds.hpp"
#include "master/jobs/homes.hpp"
#include "master/jobs/instances.hpp"
#include "master/jobs/kept_rooms.hpp"
#include "master/jobs/room_maker.hpp"
#include "master/jobs/rooms.hpp"
#include "master/jobs/stage_agents.hpp"
#include "master/jobs/task_addresses.hpp"
#include "master/jobs/volume_reservations.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::jobs {

using namespace scheduler;  // The calls and notifications of the scheduler client.

struct JobTuning {
  // The interval between repeated kills.
  Duration kill_interval = std::chrono::seconds(2);
  // How long an instance of a service waits for an agent that runs fewer instances.
  Duration spread_wait = std::chrono::seconds(1);
  Duration trial_interval = std::chrono::milliseconds(200);
  // Room is held for a job that has got none for so long, however small the tasks of others are.
  Duration starving_after = std::chrono::minutes(5);
  // About so many launches may be in progress, which is less than the master accepts. Others follow
  // when half of them are committed.
  std::size_t launching_max = 8'000;
  // A task takes less time to launch than its reports take to handle. So no round begins while more
  // messages of agents wait: tasks that have long ended would pile up in the state. The wait is
  // limited, because one agent could otherwise keep all others without work.
  std::size_t backlog_max = 1'000;
  Duration backlog_wait_max = std::chrono::seconds(5);
  // A new core reads so many jobs at a time, and places nothing before it knows all.
  std::size_t loaded_at_once = SIZE_MAX;
  // Room is gathered for so many classes of services at a time, and for as many of batches.
  std::size_t gathering_max = 16;
};

// The instances that wait, and their total number.
struct PendingInstances {
  std::vector<wire::TaskRow> rows;
  std::size_t total = 0;
  static constexpr std::size_t counted_jobs_max =
      1'000;  // `total` omits further jobs without a row.
};

// Agents whose resources the master does not offer, and why. Empty: the agent is not connected.
using HeldBackAgents = std::map<AgentId, std::string>;

// A task whose resources are claimed. Whoever cannot launch it returns them.
struct JobLaunch {
  AgentId agent;
  TaskSpec task;
  Account account;
  std::vector<Reservation> reserved{};  // The part of the task's resources that is reserved.
};

// Launches that may begin only when it is stored where the volumes of their instances are.
struct FirstLaunches {
  SetDocument homes;
  std::vector<JobLaunch> launches;
};

struct JobEffects {
  std::vector<ClientCall> now;  // To be made immediately and in order.
  std::vector<JobLaunch> launches;
  std::vector<FirstLaunches> first_launches;
  std::vector<Eviction> evictions;
  std::vector<AgentId> withdrawn;  // Frameworks' offers of these agents have to be taken back.
};

struct PendingListing;
struct VolumeLocations;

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
    return backlog > tuning_.backlog_max && now < placed_at_ + tuning_.backlog_wait_max;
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
  // Does one short step of `pending`, and returns true after the last. Jobs may change in between.
  bool continue_listing(Time now, PendingListing&) const;

  Metrics metrics() const;
  std::uint64_t visited_jobs() const { return counts_.visited; }  // Measures the work of rounds.
  const JobInstances& instances() const { return instances_; }
  const GroupSizer& groups() const { return groups_; }
  std::string broken_invariant() const { return instances_.broken_invariant(); }

 private:
  struct Round;
  struct Place;

  void take_update(Time now, const TaskStatus&);
  void settle(Time now, JobEffects&);
  void on_holds_changed();
  void kill_stopping(Time now, JobEffects&);
  bool may_launch() const { return instances_.launching_count() <= tuning_.launching_max / 2; }

  // serving_order.cpp
  struct RoleQueue;
  class LaterQueues;
  void serve_all(Time now, Round&);
  void serve(Time now, std::vector<RoleQueue>&, Round&);
  void sweep(std::vector<RoleQueue>&, Round&);

  // blocking.cpp
  void unblock(const ClusterEvent&);
  void forget_starved();
  void update_classes(Time now);
  bool park(const JobTurns::Class&, const JobQueueKey&, bool was_tried, Round&);
  bool add_blockage(const StageKey&, const JobClass&, bool was_tried, Blockage&, Round&);
  bool lacks_quota(const StageKey&, Blockage&, const Round&) const;
  std::set<std::uint32_t> instances_to_try(const StageKey&) const;
  bool lacks_room_at_home(const StageKey&, Blockage&) const;
  bool lacks_places(const StageKey&, Blockage&);
  StageFailure failure_of(const StageKey&) const;  // As of the last attempt for it or its class.

  // placement.cpp
  bool place_next(Time now, const JobQueueKey&, Round&);
  bool place_gang(Time now, const StageKey&, Round&);
  std::optional<Place> find_next(Time now, const StageKey&, Round&);
  std::optional<Place> find_place(Time now, const StageKey&, std::uint32_t index, Round&);
  // `is_reserved`: the instance's resources were held for it, so nobody else comes first.
  std::optional<Place> claim_place(Time now, const StageKey&, std::uint32_t index, bool is_reserved,
                                   Round&);
  std::optional<std::vector<AgentRoom*>> rooms_beyond_quota(const StageKey&, const Account&,
                                                            Round&);
  std::optional<VolumeLocations> find_volumes(Time now, const StageKey&, std::uint32_t index,
                                              const std::optional<AgentId>& home, Round&);
  bool records_agent(Time now, const StageSpec&, const VolumeLocations&, const AgentId&, Round&);
  bool awaits_group_commit(const StageSpec&, const Round&) const;
  void update_reservations(Time now, const Market&);
  std::uint32_t count_waiting(const StageKey&) const;  // 0 if the job has ended.
  void launch(Time now, Place&&, Round&);
  void give_back(const Place&, Round&);

  // placement_network.cpp
  Resources resources_with_ports(const StageKey&, const AgentRecord&, bool has_address, Round&);
  master::PortQuota port_quota_of(const StageKey&, const Market&, const AgentId& = {}) const;
  // Adds the open rooms in which the stage's role may not have so many further ports.
  void exclude_for_ports(const StageKey&, std::uint64_t ports, const Market&,
                         std::vector<AgentRoom*>& excluded);
  // Says why the role may not have the ports that the stage's next launch needs on any agent.
  std::string refusal_of_ports(const StageKey&, const Market&) const;
  bool refuse_for_quota(const StageKey&, std::string why);  // Returns false if `why` is empty.
  // True if the task needs an address there; agents without the task network map ports instead.
  bool needs_address(const StageSpec&, const AgentRecord&) const;
  void give_address(TaskSpec&, const SubnetAddress&, const StageKey&, std::uint32_t index);

  // agent_choice.cpp
  void open_again(AgentRoom&, const StageKey&, Round&);
  const AgentRecord* choose(Time now, const StageKey&, Round&, bool may_wait = true);
  bool is_open_for(const StageKey&, const AgentRecord*) const;
  bool has_rules(const JobSpec&, const StageSpec&) const;
  const AgentRecord* choose_emptiest(const StageKey&, Round&);
  const AgentRecord* choose_apart_from(const AgentId& avoided, Time now, const StageKey&, Round&);
  const AgentRecord* choose_anywhere(Time now, const StageKey&, const JobRecord&,
                                     std::uint32_t index, const std::vector<AgentRoom*>& excluded,
                                     Round&);
  const AgentRecord* choose_only(const AgentId&, Time now, const StageKey&, Round&);
  const AgentRecord* choose_home(const StageKey&, const AgentId& home);

  // preemption.cpp
  static bool is_within_guarantee(const StageSpec&, const Allocator&);
  void make_room(Time now, Round&);
  bool make_room_for(Time now, const StageKey&, Round&);
  std::optional<Time> pause_of_class(Time now, const JobTurns::Class&, const JobQueueKey&) const;

  // backfill.cpp
  bool lacks_only_room(const StageKey&) const;
  void update_stalled(Time now, const JobQueueKey&);
  std::vector<StageKey> stages_to_hold_room_for() const;
  // Holds room for what waits first (holds.hpp). Returns when another round has to look again.
  Time hold_room(Time now, const Market&);

  // restarts.cpp
  void serve_restarts(Time now, Round&);
  void use_kept_rooms(Time now, const StageKey&, Round&);
  void take_kept_rooms(Time now, const StageKey&, StageAgents&, Round&);

  // gathering.cpp
  void note_end(const ClusterEvent&);
  void begin_gathering(Time now, const Market&,
                       const std::map<StageKey, reasons::Statement>& refusals);
  Time review_gathering(Time now, const Market&);
  StageKey next_stage_of(const JobClass&);
  std::vector<const AgentRecord*> agents_to_search(const JobClass&, const Resources& need,
                                                   const GatheredRoom* before, std::size_t count,
                                                   StageAgents&);
  std::uint32_t count_gathered(const JobClass&, const StageKey&) const;
  std::optional<GatheredRoom> search_room(Time now, const JobClass&, const StageKey&,
                                          const GatheredRoom* before, const Market&);
  bool is_gathered_against(const AgentId&, const StageKey&) const;
  std::string why_limit_is_kept(const StageKey&, const StageSpec&, const Allocator&) const;

  // suitable_agents.cpp
  // `with_all`: also agents where nothing is free, which only some stages need. `only`: no others
  // than these, if there are any.
  StageAgents agents_of(const StageKey&, bool with_all, const std::set<AgentId>& only = {});
  void add_rules(const JobSpec&, PlacementRules&) const;
  void count_tasks(const StageKey&, StageAgents&);
  void await_others(const JobSpec&, const PlacementRules&);
  bool is_awaited(const ClusterEvent&) const;
  // Returns the job's running executors that the stage names, one for each agent.
  Executors executors_of(const JobRecord&, const StageSpec&) const;
  // Returns why an agent cannot run tasks with these needs, as far as is known.
  std::string unmet_by(const AgentId&, const std::vector<std::string>& needs,
                       const FeaturesOfAgents& reported = {}) const;

  // pending.cpp
  using Listing = PendingListing;
  void list_pending(Time now, const StageKey&, Listing&) const;
  reasons::Statement why_blocked(const StageKey&) const;
  reasons::Statement why_no_agent(const StageKey&, const std::vector<std::string>& needs,
                                  const Listing&, std::string& away) const;
  WallTime waits_since(const Instance&, const JobTask&, const JobRecord&) const;
  reasons::Statement why(Time now, const StageKey&, std::uint32_t index,
                         reasons::Statement& ready_why, Listing&) const;
  reasons::Statement why_ready(const JobQueueKey&, std::size_t stage, Listing&) const;
  std::string why_unattachable(const JobSpec&, std::uint32_t index, const FeaturesOfAgents&) const;
  std::string why_awaited(const StageKey&) const;
  std::string why_held(const StageKey&) const;
  reasons::Statement why_not_home(const StageKey&, std::uint32_t index, const AgentId& home,
                                  const HeldBackAgents&, const FeaturesOfAgents&) const;

  const ClusterState& registry_;
  const Time begun_;
  const WallTime begun_wall_;
  Logger logger_;
  JobTuning tuning_;
  JobInstances instances_;
  bool connected_ = false;
  // Something has changed since the last round that may give a waiting instance a place.
  bool is_round_due_ = true;
  // Instances wait because too many launches are in progress, or the last round took too long.
  bool is_limited_ = false;
  Rooms rooms_;
  RoomMaker room_maker_;
  const Homes homes_;
  GroupSizer groups_{registry_, instances_, homes_};
  TaskAddresses addresses_;
  VolumeReservations reservations_{registry_, homes_};
  KeptRooms kept_{registry_, instances_, room_maker_};
  Holds holds_;
  ClassWaits waits_;
  Time gather_at_{};         // No search for another class begins earlier.
  master::Timestamp clock_;  // As of the last input that had both times.
  WallTime wall_;            // That of the last round.
  // Stages without placement rules for which no agent had room in the last round.
  std::set<StageKey> starved_;
  // The services and jobs whose tasks keep others from being placed, by placement rules.
  std::set<std::string> awaited_jobs_;
  // Why placement rules allowed no agent for a stage in the last round. Empty: they allow some.
  std::map<StageKey, std::string> forbidden_;
  // Why the role of a stage got no more in the last round.
  std::map<StageKey, reasons::Statement> refused_;
  BlockedClasses blocked_;
  std::set<JobClass> holding_classes_;    // These classes have `may_hold_room`.
  std::map<StageKey, Time> stalled_;      // Since when stages wait of which no task has started.
  std::optional<StageKey> searched_for_;  // The first stage for which `hold_room` looked for room.
  Time searched_at_{};
  Time look_at_{};
  JobQueueKey served_;            // The job that was served last; the next round starts after it.
  Time next_round_ = time_never;  // When waiting instances may find a place without any news.
  Time placed_at_ = Time::min();  // When the last round began.
  Time kill_at_ = time_never;
  std::vector<AgentId> claimed_offers_;  // The last result of `claim_overdue_offers`.
  Time offers_due_at_{};                 // Overdue offers are not examined earlier.

  struct Counts {
    std::uint64_t placed = 0;
    std::uint64_t refused = 0;
    std::uint64_t kills = 0;
    std::uint64_t visited = 0;
  } counts_;
};

}  // namespace cluster::jobs
