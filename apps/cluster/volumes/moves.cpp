#include "volumes/moves.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <thread>

#include "agent_finder.hpp"
#include "wire/service_messages.hpp"

namespace cluster::app {
namespace {

struct MoveOptions {
  std::string volume;
  std::string to;
  bool cancels = false;
  bool detaches = false;
};

constexpr auto move_look_pause = std::chrono::milliseconds(200);

Result<VolumeUser> find_moved_instance(CliClient& client, const std::string& name) {
  const auto users = find_users(client);
  if (!users) return users.error();
  for (const VolumeUser& user : *users) {
    const std::string instance = fmt::format("{}.{}", user.service, user.home.instance);
    if (user.home.volume == name || instance == name) return user;
  }
  return Error{Errc::not_found,
               fmt::format("no instance of a service has a volume '{}'; `cluster volumes` lists "
                           "them, and `cluster volumes copy --to AGENT` copies others",
                           name)};
}

std::string text_of_step(const VolumeMove& move) {
  if (move.to.empty()) return "choosing an agent";
  if (move.step == MoveStep::copying)
    return "copying to agent " + move.to + " while the instance runs";
  return move.step == MoveStep::stopping ? "stopping the instance" : "copying the last difference";
}

// Returns the exit code. A new leader goes on with the move, so this waits for one.
int follow_move(CliClient& client, const VolumeUser& user) {
  std::string shown;
  for (;; std::this_thread::sleep_for(move_look_pause)) {
    const auto services =
        client.ask<wire::ServiceRows>(wire::GetServices{.name = user.service, .volumes = true});
    if (!services) {
      complain("the move may go on; `cluster why " + user.service + "` shows it");
      return fail(services.error());
    }
    const auto volumes =
        std::ranges::find(services->volumes, user.service, &ServiceVolumes::service);
    const VolumeHome* home = volumes == services->volumes.end()
                                 ? nullptr
                                 : find_home(*volumes, user.home.instance, user.home.volume);
    if (home == nullptr) return fail(Error{Errc::failed, "the instance has lost its volumes"});
    const VolumeMove* move = find_move(*volumes, user.home.instance);
    if (move == nullptr) {
      std::printf("instance %u of %s has its volumes on agent %s\n", home->instance,
                  user.service.c_str(), home->agent.c_str());
      return 0;
    }
    if (move->step == MoveStep::failed) {
      return fail(
          Error{Errc::failed, "the instance stays on agent " + home->agent + ": " + move->problem});
    }
    if (std::exchange(shown, text_of_step(*move)) != text_of_step(*move)) complain(shown);
  }
}

int cmd_move_volume(const VolumeScope& scope, const MoveOptions& options) {
  auto client = CliClient::open(scope.client);
  if (!client) return fail(client.error());
  const auto user = find_moved_instance(**client, options.volume);
  if (!user) return fail(user.error());
  wire::ChangeServiceRequest request{
      .name = user->service,
      .action =
          options.cancels ? wire::ServiceAction::cancel_move : wire::ServiceAction::move_volumes,
      .volume = {.instance = user->home.instance, .volume = user->home.volume}};
  if (!options.to.empty()) {
    const auto agent = find_agent(**client, options.to);
    if (!agent) return fail(agent.error());
    request.volume.agent = agent->id.value();
  }
  if (const auto done = ask_when_able<wire::Done>(**client, request); !done)
    return fail(done.error());
  if (options.cancels || options.detaches) return 0;
  return follow_move(**client, *user);
}

}  // namespace

void add_volume_moves(CliCommand volumes, const std::shared_ptr<VolumeScope>& scope) {
  const auto options = std::make_shared<MoveOptions>();
  const CliCommand command =
      volumes.add("move", "Move an instance with its volumes to another agent",
                  [scope, options] { return cmd_move_volume(*scope, *options); });
  command.option("volume", options->volume, "A volume of an ordered service, or its instance: db.0")
      .not_empty()
      .required();
  const CliOption to = command
                           .option("--to", options->to,
                                   "The agent's id or host name; default: the best that has room")
                           .not_empty();
  command.flag("--detach", options->detaches, "Do not wait for the end of the move");
  command.flag("--cancel", options->cancels, "Stop a move; the instance stays where it is")
      .excludes(to);
  add_client(command, scope->client);
  command.footer(
      "Examples:\n"
      "  cluster volumes move db.0.data --to web-9\n"
      "  cluster volumes move --cancel db.0.data\n\n"
      "The instance runs while its files are copied, and stops for the last difference. The "
      "masters\n"
      "go on if this command ends. The old copy stays until `cluster volumes --remove` deletes "
      "it.");
}

Result<std::string> service_that_leaves(CliClient& client, const AgentId& agent) {
  const auto services = client.ask<wire::ServiceRows>(wire::GetServices{.volumes = true});
  // Earlier masters know no services, and not every operator of machines may see them.
  if (!services && services.error().code == Errc::no_leader) return services.error();
  if (!services) return std::string();
  for (const ServiceVolumes& volumes : services->volumes) {
    const auto row = std::ranges::find(services->rows, volumes.service,
                                       [](const wire::ServiceRow& one) { return one.record.name; });
    if (row == services->rows.end() || row->record.is_stopping) continue;
    const ServiceRecord& service = row->record;
    const ServiceVersion* version =
        find_version(service, is_deploying(service) ? service.deployment->to : service.current);
    const bool drains = version != nullptr && version->settings.volume_moves;
    for (const VolumeHome& home : volumes.homes) {
      const VolumeMove* move = find_move(volumes, home.instance);
      const bool leaves =
          (move != nullptr && is_under_way(*move)) || (drains && home.instance < service.instances);
      if (leaves && home.agent == agent.value()) return volumes.service;
    }
  }
  return std::string();
}

}  // namespace cluster::app
