#include "adapters/chronos/http_api.hpp"

#include <utility>

#include "adapters/chronos/api.hpp"
#include "adapters/marathon/leader_api.hpp"

namespace cluster::chronos {

std::unique_ptr<gateway::HttpApi> make_http_api() {
  return marathon::make_leader_api(
      is_chronos_path,
      [](const gateway::MasterParts& parts, const gateway::ApiContext& context,
         std::function<gateway::LeaderNews()> leader) -> std::unique_ptr<marathon::LeaderApi> {
        return std::make_unique<ChronosApi>(parts, context.admission, context.http,
                                            std::move(leader));
      });
}

}  // namespace cluster::chronos
