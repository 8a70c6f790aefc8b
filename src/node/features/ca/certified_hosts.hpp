// Keeps the hosts at which a node's agent is reached in the node's certificate. Node thread only.
#pragma once

#include <string>

#include "cluster/agent.hpp"
#include "cluster/types.hpp"
#include "runtime/host.hpp"

namespace cluster::pki {
class Holder;
}

namespace cluster::node {

class CertifiedHosts {
 public:
  // All arguments must outlive this object.
  CertifiedHosts(runtime::Host& host, pki::Holder& holder, const Agent& agent)
      : host_(host), holder_(holder), agent_(agent) {}

  void check();  // Call it regularly.

 private:
  runtime::Host& host_;
  pki::Holder& holder_;
  const Agent& agent_;
  std::string complete_;  // This certificate names all requested hosts.
  Time retry_at_{};
  Duration pause_{};  // Zero until the first request for the missing hosts.
};

}  // namespace cluster::node
