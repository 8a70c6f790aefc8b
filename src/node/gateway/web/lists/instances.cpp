#include "node/gateway/web/lists/instances.hpp"

#include <utility>

#include "api/lists/service_lists.hpp"
#include "api/lists/tables.hpp"
#include "cluster/text.hpp"
#include "master/operator/service.hpp"
#include "node/gateway/web/response_tables.hpp"

namespace cluster::gateway {

const FieldTable<wire::InstanceRows>& instance_list_table() {
  using Row = wire::InstanceRows;
  static const auto& table = *new FieldTable<Row>(
      "InstanceList", "The running instances of a service.",
      {{"cursor", &Row::cursor},
       {"instances", operators::instances_in, operators::instance_address_table()}});
  return table;
}

void serve_instances(const MasterParts& parts, const WebCall& call) {
  wire::GetInstances request{.service = call.path.at(1), .cursor = call.parameter("cursor")};
  if (const std::string wait = call.parameter("wait"); !wait.empty()) {
    auto duration = parse_duration(wait);
    if (!duration) return call.refuse(Errc::invalid_argument, "wait: " + duration.error().context);
    request.wait = *duration;
  }
  parts.operators.handle(call.request_for(std::move(request)),
                         [call](const wire::AdminBody& answer) {
                           if (const auto* instances = answer.get_if<wire::InstanceRows>()) {
                             return call.respond(instance_list_table().json(*instances));
                           }
                           if (const auto* failure = answer.get_if<wire::Failure>()) {
                             return call.refuse(failure->error);
                           }
                           call.refuse(Errc::no_leader, "this master has stopped leading");
                         });
}

}  // namespace cluster::gateway
