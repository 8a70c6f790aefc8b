// `cluster volumes move`: the masters move an instance with its volumes, and this command follows.
#include <cstdio>

#include "cluster/client/json.hpp"
#include "json.hpp"
#include "text.hpp"
#include "volumes/subcommands.hpp"

namespace cluster::app {
namespace {

struct MoveOptions {
  std::string volume;
  std::string to;
  bool cancels = false;
  bool detaches = false;
  WaitOption wait;
};

std::string text_of_step(const VolumeMoveInfo& move) {
  if (move.state == VolumeMoveState::placing) return "choosing an agent";
  if (move.state == VolumeMoveState::copying)
    return "copying to agent " + move.to + " while the instance runs";
  return move.state == VolumeMoveState::stopping ? "stopping the instance"
                                                 : "copying the last difference";
}

Result<VolumeMoveInfo> follow_move(const Client& client, const VolumeMoveInfo& move,
                                   Duration limit) {
  // The timeout of a stream applies to each step, so a second call keeps the time.
  std::stop_source late;
  if (limit > Duration()) {
    client.with({.timeout = limit})
        .volume_api()
        .wait(move)
        .then([late](const Result<VolumeMoveInfo>& end) mutable {
          if (!end && end.error().code == Errc::timed_out) late.request_stop();
        });
  }
  auto steps = client.with({.cancel = late.get_token()}).volume_api().watch(move);
  for (;;) {
    const auto step = steps.next().get();
    if (!step && step.error().code != Errc::failed)
      complain("the move may go on; `cluster why " + move.service + "` shows it");
    if (!step && late.stop_requested())
      return Error{Errc::timed_out, "the move has not ended within " + to_text(limit)};
    if (!step) return step.error();
    if ((*step)->state == VolumeMoveState::done) return **step;
    complain(text_of_step(**step));
  }
}

int cmd_move_volume(const VolumeScope& scope, const MoveOptions& options) {
  auto client = CliClient::open(scope.client);
  if (!client) return fail(client.error());
  if (options.cancels) {
    const auto done = (*client)->volume_api().cancel_move(options.volume, scope.change).get();
    if (!done) return fail(done.error());
    if (scope.json) print_json({{"cancelled", options.volume}});
    return 0;
  }
  auto move = (*client)->volume_api().move(options.volume, {.to = options.to}, scope.change).get();
  if (move && !options.detaches) move = follow_move(**client, *move, options.wait.limit);
  if (!move) return fail(move.error());
  if (scope.json) std::puts(record_to_json(*move, 2).c_str());
  if (scope.json || options.detaches) return 0;
  std::printf("instance %u of %s has its volumes on agent %s\n", move->instance,
              move->service.c_str(), move->to.c_str());
  return 0;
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
  const CliOption to =
      command
          .option("--to", options->to,
                  "The agent's id or host name; default: the best that has capacity")
          .not_empty()
          .completes({Names::agents});
  const CliOption wait =
      command.wait(options->wait, "Wait for the end of the move, which is the default");
  command.flag("--detach", options->detaches, "Do not wait for the end of the move").excludes(wait);
  command.flag("--cancel", options->cancels, "Stop a move; the instance stays where it is")
      .excludes(to);
  add_change_options(command, scope->change);
  command.json(scope->json);
  add_client(command, scope->client);
  command.footer(
      "Examples:\n"
      "  cluster volumes move db.0.data --to web-9\n"
      "  cluster volumes move --cancel db.0.data\n\n"
      "The instance runs while its files are copied, and stops for the last difference. The "
      "masters\n"
      "continue if this command ends. The old copy stays until `cluster volumes remove` deletes "
      "it.");
}

}  // namespace cluster::app
