// A leader with the ordered service "db", whose agents stage and activate restores at once.
// Instance N is on agent "sN". The agent "h" has the backups, and "x" and "y" are empty.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "api/wire/protection_messages.hpp"
#include "master/controllers/volume_backups/restorer.hpp"
#include "master/service_rules/rollout.hpp"
#include "master/state/task_volumes.hpp"
#include "tests/unit/operator/tool_world.hpp"

namespace cluster::operators::test {

class RestoreWorld : public ToolWorld {
 public:
  using TaskKind = admin::VolumeBackupTask::Kind;

  static VolumeMount mount(const std::string& name, VolumeBackupPolicy policy = {.every = 1h}) {
    VolumeMount made{.kind = VolumeKind::persistent, .source = name, .target = "/" + name};
    made.backup = std::move(policy);
    return made;
  }

  // Only "data" has backups. Those of instance N are from the seconds 10 + N and 20 + N.
  explicit RestoreWorld(std::uint32_t instances = 1,
                        const std::vector<VolumeMount>& mounts = {mount("data")}) {
    StageSpec stage{.name = "main", .instances = instances};
    stage.command.shell = "db";
    stage.resources = resources("cpus:1");
    stage.settings.ordered = true;
    stage.settings.volumes = mounts;
    const auto made =
        services::deploy(
            state, nullptr,
            {.job = {.id = {}, .name = "db", .kind = JobKind::service, .stages = {stage}}},
            {.by = "alice", .at = at.wall})
            .value();
    SetDocument service = documents::services.write("db", made.record, 0);
    service.jobs = made.jobs;
    apply(service);
    job = made.jobs.front();
    ServiceVolumes volumes{.service = "db"};
    for (std::uint32_t i = 0; i < instances; ++i) add_instance(i, volumes);
    apply(documents::volumes.write("db", volumes, 0));
    for (const char* name : {"h", "x", "y"}) disks[name];
    for (auto& [name, disk] : disks) {
      disk.stores_backups = true;
      disk.free_bytes = 1000;
      connect(name);
    }
    apply_all();
    cut_off("s0");
  }

  void connect(const std::string& name) {
    auto hello = description(name, "cpus:4;mem:1000;disk:1000");
    hello.volumes = to_json(disks[name]);
    for (const std::string& need : needs_of(job.stages.front().settings))
      hello.features.push_back({need});
    agent_says(links[name] = open(Lane::agent), hello);
  }
  void cut_off(const std::string& name) { hang_up(links[name]); }
  void lose(const std::string& name) {
    cut_off(name);
    apply(LoseAgent{AgentId(name), "silent", at.wall});
  }
  void report(const std::string& name) {
    core->volume_reports().set(AgentId(name), to_json(disks[name]));
  }
  template <class Change>
  void change_history(Change change) {
    apply(documents::volume_backups.update(state, "db.0.data/0", change).value());
  }

  // Returns the reason of the refusal, or an empty text.
  std::string refusal(wire::AdminBody body) {
    ask(std::move(body));
    apply_requests();
    const wire::AdminBody reply = std::exchange(responses, {}).at(0);
    if (const auto* begun = reply.get_if<wire::RecoveryStatus>()) plan = begun->restore;
    if (!reply.is<wire::Failure>()) return {};
    error = reply.get<wire::Failure>().error;
    UNSCOPED_INFO(error.context);
    return error.reason.empty() ? error.context : error.reason.name;
  }
  std::string try_plan() { return refusal(wire::PlanVolumeRecovery{wish}); }
  void begin() { REQUIRE(refusal(wish).empty()); }
  VolumeRestoreInfo restore() {
    ask(wire::GetVolumeRecovery{plan.key});
    return response<wire::RecoveryStatus>().restore;
  }

  protection::RestoreAction next_action() {
    const auto stored = documents::volume_recoveries.find(state, plan.key);
    if (!stored->is_active()) return {};
    return protection::next_restore_action(protection::LeaderFacts(state, *core, at).get(), stored,
                                           attempts, awaits_source);
  }
  // Continues until the restore has this step, has ended or is stuck.
  VolumeRestoreInfo run(RestoreStep until = RestoreStep::done) {
    for (int i = 0; i < 40 && restore().step != until; ++i) {
      const auto action = next_action();
      if (action.command) apply(*action.command);
      if (action.task) attempts.add(*action.task, carry_out(*action.task), at.now - 1min);
    }
    return restore();
  }
  // Stages the files, and returns the entry that would decide the restore.
  ClusterCommand decision() {
    awaits_source = true;
    REQUIRE(run().step == RestoreStep::fencing);
    awaits_source = false;
    return next_action().command.value();
  }

  VolumeHome home(std::uint32_t instance = 0, const std::string& name = "data") const {
    return *find_home(registry::find_service_volumes(state, "db"), instance,
                      "db." + std::to_string(instance) + "." + name);
  }
  bool is_held(std::uint32_t instance = 0) const {
    return jobs::Homes(state).home_of(job, instance) == AgentId();
  }

  wire::RecoverVolumeRequest wish{
      .volume = "db.0.data", .id = "0", .agent = "s0", .source = wire::ExpectedSource::lost};
  VolumeRestoreInfo plan;
  Error error;
  JobSpec job;
  std::map<std::string, VolumeReport> disks;
  std::map<std::string, SessionId> links;
  std::map<std::string, Error> faults;  // The tasks of these agents fail.
  protection::RestoreAttempts attempts;
  bool awaits_source = false;

 private:
  void add_instance(std::uint32_t i, ServiceVolumes& volumes) {
    const VolumeIdentity identity{.id = std::to_string(i), .generation = 1, .role = "*"};
    const std::string source = "s" + identity.id;
    for (const std::string& name : volumes_of(job, i)) {
      disks[source].copies[name] = {.identity = identity, .exists = true};
      set_home(
          volumes,
          {.instance = i, .volume = name, .agent = source, .id = identity.id, .generation = 1});
    }
    VolumeBackupHistory history{"db." + identity.id + ".data", identity, source, "db", i};
    for (const std::uint32_t second : {20 + i, 10 + i})
      history.backups.push_back(
          {.number = second, .taken_at = WallTime(second * 1s), .holder = "h", .bytes = 100});
    apply(documents::volume_backups.write(key_of_backups(history.volume, identity.id), history, 0));
  }

  std::optional<Error> carry_out(const admin::VolumeBackupTask& task) {
    const std::string& name = task.agent.id.value();
    if (faults.contains(name)) return faults.at(name);
    if (task.kind == TaskKind::stage) {
      disks[name].staged.push_back(task.restore);
    } else {
      CHECK(restore().step == RestoreStep::switching);
      CHECK((std::erase(disks[name].staged, task.restore) == 1) ==
            (task.kind == TaskKind::activate));
      for (const admin::VolumeBackupPart& part : task.parts) {
        const bool is_own = part.target.empty();
        disks[name].copies[is_own ? part.volume : part.target] = {
            is_own ? part.identity : part.target_identity, true};
      }
    }
    report(name);
    return std::nullopt;
  }
};

}  // namespace cluster::operators::test
