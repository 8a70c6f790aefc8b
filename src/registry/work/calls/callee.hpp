// The sessions on which other copies call this one, and their open calls. Node thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "registry/work/calls/call_states.hpp"
#include "registry/work/calls/port.hpp"

namespace cluster::work {

class Callee final : private CallPort::User {
 public:
  using Call = IncomingCallState;

  // `on_event` is called when `take_arrived` and `flush` are due.
  Callee(runtime::Host&, CallPort&, const Hello& self, std::function<void()> on_event);
  ~Callee() override;  // Cancels all calls.

  std::vector<std::shared_ptr<Call>> take_arrived() { return std::exchange(arrived_, {}); }
  void on_started(const Call&);  // The handler of a call with streams runs.
  void on_streams(Call&);        // The handler has read or written.
  void answer(Call&, Frame);     // Takes a response, a failure or a refusal.
  // Ends the sessions with copies that have been absent at many calls in a row.
  void sweep(const std::set<CopyId>& present);
  void flush();

  bool has_sessions() const { return !links_.empty(); }

 private:
  struct Link {
    CopyId caller;
    std::shared_ptr<const std::string> name;
    Channel channel{};
    std::unordered_map<CallId, std::shared_ptr<Call>> calls{};
    int absences = 0;
  };

  void on_open(runtime::SessionId, const Hello&) override;
  void on_message(runtime::SessionId, const Bytes&) override;
  void on_close(runtime::SessionId, const Error& why) override;

  Link* link_of(const Call&);
  bool on_frame(runtime::SessionId, Link&, Frame);
  bool on_request(runtime::SessionId, Link&, Frame);
  void cancel(const std::shared_ptr<Call>&, const Error& why);
  void lose(runtime::SessionId, const Error& why);

  runtime::Host& host_;
  CallPort& port_;
  const CopyId self_;
  const std::function<void()> on_event_;
  std::map<runtime::SessionId, Link> links_;
  std::set<runtime::SessionId> changed_;  // These links may have something to send.
  std::vector<std::shared_ptr<Call>> arrived_;
};

}  // namespace cluster::work
