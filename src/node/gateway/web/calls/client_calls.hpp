// Serves the routes that use `Client`. Each request gets a client of its own, which acts as its
// caller (caller_backend.hpp) and is closed with the response. The requests of an interactive
// command share one (exec_sessions.hpp). Node thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>
#include "node/gateway/gateway.hpp"
#include "node/gateway/web/calls/exec_sessions.hpp"
#include "node/gateway/web/routes.hpp"
#include "runtime/host.hpp"

namespace cluster::gateway {

class ClientCalls {
 public:
  ClientCalls(const MasterParts&, bool is_secure);
  ClientCalls(const ClientCalls&) = delete;
  ClientCalls& operator=(const ClientCalls&) = delete;
  ~ClientCalls();  // Open calls fail with `closed`.

  void start(const WebRoute&, const WebCall&);
  void start(WebChange, const WebCall&);  // It continues if the caller leaves.

 private:
  struct Exchange;
  using ExchangeId = std::uint64_t;

  std::shared_ptr<CallerClient> make_client(ExchangeId, const WebCall&, const WebChange* = nullptr);
  Result<void> call_method(ExchangeId, const WebRoute&, const WebCall&);
  // A stream is sent as one JSON value per line, as fast as its client reads.
  void read_next(ExchangeId);
  void send_value(ExchangeId, Result<std::optional<std::string>>);
  void finish(ExchangeId, Result<std::string>);
  void update_exec_session(const Exchange&, const Result<std::string>&);
  // Returns a function that any thread may call, and that posts `finish`.
  std::function<void(Result<std::string>)> finisher(ExchangeId);

  MasterParts parts_;
  const bool is_secure_;
  // Delivers on the node thread. Cancelled calls keep it alive while they clean up.
  std::shared_ptr<runtime::Host> host_;
  std::map<ExchangeId, std::unique_ptr<Exchange>> open_;
  ExecSessions exec_sessions_;
  ExchangeId last_id_ = 0;
  std::vector<ExchangeId> slow_;  // Their clients have not read what was sent.
  std::unique_ptr<runtime::Alarm> alarm_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::gateway
