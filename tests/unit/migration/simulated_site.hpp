// One cluster of a simulated migration. Its state, transitions, planner and controllers are the
// real ones. A volume is the number of writes that it has received.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "api/model/api_setting.hpp"
#include "api/model/format.hpp"
#include "api/wire/access_messages.hpp"
#include "api/wire/member_messages.hpp"
#include "client/migration/coordinator.hpp"
#include "master/controllers/migration/requests/arrival_plan.hpp"
#include "master/controllers/migration/requests/transition.hpp"
#include "registry/client/remote_keys.hpp"
#include "registry/keys/keys_state.hpp"
#include "tests/unit/services/world.hpp"

namespace cluster::test {

inline constexpr const char* simulated_volume = "shop~db.0.data";

struct SimulatedSite final : calls::MigrationSite, services::ServiceWorld {
  struct Disk {
    std::optional<int> volume;
    std::optional<int> incoming;
    std::uint64_t move = 0;
    bool is_complete = false;
    bool is_discarded = false;
    std::uint64_t generation = 0;
  };

  explicit SimulatedSite(std::uint64_t number) : uid(number) {
    apply(RaiseFormat{.format = registry::format_newest()});
  }

  Result<wire::AdminBody> ask(wire::AdminBody request, bool) override {
    if (request.is<wire::CheckAccess>()) return wire::AdminBody(wire::AccessAnswer());
    if (const auto* keyed = request.get_if<wire::AskKeys>()) {
      // Faults spare the reads of empty ranges, or else few rounds would get through.
      const ByteView text = keyed->command.view();
      if (text.find("records/volumes/") == text.npos && text.find("migration") == text.npos)
        return serve(request);
    }
    return over_network([this, request] { return serve(request); });
  }
  Result<wire::AdminBody> ask_agent(const std::string& agent, wire::AdminBody request) override {
    return over_network(
        [this, agent, request] { return serve(agent, request.get<wire::ChangeVolume>()); });
  }
  std::vector<MigrationEvent> describe_volumes(const std::vector<MigratedVolume>&) override {
    return {};
  }
  Result<void> send_uploads(const wire::ProjectContents&) override { return {}; }
  Result<void> send_built_images(const wire::ProjectContents&) override { return {}; }
  Result<void> in_parallel(std::size_t count,
                           const std::function<Result<void>(std::size_t)>& work) override {
    Result<void> done;
    for (std::size_t i = 0; done && i < count; ++i) done = work(i);
    return done;
  }
  Result<std::string> find_unready_service() override {
    return std::string(services::find_service(state, "shop~db") && ready("shop~db") == 1 ? ""
                                                                                         : "db");
  }
  Result<backups::SyncTotals> send_volumes(const MigrationRecord& target, bool is_last) override {
    const auto sent = over_network([this, target, is_last]() -> Result<wire::AdminBody> {
      const MigratedVolume& volume = target.volumes.front();
      if (silent.contains(AgentId(volume.from)) || other->silent.contains(AgentId(volume.to)))
        return lost();
      Disk& disk = other->disks[volume.to];
      if (disk.move < target.move) disk = {.volume = disk.volume, .move = target.move};
      if (disk.move > target.move || disk.is_discarded) return lost();
      if (!disk.is_complete) disk.incoming = disks[volume.from].volume;
      disk.is_complete = disk.is_complete || is_last;
      return wire::AdminBody(wire::Done{});
    });
    return sent ? Result<backups::SyncTotals>(backups::SyncTotals()) : sent.error();
  }

  static Error lost() { return {Errc::unreachable, "no response"}; }
  MigrationState migration() const {
    return operators::find_migration(state, "shop")->record.info.state;
  }

  Result<wire::AdminBody> serve(const std::string& agent, const wire::ChangeVolume& request) {
    Disk& disk = disks[agent];
    if (silent.contains(AgentId(agent))) return lost();
    if (request.action == wire::VolumeAction::adopt) {
      if (disk.move != request.move || !disk.is_complete)
        return Error{Errc::not_found, "there is no complete copy of it"};
      if (disk.incoming) disk.volume = std::exchange(disk.incoming, std::nullopt);
    } else if (request.action == wire::VolumeAction::discard && disk.move <= request.move) {
      disk = {.volume = disk.volume, .move = request.move, .is_discarded = true};
    }
    return wire::AdminBody(wire::Done{});
  }

