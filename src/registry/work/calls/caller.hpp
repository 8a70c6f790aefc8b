// The calls that this copy makes. Each waits for a route, then for room at its copy, and then for
// its response. A call that certainly has not run starts again from the first of these. Node thread
// only.
#pragma once

#include <cstddef>
#include <deque>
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

class Caller final : private CallPort::User {
 public:
  using Call = OutgoingCallState;
  using FindRoute = std::function<Result<Route>(const Target&)>;

  // `self` has this copy's id and name. `on_event` is called when `flush` is due.
  Caller(runtime::Host&, CallPort&, Hello self, FindRoute, std::function<void()> on_event);
  ~Caller() override;  // Ends all calls with `closed`.

  void begin(const std::shared_ptr<Call>&);
  void give_up(CallId, Errc why);
  void on_streams(Call&);  // The program has read, written or finished.
  void on_routes();        // They may have changed.
  void on_time(Time now);
  // Ends the sessions with copies that have been absent at several calls in a row.
  void sweep(const std::set<CopyId>& present);
  void flush();

  Time deadline() const { return std::min(open_.deadline(), retry_at_); }
  bool has_sessions() const { return !links_.empty(); }

 private:
  struct Link {
    CopyId copy;
    std::string name;
    runtime::SessionId session;
    bool is_open = false;
    Channel channel{};
    // Ids of calls that have ended may remain here. Large calls wait apart, so that small ones
    // pass.
    std::deque<CallId> small_queue{};
    std::deque<CallId> large_queue{};
    // The callee's bytes for each call that it has not answered, even if that has ended here.
    std::unordered_map<CallId, std::size_t> unanswered{};
    std::size_t unanswered_bytes = 0;
    int absences = 0;
  };

  void on_open(runtime::SessionId, const Hello&) override;
  void on_message(runtime::SessionId, const Bytes&) override;
  void on_close(runtime::SessionId, const Error& why) override;

  Call* find(CallId) const;
  void route(Call&);
  void route_waiting();
  void wait(Call&, std::string why);
  void send_queued(Link&, std::deque<CallId>&);
  bool on_frame(Link&, Frame);
  void on_refusal(Link&, Call&, Error why);
  bool free_room(Link&, CallId);
  void lose(CopyId, const Error& why);
  void end(Call&, Result<Bytes>);

  runtime::Host& host_;
  CallPort& port_;
  const Hello self_;
  const FindRoute find_route_;
  const std::function<void()> on_event_;
  runtime::OpenCalls open_;
  std::unordered_map<CallId, std::shared_ptr<Call>> calls_;
  std::size_t body_bytes_ = 0;
  std::vector<CallId> waiting_;  // These have no route.
  Time retry_at_ = time_never;
  std::map<CopyId, Link> links_;
  std::map<runtime::SessionId, CopyId> copy_of_;
  std::set<CopyId> changed_;  // These links may have something to send.
};

}  // namespace cluster::work
