#include "api/model/commands.hpp"

namespace cluster {

Audited audited(std::string who, std::string what, WallTime at, ClusterCommand command,
                std::string from) {
  return {.who = std::move(who),
          .what = std::move(what),
          .at = at,
          .command = std::make_shared<const AnyCommand>(AnyCommand{std::move(command)}),
          .from = std::move(from)};
}

}  // namespace cluster
