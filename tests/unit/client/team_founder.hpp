// Creates teams without members in an `EmbeddedCluster`, which has no TLS and so no permissions.
#pragma once

#include <string>
#include <utility>

#include "api/wire/access_messages.hpp"
#include "tests/unit/client/intercepted_client.hpp"

namespace cluster::test {

inline Result<TeamInfo> found_team(EmbeddedCluster& cluster, const std::string& name,
                                   const TeamOptions& options = {}) {
  const Client client =
      intercepted_client(cluster, [](admin::Envelope request, calls::Backend& network) {
        if (!request.body.is<wire::CheckAccess>()) return network.send(std::move(request));
        wire::AccessAnswer answer;
        answer.is_enforced = true;
        return Op<wire::AdminBody>::ready(wire::AdminBody(answer));
      });
  value_of(client.project_api().list_teams());  // It waits for the format.
  return client.project_api().create_team(name, options).get();
}

}  // namespace cluster::test
