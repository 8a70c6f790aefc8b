#include "sim/combined/run.hpp"

#include <memory>
#include <utility>

#include "api/model/format.hpp"
#include "api/wire/spec_codec.hpp"
#include "base/task/task_needs.hpp"
#include "sim/combined/actors.hpp"
#include "sim/combined/disasters/disasters.hpp"
#include "sim/combined/volume_contents.hpp"
#include "sim/process_logs.hpp"
#include "sim/tasks/history.hpp"

namespace cluster::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

// Pools and schedules think in minutes, so masters and agents are slower than in other workloads.
constexpr std::int64_t combined_pace = 6;
constexpr Duration phase_max = minutes(30);
constexpr std::uint64_t disaster_entries_max = 50'000;

enum class Cast : std::uint8_t { features, disasters, day };

struct CombinedScript {
  Cast cast = Cast::features;
  std::int64_t pace = combined_pace;

  Duration paced(Duration time) const { return time * pace / combined_pace; }
};

DisasterPlan any_disasters(const CombinedScript& script, Random& random) {
  const bool is_day = script.cast == Cast::day;
  return {.length = is_day ? std::chrono::hours(24) : seconds(one_of(random, {120, 180, 240})),
          .mishaps = is_day ? 10 : one_of(random, {3, 6, 10}),
          .backup_interval = is_day ? minutes(60) : seconds(one_of(random, {15, 30})),
          .patience = script.paced(seconds(10)),
          .turns_per_change = is_day ? 200 : one_of(random, {15, 40, 200})};
}

TaskFaultPlan any_combined_faults(const CombinedScript& script, Random& random) {
  TaskFaultPlan plan{.pace = script.pace};
  if (script.cast == Cast::day || (script.cast == Cast::disasters && random.chance(1, 2)))
    return plan;
  for (Duration* interval : {&plan.master_crash, &plan.agent_crash, &plan.machine, &plan.cut,
                             &plan.pause, &plan.depose, &plan.agent_stop, &plan.disk_full,
                             &plan.disk_error, &plan.problem, &plan.drain, &plan.snapshot}) {
    *interval = seconds(one_of(random, {0, 0, 0, 25, 60}));
  }
  for (Duration* interval : {&plan.gone, &plan.strike, &plan.blackout})
    *interval = seconds(one_of(random, {0, 0, 0, 80}));
  plan.crash_steps = one_of(random, {0, 4000});
  plan.home = plan.pause;
  plan.disk_wear = plan.disk_error;
  if (script.cast == Cast::disasters) plan.gone = {};  // Only its operator gives data up.
  return plan;
}

class CombinedRun {
 public:
  CombinedRun(const LogRunOptions& options, const CombinedScript& script)
      : seed_(options.seed), script_(script), logs_(world_, options.log_sink, options.log_level) {
    script_.cast == Cast::features ? cast_features() : cast_disasters();
    for (SimMaster& master : cluster_.masters()) scene_.set_clock(master.process, {});
    for (SimAgent& agent : cluster_.agents()) scene_.set_clock(agent.process, {});
  }
  ~CombinedRun() {
    cluster_.crash_all();
    world_.end();
  }

  LogRunResult run() {
    cluster_.start_all();
    for (const auto& actor : actors_) keep_acting(*actor);
    run_faults();
    std::string problem;
    for (const RunPhase phase : {RunPhase::recovery, RunPhase::shrinking, RunPhase::removal}) {
      if (problem.empty()) problem = settle(phase);
    }
    return history_.result(seed_, problem, scene_.requests(), coverage_);
  }

 private:
  void cast_features() {
    contents_ = std::make_unique<VolumeContents>(scene_);
    for (const auto make :
         {make_project_actor, make_authority_actor, make_service_actor, make_schedule_actor,
          make_gang_actor, make_placement_actor, make_backup_actor, make_drain_actor,
          make_booking_actor, make_reservation_actor, make_upload_actor, make_limit_actor,
          make_clock_actor, make_volume_job_actor})
      actors_.push_back(make(scene_));
    for (const auto make : {make_evacuation_actor, make_pool_actor, make_migration_actor})
      actors_.push_back(make(scene_, *contents_));
  }

  void cast_disasters() {
    disasters_ = std::make_shared<Disasters>(scene_, any_disasters(script_, world_.random()));
    actors_.emplace_back(disasters_, &disasters_->writes);
    actors_.emplace_back(disasters_, &disasters_->losses);
    actors_.emplace_back(disasters_, &disasters_->places);
    for (const auto make : {make_database_actor, make_mishap_actor, make_operator_actor})
      actors_.push_back(make(*disasters_));
    if (script_.cast == Cast::day) return;
    for (const auto make : {make_backup_actor, make_clock_actor}) actors_.push_back(make(scene_));
  }

  VolumeDisks& disks() { return contents_ ? contents_->disks() : disasters_->writes.disks(); }

