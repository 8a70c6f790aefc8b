// Runs the handlers of an `Exchange`. A call to an owner is checked twice: this copy must have the
// piece before the handler runs, and still when it responds.
#include <exception>
#include <utility>

#include "registry/work/calls/exchange.hpp"

namespace cluster::work {
namespace {

Frame frame_of(Frame::Kind kind, const Error& why) {
  return {.kind = kind, .head = encode_failure(why)};
}

// A handler that is no coroutine throws at its caller, and must fail in the same way.
Op<Bytes> run_handler(const CallHandler& handler, IncomingCall call) {
  try {
    return handler(std::move(call));
  } catch (const std::exception& thrown) {
    return Op<Bytes>::ready(Error{Errc::failed, thrown.what()});
  } catch (...) {
    return Op<Bytes>::ready(Error{Errc::failed, "an exception left the handler"});
  }
}

}  // namespace

Error lost_piece(const Instance& piece) {
  return {Errc::fenced,
          "the owner of piece " + std::to_string(piece.number) + " of \"" + piece.kind +
              "\" has given it up or lost it during the call",
          Outcome::maybe};
}

void Exchange::dispatch(const std::shared_ptr<IncomingCallState>& call) {
  const auto refuse = [&](const Error& why) { answer(call, frame_of(Frame::Kind::refusal, why)); };
  if (is_over_) return refuse({Errc::closed, "is closing"});
  if (call->is_cancelled || (call->deadline != time_never && call->deadline <= host_.now()))
    return refuse({Errc::timed_out, "had no time to start the call"});
  std::shared_ptr<const CallHandler> handler;
  {
    const std::lock_guard lock(handlers_mutex_);
    if (const auto found = handlers_.find(call->head.handler); found != handlers_.end())
      handler = found->second;
  }
  if (!handler) return refuse({Errc::not_found, "serves no \"" + call->head.handler + "\""});
  if (call->head.claim) {
    auto piece = roster_.admit(*call->head.claim);
    if (!piece) return refuse(piece.error());
    call->piece = *std::move(piece);
    call->piece->begin_call();
    call->on_piece_stop.emplace(call->piece->stop_token(), [weak = std::weak_ptr(call)] {
      const auto open = weak.lock();
      const auto self = open ? open->exchange.lock() : nullptr;
      if (!self || open->is_answered) return;
      self->respond(open, lost_piece(*open->piece));
      open->stop.request_stop();
    });
  }
  if (call->head.has_streams) {
    soon([this, call] {
      if (sides_) sides_->callee.on_started(*call);
    });
  }
  // The continuation keeps the handler, whose captures a coroutine may still use.
  run_handler(*handler, IncomingCallState::handle(call))
      .then([call, handler](Result<Bytes> result) {
        if (const auto self = call->exchange.lock()) self->respond(call, std::move(result));
      });
}

void Exchange::respond(const std::shared_ptr<IncomingCallState>& call, Result<Bytes> result) {
  if (call->is_answered.exchange(true)) return;
  if (call->piece && !call->piece->is_certain(host_.now())) result = lost_piece(*call->piece);
  if (result && result->size() > call_body_size_max) {
    result = Error{Errc::too_large, "a response has at most " +
                                        std::to_string(call_body_size_max >> 20) +
                                        " MiB; write more to a call from `open_call`"};
  }
  if (result) {
    answer(call, {.kind = Frame::Kind::response, .data = *std::move(result)});
  } else {
    Error why = std::move(result).error();
    why.outcome = Outcome::maybe;
    answer(call, frame_of(Frame::Kind::failure, why));
  }
  if (call->piece) call->piece->end_call();
}

void Exchange::answer(const std::shared_ptr<IncomingCallState>& call, Frame frame) {
  soon([this, call, frame = std::move(frame)]() mutable {
    if (sides_) sides_->callee.answer(*call, std::move(frame));
  });
}

}  // namespace cluster::work
