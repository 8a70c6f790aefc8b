// The calls of one `Work`. It carries them between three places: the program's threads, the node
// thread with the `Caller` and the `Callee`, and the handlers where the runtime delivers. Each
// crossing takes all that has gathered, with one wake-up.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "registry/work/calls/callee.hpp"
#include "registry/work/calls/caller.hpp"
#include "runtime/inbox.hpp"

namespace cluster::work {

// The keeper answers these questions for the exchange.
struct Roster {
  Caller::FindRoute find_route;               // Node thread.
  std::function<std::set<CopyId>()> present;  // Node thread.
  // Returns the piece if this copy may serve it now; the error completes "the copy X ...". Called
  // where the runtime delivers.
  std::function<Result<std::shared_ptr<Instance>>(const Claim&)> admit;
};

class Exchange : public std::enable_shared_from_this<Exchange> {
 public:
  // Without a port, every call fails with `unsupported`.
  Exchange(runtime::Host&, std::shared_ptr<CallPort>, std::string name, std::string space);

  // Every method may be called from any thread.
  void begin(Roster);
  void end();
  Contact contact() const;  // It has the copy, and the port's endpoint.
  void on_routes();
  const CallPort* port() const { return port_.get(); }

  Result<void> serve(const std::string& name, CallHandler);
  Op<Bytes> call(Target, std::string handler, Bytes body, const CallOptions&);
  OutgoingCall open_call(Target, std::string handler, Bytes body, const CallOptions&);

 private:
  friend class cluster::IncomingCall;
  friend class cluster::OutgoingCall;

  struct Sides {
    explicit Sides(Exchange&);
    Caller caller;
    Callee callee;
    std::unique_ptr<runtime::Alarm> alarm;
    Time armed = time_never;
    Time sweep_at = time_never;
  };

  std::optional<Error> refusal() const;
  Op<Bytes> start(const std::shared_ptr<OutgoingCallState>&, const CallOptions&);
  static std::optional<Error> stream_refusal(const Exchange*);
  template <class Call>
  static Op<std::optional<Bytes>> read(const std::shared_ptr<Call>&);
  template <class Call>
  static Op<void> write(const std::shared_ptr<Call>&, Bytes data);
  // Calls `change(Streams&)` on the node thread, where the streams live.
  template <class Call, class Change>
  void use_streams(std::shared_ptr<Call>, Change);
  void on_streams(OutgoingCallState& call) { sides_->caller.on_streams(call); }
  void on_streams(IncomingCallState& call) { sides_->callee.on_streams(call); }

  void soon(Callback);  // Runs it on the node thread, like the next two.
  void flush();
  void on_time();

  // These are in handlers.cpp.
  void dispatch(const std::shared_ptr<IncomingCallState>&);
  void respond(const std::shared_ptr<IncomingCallState>&, Result<Bytes>);
  void answer(const std::shared_ptr<IncomingCallState>&, Frame);

  runtime::Host& host_;
  const std::shared_ptr<void> host_memory_;
  const std::shared_ptr<CallPort> port_;
  const Hello self_;
  Roster roster_;
  std::atomic<bool> is_over_ = false;
  runtime::Inbox<Callback> inbox_;
  std::mutex handlers_mutex_;
  std::map<std::string, std::shared_ptr<const CallHandler>> handlers_;
  std::unique_ptr<Sides> sides_;  // Node thread only; null after the end.
};

// The error of a call whose receiver has stopped being the owner.
Error lost_piece(const Instance&);

}  // namespace cluster::work
