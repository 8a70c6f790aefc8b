// Passes the joins and renewals of those who cannot reach the leader on to it. Node thread only.
#pragma once

#include <functional>
#include <map>
#include <optional>

#include "api/pki/records.hpp"
#include "runtime/transport.hpp"

namespace cluster::pki {

class RenewalForwarder final : private runtime::SessionHandler {
 public:
  using SessionId = runtime::SessionId;
  using IsMaster = std::function<bool(SessionId)>;  // The lane itself verifies nobody.
  // Gets none if the leader has not responded.
  using Respond = std::function<void(SessionId agent, std::optional<Response>)>;

  RenewalForwarder(runtime::Transport&, IsMaster, Respond);
  RenewalForwarder(const RenewalForwarder&) = delete;
  RenewalForwarder& operator=(const RenewalForwarder&) = delete;
  ~RenewalForwarder() override;

  void forward(SessionId agent, Request, const Endpoint& leader);
  void cancel(SessionId agent);

 private:
  struct Call {
    SessionId agent;
    Request request;
    bool is_sent = false;
  };

  void on_open(SessionId, const Endpoint&) override;
  void on_message(SessionId, Bytes) override;
  void on_close(SessionId, const Error&) override;
  void finish(SessionId, std::optional<Response>);

  runtime::Transport& transport_;
  const IsMaster is_master_;
  const Respond respond_;
  std::map<SessionId, Call> calls_;  // By the session with the leader.
};

}  // namespace cluster::pki
