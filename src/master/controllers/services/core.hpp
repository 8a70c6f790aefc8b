// The engine of services: it makes the instances follow the services' records. Pure.
//
// A service's record (api/model/service.hpp) says what operators and rules want, and how far a
// deployment is. The engine compares it with the jobs of the service's versions and proposes the
// next command: other wanted instances, or a new record. It keeps nothing else that matters, so the
// next leader's engine continues from the state. Each command is proposed alone, and the service is
// examined again when it has been applied.
//
// core.cpp decides when to examine a service and keeps the right number of instances of each
// version, and ordered.cpp does that for ordered services; deployment.cpp moves deployments on;
// upkeep.cpp drains agents, moves instances to new machines, and removes versions and services;
// volumes.cpp keeps track of volumes, and volume_moves.cpp takes them to other agents.
// The folder evacuation moves all other volumes off agents that will not return.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/wire/monitor_messages.hpp"
#include "cluster/logger.hpp"
#include "cluster/metrics.hpp"
#include "master/control/http.hpp"
#include "master/control/key_queue.hpp"
#include "master/controllers/services/balance.hpp"
#include "master/controllers/services/evacuation/evacuator.hpp"
#include "master/controllers/services/live.hpp"
#include "master/effects.hpp"
#include "master/jobs/bookings/bookings.hpp"
#include "master/jobs/homes.hpp"
#include "master/service_rules/changes.hpp"
#include "master/service_rules/instances.hpp"
#include "master/state/cluster_state.hpp"
#include "master/volume_reports.hpp"

namespace cluster::services {

struct ServiceTuning {
  // The minimum time between two examinations of a service, whatever its tasks report, and more for
  // each of its instances, so that large services leave the leader time for others.
  Duration settle_interval = std::chrono::milliseconds(20);
  Duration settle_interval_each = std::chrono::microseconds(20);
  Duration silence_interval = std::chrono::seconds(1);    // While an agent is silent.
  Duration approval_interval = std::chrono::seconds(10);  // Between two requests to one URL.
  Duration refusal_interval = std::chrono::seconds(1);    // After a refused proposal.
  // An instance without health checks counts as ready after this time.
  Duration healthy_for = std::chrono::seconds(5);
  // Tasks that still run on a draining agent are killed after this time, replaced or not.
  Duration drain_max = std::chrono::minutes(10);
  // Instances move to better places when no machine has joined, and the service has stopped none,
  // for this long. The services are compared with an interval, because there may be many.
  Duration balance_after = std::chrono::seconds(30);
  Duration balance_interval = std::chrono::milliseconds(50);
  Duration move_max = std::chrono::minutes(5);  // A move that takes longer is given up.
  std::size_t versions_kept = 10;
  std::size_t record_size_max = 256u << 10;  // Fewer versions are kept if they take more.
  // An instance stops for the last difference of its volumes after a copy that was this short, or
  // after this many copies.
  Duration copy_short = std::chrono::seconds(5);
  std::uint32_t copies_max = 4;
  Duration copy_trouble_max = std::chrono::seconds(30);  // A move fails after errors for so long.
  // The first pause before a drain tries a failed move again. It doubles up to 32 times as much.
  Duration move_pause = std::chrono::seconds(30);

  admin::MoveLimits move_limits() const {
    return {.short_pass = copy_short,
            .passes_max = copies_max,
            .retry_interval = refusal_interval,
            .trouble_max = copy_trouble_max};
  }
};

// Asks whether a deployment may go on.
struct ApprovalRequest {
  std::string service;
  std::uint32_t version = 0;
  std::uint32_t batch = 0;
  std::string url;
  std::string body;  // JSON.
  friend bool operator==(const ApprovalRequest&, const ApprovalRequest&) = default;
};

// A step of a move, for the agent that gets the volume, or the news that a copy is stale.
struct VolumeRequest {
  std::string service;
  std::uint32_t instance = 0;
  AgentId agent;
  Endpoint endpoint;
  wire::ChangeVolume change;
};

// The leader knows these facts about agents, but the state does not hold them.
struct AgentNews {
  std::function<FeaturesByAgent()> features{};  // Empty: all agents support everything.
  // True unless the agent has said that it runs no task which has ended for the masters.
  std::function<bool(const AgentId&)> may_have_strays{};
  const master::VolumeReports* volumes = nullptr;  // Null: no agent reports its volumes.
};

struct ServiceEffects {
  struct Proposal {
    std::string service;  // For `on_result`.
    ClusterCommand command;
  };
  std::vector<Proposal> proposals;
  std::vector<ApprovalRequest> approvals;
  std::vector<VolumeRequest> volume_requests;
  std::vector<std::string> changed_counts;  // Services for which `counts` returns something new.
};

class ServiceCore {
 public:
  // The first two must outlive this object.
  ServiceCore(const ClusterState& state, master::KeyQueue& keys, Time now, Logger logger,
              ServiceTuning tuning = {});

