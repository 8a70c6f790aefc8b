// Stores the phases of an ordered instance's `admin::MoveMachine` as `MoveStep`.
//
// The job scheduler proposes no launch after `stopping` is applied. `finishing` is proposed later,
// so each earlier launch is applied before it, and its task is ended first.
//
// The old volumes stay the instance's home until the switch, which also removes the move. So it can
// fail or be cancelled in every step. volumes.cpp then marks the source like any stale copy.
#include <algorithm>
#include <array>
#include <ranges>
#include <utility>

#include "api/model/evacuation.hpp"
#include "master/controllers/services/move_requests.hpp"
#include "master/controllers/services/round.hpp"

namespace cluster::services {
namespace {

// The meaning of each `MoveStep`.
constexpr std::array instance_phases{admin::MovePhase::copying, admin::MovePhase::stopping,
                                     admin::MovePhase::finishing, admin::MovePhase::adopting,
                                     admin::MovePhase::discarding};
static_assert(instance_phases.size() == Words<MoveStep>::all.size());

// Returns the instance's volumes whose files have to be copied: all but the external ones.
std::vector<std::string> volumes_to_copy(const ServiceVolumes& volumes, const VolumeMove& move,
                                         const std::map<std::uint32_t, Instances>& versions) {
  std::vector<std::string> names;
  for (const VolumeHome& home : volumes.homes) {
    const auto is_external = [&](const Instances& version) {
      const JobSpec& job = version.job->spec;
      return std::ranges::count(volumes_of(job, move.instance), home.volume) >
             std::ranges::count(local_volumes_of(job, move.instance), home.volume);
    };
    const bool is_its = home.instance == move.instance && home.agent == move.from;
    if (is_its && std::ranges::none_of(versions | std::views::values, is_external)) {
      names.push_back(home.volume);
    }
  }
  return names;
}

// Says why the instance's volumes must not be copied; empty if they may.
std::string problem_of_source(const ServiceVolumes& volumes, const VolumeMove& move) {
  if (home_agent(volumes, move.instance).value() != move.from) return "the instance began anew";
  for (const VolumeHome& home : volumes.homes) {
    const std::string obstacle = home.instance == move.instance ? obstacle_to_move(home) : "";
    if (!obstacle.empty()) return "volume " + home.volume + ": " + obstacle;
  }
  return {};
}

bool has_unplaced(const ServiceVolumes& volumes, std::uint32_t instances) {
  for (std::uint32_t instance = 0; instance < instances; ++instance) {
    if (home_agent(volumes, instance).empty()) return true;
  }
  return false;
}

// The copy that has arrived becomes the next generation, which makes the source stale.
void record_arrival(VolumeHome& home, const VolumeCopy* source) {
  home.csi.node.clear();  // The task has ended, so its agent has detached the volume.
  home.note.clear();
  const bool has_files = !home.id.empty() || home.origin == VolumeOrigin::chosen ||
                         (source != nullptr && source->csi.driver.empty());
  if (home.origin == VolumeOrigin::empty) {
    begin_generation(home, VolumeOrigin::empty);
  } else if (has_files) {
    begin_generation(home, VolumeOrigin::chosen);
  }
}

}  // namespace

class ServiceCore::InstanceMove final : public admin::MoveOwner {
 public:
  InstanceMove(ServiceCore& core, Round& round, const VolumeMove& move, LiveMove& live)
      : core_(core), round_(round), move_(move), live_(live) {}

  bool has_proposed() const { return has_proposed_; }

 private:
  using Phase = admin::MovePhase;

  const ServiceVolumes& volumes() const { return core_.homes_.of(round_.name).volumes; }

  admin::Move describe() const override {
    std::string absence = absence_of(core_.state_, move_.from);
    if (absence.empty() && !move_.to.empty()) absence = absence_of(core_.state_, move_.to);
    admin::Move move{.number = move_.number,
                     .phase = instance_phases.at(static_cast<std::size_t>(move_.step)),
                     .has_both_agents = absence.empty() && !move_.to.empty(),
                     .obstacle = problem_of_source(volumes(), move_)};
    if (move.obstacle.empty()) move.obstacle = std::move(absence);
    if (round_.service.is_stopping) move.obstacle = "the service was removed";
    const AgentRecord* from = core_.state_.find(AgentId(move_.from));
    for (std::string& name : volumes_to_copy(volumes(), move_, round_.versions)) {
      move.volumes.push_back({.name = std::move(name),
                              .from = AgentId(move_.from),
                              .to = AgentId(move_.to),
                              .from_address = from == nullptr ? "" : to_string(from->endpoint)});
    }
    return move;
  }

