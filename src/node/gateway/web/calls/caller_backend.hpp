// Carries the requests of a `Client` that acts for the caller of one HTTP request.
//
// This master handles them as that caller's. Agents get a token that stands for the caller
// (master/delegations.hpp). No request goes to an address that the caller has named.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>
#include "api/model/access.hpp"
#include "client/connection.hpp"
#include "node/gateway/gateway.hpp"

namespace cluster::gateway {

// Used on the node thread. The master must outlive it.
class CallerBackend final : public calls::Backend {
 public:
  struct Options {
    bool is_plain = false;   // The caller's request has passed a network in plain text.
    bool is_change = false;  // The caller has asked for no query, so their denials are not audited.
    bool is_dry_run = false;
  };

  // `sender` still has its token, which is verified for each request. `on_deposed` is called when a
  // request needs another leader.
  CallerBackend(MasterParts, Caller sender, Options, std::function<void(Error)> on_deposed);
  ~CallerBackend() override;

  Op<wire::AdminBody> send(admin::Envelope) override;
  std::vector<Endpoint> masters() const override;

 private:
  Op<wire::AdminBody> send_here(admin::Envelope);
  Op<wire::AdminBody> send_to_agent(admin::Envelope);
  Op<wire::AdminBody> send_to_member(admin::Envelope);
  Result<Caller> admit(const wire::AdminBody&) const;
  Op<wire::AdminBody> fail(Error) const;
  admin::Client& network();

  MasterParts parts_;
  const Caller sender_;
  const Options options_;
  const std::function<void(Error)> on_deposed_;
  std::map<AgentId, std::string> delegations_;  // Each token is valid only at its agent.
  // Its connections are not shared, so that agents end its commands when it is destroyed.
  std::optional<admin::Client> network_;
};

}  // namespace cluster::gateway
