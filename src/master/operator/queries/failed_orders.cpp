#include "master/operator/queries/failed_orders.hpp"

#include "api/wire/access_messages.hpp"
#include "api/wire/acme_names.hpp"
#include "base/text/lower_case.hpp"

namespace cluster::operators {

std::map<std::string, std::string> find_failed_orders(const ClusterState& state,
                                                      const std::vector<std::string>& hosts) {
  const std::string all = wire::acme_secrets;
  const auto& secrets = state.secrets();
  std::map<std::string, std::string> failed;
  for (auto at = secrets.lower_bound(all); at != secrets.end() && at->first.starts_with(all);) {
    const std::string ca = at->first.substr(0, at->first.find('/', all.size()));
    for (const std::string& written : hosts) {
      const std::string host = lower_case(written);
      if (secrets.contains(ca + "/" + wire::acme_failures + host) &&
          secrets.contains(ca + "/" + wire::acme_orders + host))
        failed[host] = ca.substr(all.size()) + "/";
    }
    at = secrets.lower_bound(ca + "0");  // The character '0' follows '/'.
  }
  return failed;
}

}  // namespace cluster::operators