  bool prepare(Phase phase) override {
    if (phase != Phase::copying || live_.has_target) return true;
    const AgentId target = target_or_give_up();
    if (target.empty()) return false;
    VolumeMove chosen = move_;
    chosen.to = target.value();
    // Masters that were restored from a backup would use the numbers of earlier moves again.
    if (round_.news.volumes != nullptr && chosen == move_) {
      if (!round_.is_connected(target)) return await_agent();
      const VolumeReport* report = round_.news.volumes->of(target);
      if (report != nullptr) chosen.number = std::max(move_.number, report->last_move + 1);
    }
    live_.has_target = chosen == move_;
    if (!live_.has_target)
      has_proposed_ = core_.set_step(round_, std::move(chosen), MoveStep::copying);
    return live_.has_target;
  }

  admin::StopPermission may_stop() override {
    using enum admin::StopPermission;
    if (std::ranges::any_of(volumes().moves, holds_back)) return not_yet;
    if (core_.can_spare(round_, move_.instance))
      return round_.version_with_task(move_.instance) == nullptr ? at_once : after_small_pass;
    // A drain waits for this instance no longer than for others.
    const AgentRecord& source = *core_.state_.find(AgentId(move_.from));
    if (is_leaving(source) && !is_evacuated(source))
      return has_waited(core_.tuning_.drain_max) ? at_once : not_yet;
    // The room that this move reserves may be the only room for an instance that it waits for.
    if (has_unplaced(volumes(), round_.service.instances) &&
        has_waited(round_.settings().deployment.deadline))
      give_up("another instance still needs an agent");
    return not_yet;
  }

  bool stop_tasks() override {
    if (const Instances* version = round_.version_with_task(move_.instance)) {
      has_proposed_ = core_.kill(round_, *version, move_.instance);
      return false;
    }
    // Nothing else keeps a task that was given up away from an external volume.
    if (round_.news.may_have_strays && round_.news.may_have_strays(AgentId(move_.from))) {
      return await_agent();
    }
    return true;
  }

  bool switch_homes() override {
    ServiceVolumes moved = volumes();
    std::erase(moved.moves, move_);
    for (VolumeHome& home : moved.homes) {
      if (home.instance != move_.instance || home.agent != move_.from) continue;
      home.agent = move_.to;
      const master::VolumeReports* reports = round_.news.volumes;
      record_arrival(
          home, reports == nullptr ? nullptr : reports->find(AgentId(move_.from), home.volume));
    }
    core_.logger_.info("volumes moved", "service", round_.name, "instance", move_.instance, "from",
                       move_.from, "to", move_.to);
    round_.live.supersede_at = {};  // The source is marked as stale at once.
    has_proposed_ = core_.save(round_, moved);
    return false;
  }

  // `arriving` includes the switch, and `failed` stays for `cluster why`.
  bool enter(Phase phase) override {
    const auto* const found = std::ranges::find(instance_phases, phase);
    if (found == instance_phases.end()) return true;
    // Other tasks may have taken the room meanwhile.
    if (phase == Phase::stopping && target_or_give_up().empty()) return false;
    has_proposed_ =
        core_.set_step(round_, move_, static_cast<MoveStep>(found - instance_phases.begin()));
    return false;
  }

  void give_up(std::string why) override {
    has_proposed_ = core_.set_step(round_, move_, MoveStep::failed, std::move(why));
  }

  void send(const std::vector<admin::MoveRequest>& requests) override {
    for (const auto& [agent, change] : requests) {
      round_.effects.volume_requests.push_back({.service = round_.name,
                                                .instance = move_.instance,
                                                .agent = agent,
                                                .endpoint = core_.state_.find(agent)->endpoint,
                                                .change = change});
    }
  }

  AgentId target_or_give_up() {
    const Result<AgentId> target = core_.find_target(round_, move_);
    if (!target) give_up(target.error().context);
    return target ? *target : AgentId();
  }

  bool await_agent() {
    round_.wake(round_.at.now + core_.tuning_.silence_interval);
    return false;
  }

  bool has_waited(Duration time) {
    const Time end = live_.machine.pass_began() + time;
    if (round_.at.now < end) round_.wake(end);
    return round_.at.now >= end;
  }

  ServiceCore& core_;
  Round& round_;
  const VolumeMove& move_;
  LiveMove& live_;
  bool has_proposed_ = false;
};

bool ServiceCore::continue_move(Round& round, const VolumeMove& move) {
  LiveMove& live = round.live.volume_moves[move.instance];
  if (live.number != move.number || live.step != move.step) {
    if (move.step == MoveStep::failed && !move.to.empty()) {
      Duration& pause = round.live.drain_pause;
      pause = std::clamp(2 * pause, tuning_.move_pause, 32 * tuning_.move_pause);
      round.live.drain_move_at = round.at.now + pause;
      // An agent fails for the second time only if all were tried; then the turn begins anew.
      std::set<AgentId>& failed = round.live.failed_targets;
      if (!failed.emplace(move.to).second) failed = {AgentId(move.to)};
    }
    live = {.number = move.number, .step = move.step};
  }
  InstanceMove owner(*this, round, move, live);
  round.wake(live.machine.advance(owner, tuning_.move_limits(), round.at.now));
  return owner.has_proposed();
}

}  // namespace cluster::services
