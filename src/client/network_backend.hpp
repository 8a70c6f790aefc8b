// Sends the requests of a `Client` on the admin lane. It learns the other masters from those that
// it knows, so that one address is enough to survive a failover.
#pragma once

#include <optional>
#include <vector>

#include "client/connection.hpp"

namespace cluster::calls {

class NetworkBackend final : public Backend {
 public:
  // Without masters and without a socket, requests wait for `add_master`.
  NetworkBackend(runtime::Host&, std::vector<Endpoint> masters, std::optional<Endpoint> socket);

  void add_master(const Endpoint&);
  void set_masters(const std::vector<Endpoint>& masters) {
    masters_ = masters;
    admin_.set_masters(masters);
  }
  void set_home(const std::optional<Endpoint>& home) { admin_.set_home(home); }

  Op<wire::AdminBody> send(admin::Envelope) override;
  std::vector<Endpoint> masters() const override;
  std::optional<Endpoint> socket() const override { return socket_; }

 private:
  void discover_masters(const std::string& token);

  runtime::Host& host_;
  std::vector<Endpoint> masters_;  // Without the discovered ones.
  std::vector<Endpoint> discovered_;
  const std::optional<Endpoint> socket_;
  admin::Client admin_;
  Time discover_at_ = Time::min();
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::calls
