// The masters move instances with their volumes; clients start such moves and follow them.
#include <fmt/format.h>

#include <algorithm>

#include "api/wire/service_messages.hpp"
#include "client/receipts.hpp"
#include "client/steps/on_thread.hpp"
#include "client/volumes/volume_finder.hpp"

namespace cluster::calls {
namespace {

constexpr auto move_look_pause = std::chrono::milliseconds(200);

Result<VolumeUser> find_moved_instance(const Call& call, const std::string& name) {
  const auto users = find_users(call);
  if (!users) return users.error();
  for (const VolumeUser& user : *users) {
    if (user.home.volume == name || instance_name(user) == name) return user;
  }
  return Error{Errc::not_found,
               fmt::format("no instance of a service has a volume '{}'; `cluster volumes` lists "
                           "them, and `cluster volumes copy --to AGENT` copies others",
                           name)};
}

wire::ChangeServiceRequest move_request_of(const VolumeUser& user, wire::ServiceAction action) {
  return {.name = user.service,
          .action = action,
          .volume = {.instance = user.home.instance, .volume = user.home.volume}};
}

Result<VolumeMoveInfo> move_volume_call(const Call& call, const std::string& volume,
                                        const MoveVolumeOptions& options,
                                        const ChangeOptions& change) {
  const CallKey key = call_key(change.idempotency_key, "move_volume", volume, options.to);
  if (auto earlier = earlier_result<VolumeMoveInfo>(recall(call, key).get()))
    return *std::move(earlier);
  const auto user = find_moved_instance(call, volume);
  if (!user) return user.error();
  wire::ChangeServiceRequest request = move_request_of(*user, wire::ServiceAction::move_volumes);
  if (!options.to.empty()) {
    const auto agent = find_target_agent(call, options.to);
    if (!agent) return agent.error();
    request.volume.agent = agent->id.value();
  }
  const VolumeMoveInfo move{
      .service = user->service,
      .instance = user->home.instance,
      .volume = user->home.volume,
      .from = user->home.agent,
      .to = request.volume.agent,
      .state = options.to.empty() ? VolumeMoveState::placing : VolumeMoveState::copying};
  return commit_with_result(call, request, change, key, move).get();
}

Result<void> cancel_volume_move_call(const Call& call, const std::string& volume,
                                     const ChangeOptions& change) {
  const CallKey key = call_key(change.idempotency_key, "cancel_volume_move", volume);
  auto receipt = recall(call, key).get();
  if (receipt && !receipt->is_same_call) {
    const auto user = find_moved_instance(call, volume);
    if (!user) return user.error();
    receipt = commit(call, move_request_of(*user, wire::ServiceAction::cancel_move), change,
                     {.call = key.call})
                  .get();
  }
  return receipt ? Result<void>() : receipt.error();
}

VolumeMoveState move_state_of(const VolumeMove& move) {
  if (move.to.empty()) return VolumeMoveState::placing;
  if (move.step == MoveStep::copying) return VolumeMoveState::copying;
  return move.step == MoveStep::stopping ? VolumeMoveState::stopping : VolumeMoveState::finishing;
}

Result<VolumeMoveInfo> progress_of_move(const wire::ServiceRows& services, VolumeMoveInfo info) {
  const auto volumes = std::ranges::find(services.volumes, info.service, &ServiceVolumes::service);
  const VolumeHome* home =
      volumes == services.volumes.end() ? nullptr : find_home(*volumes, info.instance, info.volume);
  if (home == nullptr) return Error{Errc::failed, "the instance has lost its volumes"};
  const VolumeMove* move = find_move(*volumes, info.instance);
  if (move != nullptr && move->step == MoveStep::failed) {
    return Error{Errc::failed, "the instance stays on agent " + home->agent + ": " + move->problem};
  }
  if (move == nullptr && !info.to.empty() && info.to != home->agent) {
    return Error{Errc::failed, "the move has ended, and the instance is on agent " + home->agent};
  }
  info.to = move == nullptr ? home->agent : move->to;
  info.state = move == nullptr ? VolumeMoveState::done : move_state_of(*move);
  return info;
}

class VolumeMoveSource final : public Source<VolumeMoveInfo> {
 public:
  explicit VolumeMoveSource(VolumeMoveInfo move) : move_(std::move(move)) {}

  Op<std::optional<VolumeMoveInfo>> next(Call call) override {
    const wire::GetServices request{.name = move_.service, .volumes = true};
    while (state_ != VolumeMoveState::done) {
      const auto services = co_await call.ask<wire::ServiceRows>(request);
      if (services) {
        const auto now = progress_of_move(*services, move_);
        if (!now) co_return now.error();
        if (std::exchange(state_, now->state) != now->state) co_return std::optional(*now);
      } else if (services.error().code != Errc::no_leader) {  // A new leader continues the move.
        co_return services.error();
      }
      const auto slept = co_await call.sleep(move_look_pause);
      if (!slept) co_return slept.error();
    }
    co_return std::optional<VolumeMoveInfo>();
  }

 private:
  const VolumeMoveInfo move_;
  std::optional<VolumeMoveState> state_;  // The one that was yielded last.
};

Op<VolumeMoveInfo> wait_move_call(Call call, VolumeMoveInfo move) {
  VolumeMoveSource source(move);
  for (;;) {
    const auto now = co_await source.next(call);
    if (!now) co_return now.error();
    if (!*now) co_return move;
    move = **now;
  }
}

}  // namespace

}  // namespace cluster::calls

namespace cluster {

Op<VolumeMoveInfo> Client::VolumeApi::move(std::string volume, MoveVolumeOptions target,
                                           ChangeOptions options) const {
  volume = qualified_name(client_.project_, volume);
  return calls::start_on_thread(client_, calls::move_volume_call, std::move(volume),
                                std::move(target), std::move(options));
}

Op<void> Client::VolumeApi::cancel_move(std::string volume, ChangeOptions options) const {
  volume = qualified_name(client_.project_, volume);
  return calls::start_on_thread(client_, calls::cancel_volume_move_call, std::move(volume),
                                std::move(options));
}

Op<VolumeMoveInfo> Client::VolumeApi::wait(VolumeMoveInfo move) const {
  return calls::start(client_, calls::wait_move_call, std::move(move));
}

Stream<VolumeMoveInfo> Client::VolumeApi::watch(VolumeMoveInfo move) const {
  return calls::stream<VolumeMoveInfo>(client_,
                                       std::make_shared<calls::VolumeMoveSource>(std::move(move)));
}

}  // namespace cluster
