#include "client/doctor/acme_findings.hpp"

#include <fmt/format.h>

#include <map>
#include <string>

#include "api/wire/access_messages.hpp"
#include "api/wire/acme_names.hpp"
#include "api/wire/service_messages.hpp"
#include "cluster/text.hpp"

namespace cluster::calls {
namespace {

constexpr std::size_t acme_reasons_max = 10;  // Each takes a request.

Finding finding_of_order(const std::string& host, const std::string& ca, const std::string& why) {
  return {
      .severity = FindingSeverity::broken,
      .what = fmt::format("Ordering a certificate for {} fails: {}.", host, for_terminal(why)),
      .todo = {fmt::format("Check that port 80 of {} leads to an ingress of this cluster.", host),
               fmt::format("The pauses between attempts grow to four hours. `cluster secrets "
                           "remove {}{}{}{}` orders it again at once.",
                           wire::acme_secrets, ca, wire::acme_orders, host)}};
}

}  // namespace

Op<std::vector<Finding>> check_acme_orders(Call call) {
  std::vector<Finding> findings;
  wire::GetAcmeSecret reason;
  const wire::GetInstances request{.exposed = true, .routes = true};
  const auto routes = co_await call.ask<wire::InstanceRows>(request);
  if (!routes) co_return routes.error();
  std::map<std::string, std::string> failed;
  for (const wire::ExposedService& route : routes->exposed)
    failed.insert(route.failed_orders.begin(), route.failed_orders.end());
  bool may_read = true;
  for (const auto& order : failed) {
    std::string why = "the log of the ingress says why";
    if (may_read && findings.size() < acme_reasons_max) {
      reason.name = order.second + wire::acme_failures + order.first;
      const auto stored = co_await call.ask<wire::AcmeSecret>(reason);
      may_read = stored.has_value();
      if (stored) why = stored->value.view();
    }
    findings.push_back(finding_of_order(order.first, order.second, why));
  }
  co_return findings;
}

}  // namespace cluster::calls
