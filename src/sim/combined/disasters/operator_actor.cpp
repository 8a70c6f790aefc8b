// Runs the rules of `doctor` on the leader's answers, and carries out the first possible remedy of
// a finding, with the losses that it states. During the faults the operator also interrupts
// commands, and sometimes takes a later remedy.
//
// After the faults, `doctor` ends up with nothing but advice, and then nothing is wrong.
#include <algorithm>
#include <functional>
#include <optional>
#include <set>
#include <utility>

#include "api/rules/recovery_requests.hpp"
#include "api/wire/backup_messages.hpp"
#include "client/advice/diagnosis.hpp"
#include "client/advice/replacement_rules.hpp"
#include "sim/combined/disasters/disasters.hpp"
#include "sim/combined/disasters/true_state.hpp"

namespace cluster::sim {
namespace {

class OperatorActor final : public Actor {
 public:
  explicit OperatorActor(Disasters& all) : all_(all), scene_(all.scene) {}

  void act(const ClusterState&) override {
    if (scene_.phase != RunPhase::faults && scene_.phase != RunPhase::recovery) return;
    const bool is_busy = scene_.world.now() < busy_until_;
    if (is_busy && !scene_.sometimes(8)) return;
    if (is_busy && rules_) scene_.note("a replacement was interrupted", remedy_.agent);
    end_command();
    if (scene_.phase == RunPhase::faults && !scene_.sometimes(3)) return;
    seen_ = {};
    collect(0);
  }

  std::string unsettled(const ClusterState&) override {
    return scene_.phase == RunPhase::recovery && !verdict_.empty()
               ? verdict_ + scene_.why_waiting("")
               : "";
  }

 private:
  static constexpr std::size_t machines_max = 16;

  void end_command() {
    ++command_;
    busy_until_ = {};
    rules_.reset();
  }

  // Returns a continuation that does nothing once the present command has ended.
  Scene::OnResponse then(Scene::OnResponse next) {
    busy_until_ = scene_.world.now() + all_.plan.patience;
    return [this, command = command_, next = std::move(next)](const wire::AdminBody& response) {
      if (command == command_) next(response);
    };
  }

  void collect(std::size_t answers) {
    const wire::AdminBody queries[] = {wire::GetAgents(), wire::GetServices{.volumes = true},
                                       wire::GetBackupSchedule(), wire::GetVolumeProtection(),
                                       wire::GetVolumeRestores()};
    if (answers == std::size(queries)) return diagnose();
    scene_.ask(queries[answers], then([this, answers](const wire::AdminBody& answer) {
                 if (const auto* one = answer.get_if<wire::AgentRows>()) add_answer(seen_, *one);
                 if (const auto* one = answer.get_if<wire::ServiceRows>()) add_answer(seen_, *one);
                 if (const auto* one = answer.get_if<BackupSchedule>()) seen_.master_backups = *one;
                 if (const auto* one = answer.get_if<VolumeProtectionList>()) listed_ = *one;
                 if (const auto* one = answer.get_if<VolumeRestoreList>()) seen_.restores = *one;
                 collect(answers + 1);
               }));
  }

  void diagnose() {
    end_command();
    seen_.protection = listed_;
    seen_.now = listed_.at;
    seen_.leader = NodeId(1);
    const std::vector<Finding> findings = calls::diagnose(seen_);
    if (scene_.phase == RunPhase::recovery) judge(findings);
    if (verdict_.empty()) return;
    for (const Finding& finding : findings) {
      scene_.cluster.checker().logger().info("doctor finds", "what", finding.what);
      for (const Remedy& remedy : finding.remedies) {
        const bool is_skipped = scene_.sometimes(remedy.kind == RemedyKind::wait ? 30 : 6);
        if (is_skipped || refused_.contains(remedy.command) || !carry_out(remedy)) continue;
        scene_.note("doctor's remedy " + std::string(word_of(remedy.kind)) + " was followed",
                    remedy.agent + " " + remedy.command);
        break;
      }
      if (busy_until_ != Time()) return;
    }
    refused_.clear();
  }

  void judge(const std::vector<Finding>& findings) {
    const Time now = scene_.world.now();
    verdict_ = true_problem_of_services(all_);
    if (verdict_.empty() || !findings.empty() || last_right_at_ == Time()) last_right_at_ = now;
    if (now > last_right_at_ + 6 * all_.plan.patience)
      scene_.violated("doctor finds nothing, but " + verdict_);
    if (verdict_.empty()) verdict_ = true_problem_of_backups(all_, listed_);
    if (findings.empty() || findings.front().severity == FindingSeverity::advice) {
      if (!verdict_.empty()) verdict_ = "doctor is content, but " + verdict_;
      return;
    }
    verdict_ += (verdict_.empty() ? "" : ", and ") + ("doctor says: " + findings.front().what);
  }

  // Returns false if the remedy is not possible.
  bool carry_out(const Remedy& remedy) {
    using enum RemedyKind;
    remedy_ = remedy;
    const AgentId agent(remedy.agent);
    SimAgent* machine = scene_.machine_of(agent);
    switch (remedy.kind) {
      case wait:
      case set_clocks: return true;  // The clocks and the network are right after the faults.
      case start_machine:
        if (machine != nullptr) scene_.cluster.start(*machine);
        return machine != nullptr;
      case free_space:
        if (machine != nullptr) all_.places.set_room(*machine, 20);
        return machine != nullptr;
      case add_agent: return add_machine();
      case reactivate_agent:
        return send(wire::ChangeAgentRequest{agent, AgentRecord::Service::active});
      case remove_agent:
        return send(wire::ChangeAgentRequest{agent, wire::ChangeAgentRequest::GoneWithVolumes()});
      case replace_machine: return replace();
      case recover_volume: return recover();
      case cancel_restore: return cancel();
      case use_volume:
      case empty_volume: return choose_copy();
      case remove_volume: return machine != nullptr && remove_copy(*machine);
      case remove_backups:
        all_.places.allow_removal(remedy.id);
        return send(wire::RemoveRecoveryPointsRequest{remedy.name, remedy.id});
      default: return false;
    }
  }

