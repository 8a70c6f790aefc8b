#include "node/gateway/web/lists/instances.hpp"

#include <utility>

#include "cluster/text.hpp"
#include "master/operator/queries/instance_rows.hpp"
#include "master/operator/service.hpp"

namespace cluster::gateway {

void serve_instances(const MasterParts& parts, const WebCall& call) {
  wire::GetInstances request{.service = call.path.at(1), .cursor = call.parameter("cursor")};
  if (const std::string wait = call.parameter("wait"); !wait.empty()) {
    auto duration = parse_duration(wait);
    if (!duration) return call.refuse(Errc::invalid_argument, "wait: " + duration.error().context);
    request.wait = *duration;
  }
  parts.operators.handle(
      call.request_for(std::move(request)), [call](const wire::AdminBody& answer) {
        if (const auto* instances = answer.get_if<wire::InstanceRows>()) {
          // A cursor consists of hexadecimal digits.
          return call.respond("{\"cursor\":\"" + instances->cursor +
                              "\",\"instances\":" + operators::json_of(*instances) + "}");
        }
        if (const auto* failure = answer.get_if<wire::Failure>()) {
          return call.refuse(failure->error);
        }
        call.refuse(Errc::no_leader, "this master has stopped leading");
      });
}

}  // namespace cluster::gateway