  // These only wake keys.
  void on(Time now, const std::vector<ClusterEvent>&);          // After each applied entry.
  void on_report(Time now, const TaskKey&, const TaskStatus&);  // By the task's agent.
  void on_result(Time now, const std::string& service, const Result<void>&);  // A proposal ended.
  void on_approval(Time now, const ApprovalRequest&, const Result<HttpAnswer>&);
  void on_volumes(Time now, const AgentId&, const std::set<std::string>& volumes);  // A new report.
  // Call it once for each request.
  void on_volume_answer(Time now, const VolumeRequest&, const Result<wire::VolumeProgress>&);

  // Call it whenever `IsConnected` has another result for the agent.
  void on_connection(const AgentId&);

  // A key is the document of a service or an evacuation, a draining agent, or `own_key` to look for
  // better places for all services.
  void reconcile(const std::string& key, master::Timestamp, const StatusOf&, const IsConnected&,
                 ServiceEffects&, const AgentNews& = {});

  // Returns the number of instances of each version that has some, as of the last examination.
  std::vector<wire::VersionCount> counts(const std::string& service) const;
  Metrics metrics() const;
  std::string broken_invariant() const;  // See `master::Controller`.

 private:
  using Live = LiveService;
  struct Round;  // One examination of one service.
  struct Part;   // The instances of one version: which of them stay, and which leave.
  struct Number;

  static constexpr std::string_view drain_keys = "drain/";

  // core.cpp
  void add(const std::string& document, Time now);
  void wake(const Live& live, Time due) { keys_.wake(live.key, due); }
  void wake(const std::string& service, Time due);
  void on_document(Time now, const std::string& document);
  void on_agent(Time now, const ClusterEvent&);
  // `index`: this instance has changed. `is_awaited`: it has become ready or has ended.
  void mark(const JobId&, Time now, std::optional<std::uint32_t> index, bool is_awaited = false);
  void mark_all_on(const AgentId&, Time now);
  void on_bookings(Time now);
  bool read_record(const std::string& name, Live&);
  void examine(Round&);
  void keep_versions_apart(Round&);
  // The following functions return true if they have proposed something.
  bool adjust(Round&);
  bool start_missing(Round&, const std::vector<Part>&, std::uint32_t count);
  bool stop_leaving(Round&, const std::vector<Part>&, std::uint32_t count, std::uint32_t ready_max,
                    bool keeps_doubtful = true);
  void save(Round&, const ServiceRecord&);
  void propose(Round&, ClusterCommand);

  // counting.cpp
  Live* forget_instance(const JobId&, std::optional<std::uint32_t> index);
  void count_instances(Round&);
  Instances count_version(Round&, const ServiceVersion&, const JobRecord&);

  // image_mounts.cpp
  bool add_image_mounts(Round&);

  // every_agent.cpp
  bool follow_agents(Round&);

  // evacuation/set_members.cpp
  void on_evacuation(Time now, const AgentId&);
  void keep_set_members(Round&);
  bool postpone_deployment(Round&);  // Returns true if the examination ends here.

  // fence.cpp
  void on_migration(Time now, const std::string& document);
  void stop_fenced(Round&);

  // ordered.cpp
  std::vector<Number> numbers_of(const Round&) const;
  bool adjust_in_order(Round&);
  bool waits_for_agent(const Instances&, const Instance&) const;
  bool kill(Round&, const Instances&, std::uint32_t index);
  bool can_spare(const Round&, std::uint32_t index) const;

  // volumes.cpp
  bool check_volumes(Round&);
  bool stop_on_other_copies(Round&);
  bool record_homes(Round&);
  bool give_up_homes(Round&);
  bool save(Round&, const ServiceVolumes&);

  // volume_moves.cpp
  class InstanceMove;
  bool move_volumes(Round&);
  bool leaves_with_volumes(const Round&, const AgentId& home) const;
  bool is_moving(const TaskRecord&) const;
  bool begin_move_of_drain(Round&);
  bool continue_move(Round&, const VolumeMove&);
  Result<AgentId> find_target(const Round&, const VolumeMove&) const;
  bool set_step(Round&, VolumeMove, MoveStep, std::string problem = {});

  // deployment.cpp
  bool check_deployment(Round&);
  bool check_dependencies(Round&);
  bool check_progress(Round&, const Instances& fresh);
  bool advance(Round&);
  void finish_batch(Round&);
  void ask_for_approval(Round&);
  void fail(Round&, const std::string& why);
  void end(Round&, DeploymentState, const std::string& message);

  // upkeep.cpp
  bool follow_drain(const AgentId&, Time now);
  void end_drain(const std::string& key, Time now, ServiceEffects&);
  void begin_balancing(Time now);
  void mark_moves(Round&, Instances&);
  bool plan_moves(Round&);
  bool adopt(Round&);
  bool remove(Round&);
  bool prune(Round&);

  const ClusterState& state_;
  master::KeyQueue& keys_;
  const Logger logger_;
  const ServiceTuning tuning_;
  const jobs::Homes homes_;
  jobs::Ledger bookings_;
  Evacuator evacuator_;
  std::map<std::string, Live> services_;
  // Any change of an agent, or of an evacuation, concerns these services.
  std::set<std::string> agent_watchers_;
  std::set<std::string> evacuation_watchers_;
  std::map<DeploymentState, std::uint64_t> ended_;  // Deployments of this term.
};

}  // namespace cluster::services
