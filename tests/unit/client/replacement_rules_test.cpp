// Tests the decisions of `replace-machine` against a scripted leader.
#include "client/advice/replacement_rules.hpp"

#include <functional>
#include <string>
#include <vector>

#include "base/reasons/reasons.hpp"
#include "client/advice/lost_volumes.hpp"
#include "tests/catch.hpp"

namespace cluster::test {
namespace {

WallTime backup_hour(int hour) { return WallTime(std::chrono::hours(hour)); }

// The agent "lost" had instance 0 of db. "near" has its newest backup, and "remote" an older one.
struct ReplacementScene {
  ReplacementScene() {
    for (const std::string name : {"lost", "near", "remote"}) {
      wire::AgentRow& row = agents.rows.emplace_back();
      row.record.id = AgentId(name);
      row.record.hostname = name + "-host";
      row.connected = name != "lost";
    }
    agents.rows[0].record.state = AgentRecord::State::unreachable;
    add("db", 0, "lost").points = {
        {.taken_at = backup_hour(2), .place = "near", .is_available = true},
        {.taken_at = backup_hour(1), .place = "remote", .is_available = true}};
  }

  VolumeProtection& add(const std::string& service, std::uint32_t instance,
                        const std::string& agent) {
    return list.volumes.emplace_back(
        VolumeProtection{.name = service + "." + std::to_string(instance) + ".data",
                         .id = std::to_string(list.volumes.size()),
                         .agent = agent,
                         .service = service,
                         .instance = instance});
  }

  LostVolumeInfo plan(const ReplaceMachineOptions& options = {}) const {
    return calls::plan_lost_volume(list.volumes[0], list, agents, options);
  }

  Result<wire::AdminBody> status_of(const wire::RecoverVolumeRequest& request, bool is_real) {
    VolumeProtection& volume = list.volumes[std::stoul(request.id)];
    if (volume.points.empty()) return reasons::no_backup.of("none").as(Errc::not_found);
    wire::RecoveryStatus status{.key = volume.name, .has_ended = is_real};
    status.restore = {
        .key = volume.name,
        .volumes = {
            {.name = volume.name, .agent = "remote", .taken_at = backup_hour(2), .place = "near"}}};
    if (is_real) on_restore(status);
    if (is_real && status.problem.empty()) volume.agent = "remote";
    return wire::AdminBody(status);
  }

  Result<wire::AdminBody> respond(const wire::AdminBody& request) {
    if (request.is<wire::GetAgents>()) return wire::AdminBody(agents);
    if (request.is<wire::GetVolumeProtection>()) return wire::AdminBody(list);
    if (request.is<wire::GetVolumeRestores>()) return wire::AdminBody(VolumeRestoreList());
    if (const auto* dry = request.get_if<wire::PlanVolumeRecovery>())
      return status_of(dry->request, false);
    if (const auto* restore = request.get_if<wire::RecoverVolumeRequest>())
      return status_of(restores.emplace_back(*restore), true);
    if (unfenced_rounds-- > 0) return reasons::source_not_fenced.of("it may run").as(Errc::failed);
    is_removed = true;
    return wire::AdminBody(wire::Done());
  }

  // Returns the reason of the error, or "done".
  std::string run(const ReplaceMachineOptions& options = {}) {
    calls::ReplacementRules rules("lost", options);
    Result<calls::ReplacementStep> step = rules.first_step();
    for (int round = 0; step && step->kind != calls::ReplacementStep::Kind::done; ++round) {
      REQUIRE(round < 100);
      step = rules.next_step(respond(step->request));
    }
    return step ? "done" : step.error().reason.name;
  }

