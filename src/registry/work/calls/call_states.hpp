// The objects behind `OutgoingCall` and `IncomingCall`. The program's threads and the node thread
// share them, so each group of members says who uses it.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>

#include "cluster/calls.hpp"
#include "registry/work/calls/routes.hpp"
#include "registry/work/calls/streams.hpp"
#include "registry/work/instance.hpp"
#include "runtime/open_calls.hpp"
#include "runtime/transport.hpp"

namespace cluster {

namespace work {
class Exchange;
}

class OutgoingCallState {
 public:
  static OutgoingCall handle(std::shared_ptr<OutgoingCallState> state, Op<Bytes> response) {
    return OutgoingCall(std::move(state), std::move(response));
  }

  std::weak_ptr<work::Exchange> exchange;  // It is constant.

  // Only the node thread uses these, once the call is passed to it.
  work::Target target;
  std::string handler;
  Bytes body;
  runtime::CallTerms terms;
  Promise<Bytes> response = Promise<Bytes>::none();
  std::unique_ptr<work::Streams> streams;  // Null for a plain call.
  runtime::OpenCall open;                  // Its id is that of the call; 0: it has ended.
  std::size_t body_size = 0;
  std::uint32_t piece = 0;  // As in its latest `Route`.
  Revision token;
  work::CopyId copy;  // The call waits for this copy's session, or was sent on it.
  bool is_sent = false;
  std::string why_unsent;
  Time unserved_since = time_never;  // When a copy first said that it lacks the handler.
};

class IncomingCallState {
 public:
  static IncomingCall handle(std::shared_ptr<IncomingCallState> state) {
    return IncomingCall(std::move(state));
  }

  // These are constant.
  std::weak_ptr<work::Exchange> exchange;
  runtime::SessionId session;
  work::CallId id = 0;
  work::RequestHead head;
  Bytes body;
  std::shared_ptr<const std::string> caller;
  Time deadline = time_never;

  // These are set where the runtime delivers, before the handler runs.
  std::shared_ptr<PieceInstance> piece;  // Null for a call by name.
  std::optional<std::stop_callback<std::function<void()>>> on_piece_stop;

  std::stop_source stop;  // It is triggered where the runtime delivers, as it runs users' code.
  std::atomic<bool> is_cancelled = false;
  std::atomic<bool> is_answered = false;

  // Only the node thread uses these.
  std::unique_ptr<work::Streams> streams;  // Null for a plain call.
  std::optional<work::Frame> answer;       // It waits for the handler's writes.
};

}  // namespace cluster
