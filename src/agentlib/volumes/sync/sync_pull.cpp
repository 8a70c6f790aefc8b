#include "agentlib/volumes/sync/sync_pull.hpp"

#include <chrono>
#include <memory>
#include <utility>

#include "agentlib/files/file_access.hpp"
#include "agentlib/storage/staging.hpp"
#include "api/admin/client.hpp"
#include "base/check.hpp"
#include "base/random.hpp"

namespace cluster::agentlib {

SyncPull::SyncPull(Ask ask, std::string volume, std::string copy)
    : ask_(std::move(ask)),
      volume_(std::move(volume)),
      copy_(std::move(copy)),
      operation_(system_random()) {}

SyncPull::~SyncPull() {
  if (is_started_)
    send(wire::StepVolumeOperation{.operation = operation_, .step = wire::VolumeStep::close});
}

void SyncPull::read_backup(wire::VolumePart backup, SyncReceiver::MayWrite may_write) {
  backup_ = std::move(backup);
  may_write_ = std::move(may_write);
}

Result<void> SyncPull::connect() {
  if (receiver_) return {};
  is_started_ = true;
  // A sender needs some number of a move, but does not use it.
  const auto started = await(send(
      wire::StartVolumeOperation{.operation = operation_,
                                 .kind = backup_ ? wire::VolumeOperationKind::send_backup
                                                 : wire::VolumeOperationKind::send_changes,
                                 .parts = {backup_.value_or(wire::VolumePart{.volume = volume_})},
                                 .move = 1}));
  if (!started) return started.error();
  const auto measured = step(wire::VolumeStep::read);
  if (!measured) return measured.error();
  checksum_ = measured->data.view();
  receiver_.emplace(
      copy_, measured->disk_bytes, [this](std::uint64_t bytes) { return check(bytes); },
      SyncReceiverOptions{.wants_specials = true});
  SyncWriter list([this](Bytes message) {
    traffic_ += message.size();
    return write(std::move(message));
  });
  return with_file_access([&] { return receiver_->list(list); });
}

Result<void> SyncPull::pass(bool is_last) {
  CLUSTER_CHECK(receiver_.has_value(), "a pull is connected before its first pass", volume_);
  if (auto begun = write(Bytes(is_last ? sync_last_word : sync_pass_word)); !begun) return begun;
  // The next message travels while this one is written. The totals follow the empty one.
  Response next;
  for (;;) {
    const auto message = step(wire::VolumeStep::read, {}, std::exchange(next, {}));
    if (!message) return message.error();
    next = send(wire::StepVolumeOperation{.operation = operation_, .step = wire::VolumeStep::read});
    if (message->data.empty()) break;
    traffic_ += message->data.size();
    const auto apply = [&] { return receiver_->apply(message->data.view()); };
    if (auto applied = with_file_access(apply, IdView::portable); !applied) return applied;
  }
  const auto totals = step(wire::VolumeStep::read, {}, std::move(next));
  return totals ? sync_staging(copy_) : totals.error();
}

void SyncPull::keep_alive(OnResponse on_response) const {
  if (is_started_) ask_(wire::StepVolumeOperation{.operation = operation_}, std::move(on_response));
}

SyncPull::Response SyncPull::send(wire::AdminBody request) const {
  // The response shares the promise, so that a dropped request does not break it.
  Response response = std::make_shared<Response::element_type>();
  ask_(std::move(request),
       [response](Result<wire::AdminBody> body) { response->set_value(std::move(body)); });
  return response;
}

Result<wire::AdminBody> SyncPull::await(const Response& response) const {
  auto future = response->get_future();
  do {
    if (auto wanted = check(); !wanted) return wanted.error();
  } while (future.wait_for(std::chrono::milliseconds(50)) != std::future_status::ready);
  return future.get();
}

Result<wire::VolumeOperationStatus> SyncPull::step(wire::VolumeStep kind, Bytes data,
                                                   Response sent) const {
  const wire::StepVolumeOperation request{
      .operation = operation_, .step = kind, .data = std::move(data)};
  for (;;) {
    auto status = admin::expect<wire::VolumeOperationStatus>(
        await(sent ? std::exchange(sent, {}) : send(request)));
    if (status && status->is_done) return status;
    if (status) continue;
    // The source has lost the operation, or is stopping, so another attempt may succeed.
    const Error& error = status.error();
    const bool is_interrupted = error.code == Errc::not_found || error.code == Errc::cancelled;
    return is_interrupted && check() ? Error{Errc::unreachable, error.context} : error;
  }
}

Result<void> SyncPull::write(Bytes message) const {
  const auto written = step(wire::VolumeStep::write, std::move(message));
  return written ? Result<void>() : written.error();
}

Result<void> SyncPull::check(std::uint64_t bytes) const {
  if (stop_.stop_requested()) return Error{Errc::cancelled, "it was cancelled"};
  return may_write_ ? may_write_(bytes) : Result<void>();
}

}  // namespace cluster::agentlib
