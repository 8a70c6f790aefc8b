// Serves the enrollment lane of a master. Each master greets newcomers and tells holders when the
// trust changes; changes go to the leader. Node thread only.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "master/control/host.hpp"
#include "master/controllers/pki/authority/host_lookups.hpp"
#include "master/controllers/pki/authority/leader.hpp"
#include "master/controllers/pki/authority/renewal_forwarder.hpp"
#include "master/replica/driver.hpp"
#include "runtime/transport.hpp"

namespace cluster::pki {

struct SharedSecret;

class Service final : private runtime::SessionHandler {
 public:
  // Requests go to the `Leader` among the controllers.
  Service(runtime::ListenerId, master::ControllerParts, const master::ControllerHost&);
  Service(const Service&) = delete;
  Service& operator=(const Service&) = delete;
  ~Service() override;

 private:
  using SessionId = runtime::SessionId;

  struct Session {
    std::string from{};
    std::string key{};
    Time deadline{};
    bool is_stranger = true;  // Its key has no identity, as far as this session has shown.
    bool is_busy = false;     // A request is open.
    bool is_greeted = false;
    bool has_passed_barrier = false;       // With its last watch.
    std::optional<std::string> watched{};  // The version of the trust that it has.
  };

  void on_open(SessionId, const Endpoint& peer) override;
  void on_message(SessionId, Bytes) override;
  void on_close(SessionId, const Error&) override;
  void on_applied(const std::vector<ClusterEvent>&);
  void on_alarm();
  Response greeting_for(const Session&);
  bool is_master(SessionId) const;
  void pass_to_leader(SessionId, const Request&, ResolvedNames);
  void watch(SessionId, const Request&);
  void on_barrier(SessionId, const Request&, bool is_passed);
  Response news_for(const Session&, const std::string& version);
  void respond(SessionId, Response);
  void forget_stranger(Session&);
  void drop(SessionId);
  Response redirect();

  const master::ControllerParts parts_;
  const master::ControllerHost& controllers_;
  runtime::ListenerId listener_;
  std::map<SessionId, Session> sessions_;
  std::multiset<std::string> strangers_;              // Their addresses.
  const std::shared_ptr<const SharedSecret> secret_;  // It may be null.
  Root endorsed_;                                     // The secret has signed this one last.
  CurrentTrust trust_;
  HostLookups lookups_;
  RenewalForwarder forwarder_;
  Time leaderless_since_ = time_never;
  std::unique_ptr<runtime::Alarm> alarm_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::pki