  bool send(wire::AdminBody request) {
    all_.losses.send(std::move(request), remedy_.losses,
                     then([this](const wire::AdminBody& response) {
                       const auto* failure = response.get_if<wire::Failure>();
                       failure == nullptr ? end_command() : on_refused(failure->error);
                     }));
    return true;
  }

  void on_refused(const Error& error) {
    end_command();
    if (error.reason == reasons::source_not_fenced) return;  // The real command tries again.
    // This error has advice of its own: add a machine, or make room.
    if (error.reason == reasons::no_restore_target) {
      if (add_machine()) return;
      if (SimAgent* full = scene_.machine_of(AgentId(error.reason.value("agent"))))
        all_.places.set_room(*full, 20);
    }
    refused_.insert(remedy_.command);
  }

  bool add_machine() {
    const std::size_t limit = scene_.phase == RunPhase::faults ? machines_max / 2 : machines_max;
    if (scene_.cluster.agents().size() >= limit) return false;
    SimAgent& agent = scene_.cluster.add_agent();
    scene_.set_clock(agent.process, {});
    all_.writes.add_machine(agent);
    scene_.cluster.start(agent);
    busy_until_ = scene_.world.now() + all_.plan.patience;
    return true;
  }

  bool replace() {
    ReplaceMachineOptions options = remedy_.replacement.value_or(ReplaceMachineOptions());
    // Both give up the same data.
    if (options.replicas == ReplicaRestore::rebuild && scene_.sometimes(3))
      options.replicas = ReplicaRestore::copy;
    take_step(rules_.emplace(remedy_.agent, options).first_step());
    return true;
  }

  void take_step(const calls::ReplacementStep& step) {
    using Kind = calls::ReplacementStep::Kind;
    if (step.kind == Kind::done) {
      scene_.note("a machine was replaced", remedy_.agent);
      return end_command();
    }
    const Scene::OnResponse ask = then([this, kind = step.kind](const wire::AdminBody& request) {
      const Scene::OnResponse next = then(std::bind_front(&OperatorActor::on_step_answered, this));
      if (kind == Kind::ask) return scene_.ask(request, next);
      all_.losses.send(request, remedy_.losses, next);
    });
    scene_.world.after(step.waits_for.empty() ? Duration() : all_.plan.patience / 10,
                       [ask, request = step.request] { ask(request); });
  }

  void on_step_answered(const wire::AdminBody& response) {
    if (!rules_) return;
    const auto step = rules_->next_step(response);
    if (step) return take_step(*step);
    scene_.note("a replacement failed", step.error().context);
    on_refused(step.error());
  }

  bool recover() {
    const RecoverVolumeOptions options = remedy_.recovery.value_or(RecoverVolumeOptions());
    for (const VolumeProtection& volume : listed_.volumes) {
      if (volume.name != remedy_.name || (!options.id.empty() && volume.id != options.id) ||
          (!options.agent.empty() && volume.agent != options.agent))
        continue;
      const bool is_there = calls::is_agent_connected(seen_, volume.agent);
      return send(calls::recovery_request(
          volume, options,
          is_there ? wire::ExpectedSource::connected : wire::ExpectedSource::lost));
    }
    return false;
  }

  bool cancel() {
    for (const VolumeRestoreInfo& restore : seen_.restores.restores) {
      if (restore.ended_at == WallTime() &&
          std::ranges::count(restore.volumes, remedy_.name, &RestoredVolumeInfo::name) > 0)
        return send(wire::CancelVolumeRestore{restore.key});
    }
    return false;
  }

  bool choose_copy() {
    const std::string agent = remedy_.kind == RemedyKind::use_volume ? remedy_.agent : "";
    if (!agent.empty() && all_.writes.disks().identity_of(AgentId(agent), remedy_.name).id.empty())
      return false;
    for (const ServiceVolumes& volumes : seen_.volumes) {
      const auto home = std::ranges::find(volumes.homes, remedy_.name, &VolumeHome::volume);
      if (home == volumes.homes.end()) continue;
      for (const DataLoss& loss : remedy_.losses) all_.writes.give_up(loss);
      wire::ChangeServiceRequest request{
          .name = volumes.service,
          .action = wire::ServiceAction::use_volume,
          .volume = {
              .instance = home->instance, .volume = home->volume, .generation = home->generation}};
      request.volume.agent = agent;
      return send(request);
    }
    return false;
  }

  bool remove_copy(SimAgent& machine) {
    if (!machine.is_up || !all_.writes.writers_of(machine, remedy_.name).empty()) return false;
    for (const DataLoss& loss : remedy_.losses) all_.writes.give_up(loss);
    all_.writes.disks().remove(machine, remedy_.name);
    busy_until_ = scene_.world.now();
    return true;
  }

  Disasters& all_;
  Scene& scene_;
  calls::Evidence seen_;
  VolumeProtectionList listed_;
  Remedy remedy_;  // The present command carries it out.
  std::optional<calls::ReplacementRules> rules_;
  std::set<std::string> refused_;  // These commands wait until the other remedies were tried.
  std::uint64_t command_ = 0;
  Time busy_until_{};
  Time last_right_at_{};  // All services ran then, or `doctor` found something.
  std::string verdict_ = "the operator's command does not end";
};

}  // namespace

std::unique_ptr<Actor> make_operator_actor(Disasters& all) {
  return std::make_unique<OperatorActor>(all);
}

}  // namespace cluster::sim
