// Lets the threads of optional APIs use the master, whose parts live on the node thread.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "client/call.hpp"
#include "client/connection.hpp"
#include "cluster/client.hpp"
#include "node/gateway/http_api.hpp"
#include "node/gateway/stream_guard.hpp"

namespace cluster::hosting {

class MasterAccess {
 public:
  MasterAccess(const gateway::MasterParts&, gateway::AdmissionRules, std::optional<Tls>);

  // These are for the node thread.
  void leave();  // Ends all calls. Later ones fail with `closed`.
  void close_idle_clients();
  gateway::MasterStreamGuard& streams() { return *streams_; }  // Valid until `leave`.
  // Returns a client that finds the leader from any master. The requests of one caller share its
  // connections and its exec sessions, as long as somebody keeps the pointer.
  Result<std::shared_ptr<Client>> client_for(const Caller& sender, bool is_plain);
  // Returns a client that works while this master leads, and sends only what `is_clean_up` allows.
  Client clean_up_client(const std::string& project);

  // These block, and are for other threads. `f(parts)` runs on the node thread.
  template <class F, class R = std::invoke_result_t<F, const gateway::MasterParts&>>
  R with_master(F f) const {
    R result = Error{Errc::closed, "the master is stopping"};
    runtime::run_on_node(host_, [&] {
      if (parts_) result = f(*parts_);
    });
    return result;
  }
  // Waits until this master knows all grants, tokens and projects, also through a failover.
  Result<void> catch_up(const std::stop_token&) const;

  // These are for any thread.
  calls::Call keys() const { return {keys_, {}, {}}; }
  const gateway::AdmissionRules& rules() const { return rules_; }
  const std::optional<Tls>& tls() const { return tls_; }
  const Logger& logger() const { return logger_; }

 private:
  struct CachedClient {
    std::shared_ptr<Client> client;
    Time used_at;
  };
  std::shared_ptr<calls::Connection> connect(ClientOptions, const calls::Connection::MakeBackend&);
  std::unique_ptr<calls::Backend> trusted_backend() const;

  runtime::Host& host_;
  const gateway::AdmissionRules rules_;
  const std::optional<Tls> tls_;
  const Logger logger_;
  std::optional<gateway::MasterParts> parts_;
  std::unique_ptr<gateway::MasterStreamGuard> streams_;
  std::vector<std::weak_ptr<calls::Connection>> connections_;
  const std::shared_ptr<calls::Connection> keys_;
  std::map<std::pair<std::string, bool>, CachedClient> clients_;  // By token and `is_plain`.
};

// Returns the token that a connection with the master's certificate sends to act as `sender`.
std::string token_over_tls(const Caller& sender);

}  // namespace cluster::hosting
