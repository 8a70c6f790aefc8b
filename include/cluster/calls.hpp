// Calls between the copies of a program. `Work` and `WorkKind` (cluster/work.hpp) make and serve
// them, on the node's port and with its identity.
//
//   work.serve("shout", [](IncomingCall call) -> Op<Bytes> { co_return to_upper(call.body()); });
//   Op<Bytes> a = work.call("10.0.0.7:7400", "shout", Bytes("hello"));   // A copy, by its name.
//   Op<Bytes> b = shards.call("some key", "shout", Bytes("hello"));      // The key's owner.
//
// A handler runs at most once for each call. A call is repeated only while it certainly has not
// run, such as during a move of its piece. After an error, `Outcome::not_applied` means that the
// handler never ran and never will. Calls do not go through the log, and have no order.
//
// Threads: every method may be called from any thread. Handlers run where the runtime delivers, so
// they must not block; they may complete their `Op` later, on any thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>

#include "cluster/keys.hpp"
#include "cluster/op.hpp"
#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster {

class IncomingCallState;  // Internal.
class OutgoingCallState;

// The limit of a body and of a response. `open_call` carries any amount of data in parts.
inline constexpr std::size_t call_body_size_max = std::size_t{256} << 20;
// The timeout of `call` if its options have none. `open_call` has none by default.
inline constexpr Duration call_timeout_default = std::chrono::seconds(30);

// A call as its handler sees it. Copies of the object refer to the same call.
class IncomingCall {
 public:
  const Bytes& body() const;
  const std::string& caller() const;  // The name of the calling copy.
  // In a call to an owner: the key, its piece, and the piece's token. Otherwise empty and 0.
  const std::string& key() const;
  std::uint32_t piece() const;
  Revision token() const;

  // Is triggered when nobody will get the response: the caller has cancelled, timed out or
  // disappeared, or this copy has lost the piece.
  std::stop_token cancel() const;
  // Returns options for further calls, which end together with this one.
  CallOptions nested() const;

  // These two work as in `OutgoingCall`. If the caller has used `call`, there is nothing to read,
  // and `write` fails.
  Op<std::optional<Bytes>> read() const;
  Op<void> write(Bytes data) const;

 private:
  friend class IncomingCallState;
  explicit IncomingCall(std::shared_ptr<IncomingCallState>);
  std::shared_ptr<IncomingCallState> state_;
};

// Its result is the response. An error reaches the caller with `Outcome::maybe`.
using CallHandler = std::function<Op<Bytes>(IncomingCall)>;

// A call with a stream of bytes in each direction, between its body and its response.
class OutgoingCall {
 public:
  OutgoingCall(OutgoingCall&&) noexcept;
  OutgoingCall& operator=(OutgoingCall&&) noexcept;
  ~OutgoingCall();  // Cancels the call, unless `response` was called.

  // Completes when the other end has room for the data, so a writer that waits for each write needs
  // little memory. Only the response shows that the data has arrived.
  Op<void> write(Bytes data);
  void finish();  // Tells the handler that nothing follows the earlier writes.
  // Yields the next bytes that the other end has written, which need not be those of one write, and
  // none after the last. A stream that is cut short ends with an error instead.
  Op<std::optional<Bytes>> read();
  // Calls `finish`, and yields the handler's result. Call it once. A handler that writes waits for
  // `read`.
  Op<Bytes> response();

 private:
  friend class OutgoingCallState;
  OutgoingCall(std::shared_ptr<OutgoingCallState>, Op<Bytes> response);
  std::shared_ptr<OutgoingCallState> state_;
  std::optional<Op<Bytes>> response_;
};

}  // namespace cluster
