// Receives operators' requests on the admin lane of a listener, passes them to a handler, and sends
// the responses.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <stop_token>
#include <string>

#include "api/admin/relay/admin_lane.hpp"
#include "master/operator/request.hpp"
#include "master/state/share_ledger.hpp"
#include "runtime/host.hpp"
#include "runtime/transport.hpp"

namespace cluster::operators {

// Whatever exceeds a limit is refused, and never queued.
struct ListenerLimits {
  std::size_t sessions_max = 20'000;
  std::size_t requests_max = 20'000;                // Open requests of one session.
  std::size_t message_size_max = 8u << 20;          // In bytes.
  Duration silence_max = std::chrono::minutes(10);  // A session without requests is closed then.
};

// Used only on the node thread.
class RequestListener final : public relay::AdminLane {
 public:
  using Handler = std::function<void(Request, Reply)>;
  using TakeShare = std::function<Result<registry::ShareHold>(const Caller&)>;  // For a session.

  RequestListener(runtime::Host&, runtime::ListenerId, Handler, ListenerLimits = {},
                  TakeShare = {});
  RequestListener(const RequestListener&) = delete;
  RequestListener& operator=(const RequestListener&) = delete;
  ~RequestListener() override;  // Closes the sessions. Later replies are ignored.

  struct Counts {
    std::uint64_t requests = 0;
    std::uint64_t refused = 0;           // Requests over the limit.
    std::uint64_t sessions_refused = 0;  // Sessions over the limit.
    std::uint64_t protocol_errors = 0;   // Sessions closed because of an invalid message.
  };
  const Counts& counts() const { return counts_; }
  std::size_t sessions() const { return sessions_.size(); }

 private:
  struct Session {
    std::string who;
    Caller caller;
    bool is_plain = false;
    Time heard{};
    std::size_t open = 0;  // Requests without a response.
    std::stop_source gone{};
    registry::ShareHold share{};
  };

  bool accepts_anonymous() const override { return true; }
  void on_open(runtime::SessionId, const Endpoint& peer) override;
  void adopt(runtime::SessionId, const runtime::PeerIdentity&, const Endpoint& peer) override;
  bool has(runtime::SessionId id) const override { return sessions_.contains(id); }
  void on_message(runtime::SessionId, Bytes message) override;
  void on_close(runtime::SessionId, const Error& why) override;
  Reply reply_to(runtime::SessionId, std::uint64_t request);
  void respond(runtime::SessionId, Bytes response);
  void close_silent();

  runtime::Host& host_;
  const runtime::ListenerId listener_;
  const Handler handler_;
  const ListenerLimits limits_;
  const TakeShare take_share_;
  std::map<runtime::SessionId, Session> sessions_;
  std::set<runtime::SessionId> refused_;  // These were told that they exceed their share.
  Counts counts_;
  std::unique_ptr<runtime::Alarm> alarm_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::operators
