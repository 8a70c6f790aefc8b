// Authorises the requests whose permission depends on the owners of an agent's volumes and tasks.
// Lists keep the rows that the caller may see, and a team manages its own volumes
// (master/state/volume_access.hpp). Node thread only.
#pragma once

#include <functional>
#include <string>

#include "agentlib/access_gate.hpp"
#include "api/wire/admin_body.hpp"
#include "runtime/host.hpp"

namespace cluster::agentlib {

class OwnedRequests {
 public:
  using Answer = std::function<void(Result<wire::AdminBody>)>;
  // Carries out the request without further checks.
  using Serve = std::function<void(Answer)>;

  OwnedRequests(runtime::Host& host, AccessGate& gate, const std::string& agent_directory)
      : host_(host), gate_(gate), directory_(agent_directory + "/volumes") {}

  static bool covers(const wire::AdminBody&);
  // Calls `serve` if the caller is allowed, and `answer` with a refusal or the filtered response.
  void authorise(const Caller&, const wire::AdminBody&, Serve serve, Answer answer);

 private:
  void authorise_list(wire::AccessQuery, const wire::AdminBody&, const Serve&, const Answer&);
  void authorise_change(wire::AccessQuery, const wire::AdminBody&, const Serve&, const Answer&);
  template <class Rows>
  void filter(const wire::AccessQuery&, const Rows&, const Answer&);

  runtime::Host& host_;
  AccessGate& gate_;
  const std::string directory_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::agentlib
