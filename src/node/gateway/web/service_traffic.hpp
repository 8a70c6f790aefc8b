// The connections between services for the web UI's graph: who may open them, and how many the
// agents have counted. Node thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "api/admin/client.hpp"
#include "node/gateway/gateway.hpp"
#include "node/gateway/web/call.hpp"
#include "runtime/host.hpp"

namespace cluster::gateway {

class ServiceTraffic {
 public:
  explicit ServiceTraffic(const MasterParts&);

  // Responds with the services that the caller may see. All callers share the agents' answers for
  // some seconds.
  void respond(const WebCall&);

 private:
  struct Count {
    std::uint64_t connections = 0;
    std::uint64_t errors = 0;
  };
  void ask_agents();
  void take(Result<wire::AdminBody>);
  void finish();
  std::string json_for(const Caller&) const;

  MasterParts parts_;
  admin::Client agents_;
  std::map<std::string, Count> counts_;  // By the names of services.
  std::size_t known_ = 0;                // Agents.
  std::size_t answered_ = 0;
  std::size_t awaited_ = 0;
  Time fresh_until_ = Time::min();
  std::vector<WebCall> waiting_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::gateway