  TaskClusterOptions cluster_options() {
    TaskClusterOptions options;
    options.masters = one_of(world_.random(), {1, 3, 3});
    options.zones = 2;
    options.pace = script_.pace;
    if (script_.cast != Cast::features) {
      options.agents = one_of(world_.random(), {3, 4});
    }
    options.fence_after = seconds(one_of(world_.random(), {0, 0, 3}));
    options.resources = Resources::parse("cpus:4;mem:1000").value();
    if (script_.cast == Cast::features) options.resources.set("disk", Scalar::whole(100));
    for (const std::string& need : all_needs()) options.features.push_back({need});
    // All agents ask for 10.112.0.0/24.
    options.network = {
        .subnet = 0x0a700000, .subnet_bits = 24, .range_bits = 16, .vxlan_port = 4789};
    options.snapshots.after_entries = one_of(world_.random(), {100, 10'000});
    options.logger = logs_.loggers();
    options.services = {.drain_max = seconds(30),
                        .balance_after = seconds(10),
                        .move_max = seconds(30),
                        .copy_short = milliseconds(300),
                        .copy_trouble_max = seconds(10),
                        .move_pause = seconds(3)};
    options.plan = [this](const TaskKey& key, const Bytes& spec, std::uint32_t) {
      return plan_of(key, wire::decode_task_spec(spec.view()).value());
    };
    options.ask_agent = [this](const SimMaster& from, const auto& request, auto done) {
      disks().ask(from, request, std::move(done));
    };
    options.surround = std::bind_front(&CombinedRun::surround, this);
    options.on_restore = [this] { newest_ = cluster_.checker().newest(); };
    options.on_entry = [this](Position at, const auto& events, const ClusterState& state) {
      if (at <= newest_) return;
      newest_ = at;
      if (disasters_ && at.value() > disaster_entries_max)
        scene_.violated("the leader never rests");
      if (contents_) contents_->on_entry(events, state);
      for (const auto& actor : actors_) actor->on_entry(events, state);
    };
    return options;
  }

  void surround(SimMaster& master, master::Surroundings& outside) {
    outside.http = [this, &host = *master.host](const services::HttpRequest& request, auto done) {
      Result<services::HttpAnswer> answer = Error{Errc::unreachable, "connection refused"};
      for (const auto& [url, site] : scene_.sites) {
        if (request.url.starts_with(url) && !scene_.sometimes(4)) answer = site(request);
      }
      scene_.respond(host, [done = std::move(done), answer] { done(answer); });
    };
    for (const auto& actor : actors_) actor->surround(master, outside);
  }

  // The command says what a task does: "serve", "run" or "fail".
  TaskPlan plan_of(const TaskKey& key, const TaskSpec& spec) {
    contents_ ? contents_->on_spec(key, spec) : disasters_->writes.on_spec(key, spec);
    const auto up_to = [&](Duration most) { return between(world_.random(), Duration(1), most); };
    const std::string& command = spec.command.argv.front();
    TaskPlan plan{.prepares = up_to(seconds(1)), .stops_after = up_to(seconds(2))};
    if (command == "fail" || scene_.sometimes(8)) plan.exit.code = 1;
    if (command != "serve" || plan.exit.code != 0) plan.runs = up_to(seconds(15));
    return plan;
  }

  void keep_acting(Actor& actor) {
    const SimMaster* leader = cluster_.leader();
    if (leader != nullptr && !leader->host->is_paused() &&
        leader->registry->state().format() == registry::format_newest())
      actor.act(leader->registry->state());
    world_.after(script_.paced(between(world_.random(), milliseconds(100), seconds(4))),
                 [this, &actor] { keep_acting(actor); });
  }

  void run_faults() {
    Random& random = world_.random();
    network_.faults.delay_max = milliseconds(one_of(random, {1, 5, 50}));
    if (script_.cast != Cast::day) {
      network_.faults.loss_permille = one_of(random, {0, 0, 20});
      network_.faults.break_permille = one_of(random, {0, 0, 2});
    }
    faults_.begin();
    times_.begin();
    times_.repeat(script_.paced(seconds(40)), [this] { network_.heal(); });
    history_.run_for(disasters_ ? disasters_->plan.length
                                : seconds(one_of(random, {80, 120, 180})));
    times_.end();
    faults_.end();
    disks().end_faults();
  }

  // Returns what is still wrong after a long time in this phase.
  std::string settle(RunPhase phase) {
    scene_.phase = phase;
    cluster_.checker().logger().info("next phase", "number", static_cast<int>(phase));
    for (const Time limit = world_.now() + script_.paced(phase_max);;) {
      history_.run_for(script_.paced(seconds(2)));
      const std::string problem = cluster_.checker().violation() ? "" : unsettled();
      if (problem.empty()) return {};
      if (world_.now() >= limit) return problem + ", although the faults ended long ago";
    }
  }

  std::string unsettled() {
    const SimMaster* leader = cluster_.leader();
    if (leader == nullptr) return "nobody leads";
    std::string all;
    for (const auto& actor : actors_) {
      const std::string problem = actor->unsettled(leader->registry->state());
      if (!problem.empty()) all += (all.empty() ? "" : "; ") + problem;
    }
    return all.empty() && scene_.phase == RunPhase::removal ? cluster_.unsettled() : all;
  }

  const std::uint64_t seed_;
  const CombinedScript script_;
  World world_{seed_};
  Network network_{world_};
  ProcessLogs logs_;
  Coverage coverage_;
  TaskCluster cluster_{world_, network_, cluster_options()};
  Scene scene_{world_, cluster_, coverage_};
  std::unique_ptr<VolumeContents> contents_;  // The cast has one of these two.
  std::shared_ptr<Disasters> disasters_;
  std::vector<std::shared_ptr<Actor>> actors_;
  TaskFaults faults_{world_,
                     network_,
                     cluster_,
                     nullptr,
                     {},
                     coverage_,
                     any_combined_faults(script_, world_.random())};
  FaultTimes times_{world_};
  ClusterHistory history_{world_, network_, cluster_, faults_};
  Position newest_;
};

}  // namespace

LogRunResult run_combined(const LogRunOptions& options) {
  const bool has_disasters = options.seed >= harder_seeds && options.seed % 2 == 1;
  return CombinedRun(options, {has_disasters ? Cast::disasters : Cast::features}).run();
}

LogRunResult run_combined_day(const LogRunOptions& options, std::int64_t pace) {
  return CombinedRun(options, {Cast::day, pace}).run();
}

}  // namespace cluster::sim
