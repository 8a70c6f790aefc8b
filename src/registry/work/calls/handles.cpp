// Implements the classes of cluster/calls.hpp.
#include <algorithm>
#include <utility>

#include "cluster/calls.hpp"
#include "registry/work/calls/exchange.hpp"

namespace cluster {

std::optional<Error> work::Exchange::stream_refusal(const Exchange* self) {
  if (self != nullptr && !self->is_over_) return self->refusal();
  return Error{Errc::closed, "the `Work` was destroyed", Outcome::maybe};
}

template <class Call, class Change>
void work::Exchange::use_streams(std::shared_ptr<Call> call, Change change) {
  soon([this, call = std::move(call), change = std::move(change)]() mutable {
    change(*call->streams);
    if (sides_) on_streams(*call);
  });
}

template <class Call>
Op<std::optional<Bytes>> work::Exchange::read(const std::shared_ptr<Call>& call) {
  const auto self = call->exchange.lock();
  if (auto why = stream_refusal(self.get()))
    return Op<std::optional<Bytes>>::ready(*std::move(why));
  Streams::Read done(self->host_.delivery());
  auto op = done.op();
  self->use_streams(
      call, [done = std::move(done)](Streams& streams) mutable { streams.read(std::move(done)); });
  return op;
}

template <class Call>
Op<void> work::Exchange::write(const std::shared_ptr<Call>& call, Bytes data) {
  const auto self = call->exchange.lock();
  if (auto why = stream_refusal(self.get())) return Op<void>::ready(*std::move(why));
  Promise<void> done(self->host_.delivery());
  auto op = done.op();
  self->use_streams(call,
                    [data = std::move(data), done = std::move(done)](Streams& streams) mutable {
                      streams.write(std::move(data), std::move(done));
                    });
  return op;
}

IncomingCall::IncomingCall(std::shared_ptr<IncomingCallState> state) : state_(std::move(state)) {}
const Bytes& IncomingCall::body() const { return state_->body; }
const std::string& IncomingCall::caller() const { return *state_->caller; }
std::uint32_t IncomingCall::piece() const { return state_->piece ? state_->piece->number : 0; }
Revision IncomingCall::token() const { return state_->piece ? state_->piece->token : Revision(); }
std::stop_token IncomingCall::cancel() const { return state_->stop.get_token(); }

const std::string& IncomingCall::key() const {
  static const std::string none;
  return state_->head.claim ? state_->head.claim->key : none;
}

CallOptions IncomingCall::nested() const {
  CallOptions options{.cancel = cancel()};
  if (const auto exchange = state_->exchange.lock(); exchange && state_->deadline != time_never)
    options.timeout = std::max(state_->deadline - exchange->host_.now(), Duration(1));
  return options;
}

Op<std::optional<Bytes>> IncomingCall::read() const {
  if (!state_->head.has_streams) return Op<std::optional<Bytes>>::ready(std::optional<Bytes>());
  return work::Exchange::read(state_);
}

Op<void> IncomingCall::write(Bytes data) const {
  if (!state_->head.has_streams) {
    return Op<void>::ready(
        Error{Errc::invalid_argument, "the caller reads no stream: it has not used `open_call`"});
  }
  const auto exchange = state_->exchange.lock();
  if (exchange && state_->piece && !state_->piece->is_certain(exchange->host_.now())) {
    exchange->respond(state_, work::lost_piece(*state_->piece));
    return Op<void>::ready(work::lost_piece(*state_->piece));
  }
  return work::Exchange::write(state_, std::move(data));
}

OutgoingCall::OutgoingCall(std::shared_ptr<OutgoingCallState> state, Op<Bytes> response)
    : state_(std::move(state)), response_(std::move(response)) {}
OutgoingCall::OutgoingCall(OutgoingCall&&) noexcept = default;
OutgoingCall& OutgoingCall::operator=(OutgoingCall&& other) noexcept {
  std::swap(state_, other.state_);
  std::swap(response_, other.response_);
  return *this;
}

OutgoingCall::~OutgoingCall() {
  const auto exchange = state_ && response_ ? state_->exchange.lock() : nullptr;
  if (!exchange || exchange->refusal()) return;
  exchange->soon([raw = exchange.get(), call = state_] {
    if (raw->sides_) raw->sides_->caller.give_up(call->open.id(), Errc::cancelled);
  });
}

Op<void> OutgoingCall::write(Bytes data) { return work::Exchange::write(state_, std::move(data)); }
Op<std::optional<Bytes>> OutgoingCall::read() { return work::Exchange::read(state_); }

void OutgoingCall::finish() {
  if (const auto exchange = state_->exchange.lock(); exchange && !exchange->refusal())
    exchange->use_streams(state_, [](work::Streams& streams) { streams.finish(); });
}

Op<Bytes> OutgoingCall::response() {
  if (!response_) return Op<Bytes>::ready(Error{Errc::invalid_argument, "it was asked for before"});
  finish();
  return *std::exchange(response_, std::nullopt);
}

}  // namespace cluster