  master::LiveView live_view() {
    master::LiveView live;
    std::vector<AgentFeature> features;
    for (const std::string& need : all_needs()) features.push_back({.name = need});
    for (const auto& [id, agent] : state.agents()) {
      if (silent.contains(id)) continue;
      live.agents.push_back(id);
      live.features.emplace(id, features);
      VolumeReport report;
      if (const Disk& disk = disks[id.value()]; disk.volume)
        report.copies[simulated_volume] = {.identity = {.generation = disk.generation},
                                           .exists = true};
      live.volumes[id] = std::make_shared<VolumeReport>(report);
    }
    return live;
  }

  Result<wire::AdminBody> serve(const wire::AdminBody& request) {
    if (const auto* keyed = request.get_if<wire::AskKeys>()) {
      const auto answer = use_keys(registry::decode_key_command(keyed->command).value());
      return wire::AdminBody(wire::KeysAnswer{registry::encode_answer(answer)});
    }
    if (request.is<wire::GetStatus>())
      return wire::AdminBody(wire::MasterStatus{
          .cluster = uid, .format = state.format(), .now = WallTime(std::chrono::hours(1))});
    if (request.is<wire::GetMigrations>())
      return wire::AdminBody(wire::MigrationRows{{*operators::find_migration(state, "shop")}});
    const master::LiveView live = live_view();
    const operators::MigrationFacts facts{
        live.volumes, [this](const AgentId& id) { return silent.contains(id); }};
    if (!request.is<wire::ChangeMigration>()) {
      const auto* plan = request.get_if<wire::PlanMigration>();
      const auto report = plan != nullptr ? operators::plan_arrival(state.view(), live, *plan, wall)
                                          : operators::describe_project(state, facts, "shop");
      return report ? Result<wire::AdminBody>(*report) : report.error();
    }
    auto transition = operators::MigrationTransition::prepare(
        state, facts, request.get<wire::ChangeMigration>(), {"alice", wall}, nullptr);
    if (!transition) return transition.error();
    for (;;) {
      const auto command = transition->next(state);
      if (!command) return command.error();
      if (!*command) return wire::AdminBody(wire::Done{});
      if (!leader_survives()) return lost();
      if (!master::result_of(apply(**command))) return Error{Errc::conflict, "refused"};
    }
  }

  Result<registry::KeyAnswer> use_keys(const registry::KeyCommand& command) {
    return keys.apply(keys.applied().next(), command).answer;
  }
  static std::string docker_namespace() { return records_namespace("docker", {.name = "shop"}); }
  void put_record(const std::string& key, const std::string& value) {
    use_keys({.body = registry::SetNamespace{.name = docker_namespace()}}).value();
    use_keys({.space = docker_namespace(),
              .body = Transaction{.then = {PutKey{.key = "records/" + key,
                                                  .value = Bytes(ByteView(value))}}}})
        .value();
  }
  std::string api_record(const std::string& key) const {
    const auto found = keys.get(docker_namespace(), "records/" + key);
    return found && *found ? std::string((*found)->value.view()) : "";
  }

  // Returns the agents on which the service has a process, as far as the masters know.
  std::set<AgentId> agents_of(const std::string& name) const {
    std::set<AgentId> agents;
    for (const auto& [key, task] : state.tasks()) {
      if (!is_terminal(task.status.state) && key.task.value().starts_with(name))
        agents.insert(task.agent);
    }
    return agents;
  }

  using Delivery = std::function<Result<wire::AdminBody>()>;
  const ClusterUid uid;
  SimulatedSite* other = nullptr;
  std::function<Result<wire::AdminBody>(const Delivery&)> over_network;
  std::function<bool()> leader_survives;  // Is called before each commit.
  std::map<std::string, Disk> disks;
  registry::KeysState keys;
  bool has_stray = false;  // A task runs on although the masters have given it up.
};

}  // namespace cluster::test