  wire::AgentRows agents;
  VolumeProtectionList list;
  std::function<void(wire::RecoveryStatus&)> on_restore = [](wire::RecoveryStatus&) {};
  int unfenced_rounds = 0;
  std::vector<wire::RecoverVolumeRequest> restores;
  bool is_removed = false;
};

TEST_CASE("a replacement names a backup whose holder is away, and skips it only on request",
          "[client][recovery]") {
  ReplacementScene scene;
  CHECK(scene.plan().holder == "near-host");
  scene.agents.rows[1].connected = false;
  scene.list.volumes[0].points[0].is_available = false;

  CHECK(scene.plan().detail.value("agent") == "near");
  CHECK(scene.plan({.allow_older = true}).problem.empty());
  CHECK(scene.plan({.allow_older = true}).backed_up_at == backup_hour(1));
  CHECK(scene.plan({.not_before = backup_hour(2), .allow_older = true}).detail.name ==
        "backup_too_old");

  scene.list.volumes[0].points.pop_back();
  CHECK(scene.plan({.allow_empty = true}).detail.name == "backup_holder_away");
  CHECK(scene.plan({.allow_empty_for = {"db.0.data"}}).problem.empty());
}

TEST_CASE("a replacement asks before it rewinds a replica, and rebuilds it once",
          "[client][recovery]") {
  ReplacementScene scene;
  scene.add("db", 1, "remote");
  const ReplaceMachineOptions rebuild{.replicas = ReplicaRestore::rebuild};
  CHECK(scene.plan().detail.name == "replicas_ahead");
  scene.agents.rows[2].connected = false;
  CHECK(scene.plan(rebuild).detail.name == "replica_unavailable");

  scene.add("db", 0, "near");
  CHECK(scene.run(rebuild) == "done");
  CHECK(scene.restores.empty());
}

TEST_CASE("a replacement checks all volumes first, and carries the loss of its plan",
          "[client][recovery]") {
  ReplacementScene scene;
  VolumeProtection& cache = scene.add("cache", 0, "lost");
  CHECK(scene.run() == "no_backup");
  CHECK(scene.restores.empty());

  cache.policy.disabled = true;
  CHECK(scene.run() == "no_backup");
  scene.unfenced_rounds = 3;
  CHECK(scene.run({.allow_empty = true}) == "done");

  CHECK(scene.is_removed);
  REQUIRE(scene.restores.size() == 1);
  CHECK(scene.restores[0].not_before == backup_hour(2));
}

TEST_CASE("a replacement gives up the backups of a lost volume only on request",
          "[client][recovery]") {
  ReplacementScene scene;
  VolumeProtection& volume = scene.list.volumes[0];
  volume.agent = "near";
  volume.points[0] = {.taken_at = backup_hour(2), .place = "lost", .is_holder_away = true};
  CHECK(scene.run() == "done");

  scene.agents.rows[1].connected = false;
  CHECK(scene.run() == "backup_holder_away");
  CHECK(scene.run({.not_before = backup_hour(2), .allow_older = true}) == "backup_holder_away");
  CHECK(scene.run({.allow_older = true}) == "done");

  volume.points.pop_back();
  CHECK(scene.run({.allow_empty = true, .allow_older = true}) == "backup_holder_away");
  CHECK(scene.run({.allow_empty_for = {"db.0.data"}}) == "done");
}

TEST_CASE("a replacement keeps the agent after a second mishap", "[client][recovery]") {
  ReplacementScene scene;
  scene.add("wiki", 0, "lost");
  scene.list.volumes[1].points = scene.list.volumes[0].points;
  const std::string mishap = GENERATE("source_returned", "restore_cancelled", "backup_damaged");
  scene.on_restore = [&](wire::RecoveryStatus& status) {
    scene.agents.rows[0].connected = mishap == "source_returned";
    if (scene.agents.rows[0].connected || scene.restores.size() > 1) return;
    status.problem = status.restore.detail.name = mishap;
  };

  CHECK(scene.run() == mishap);

  CHECK_FALSE(scene.is_removed);
  CHECK(scene.restores.size() == (mishap == "backup_damaged" ? 2u : 1u));
}

}  // namespace
}  // namespace cluster::test
