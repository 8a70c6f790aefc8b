// link: cluster::proxy
// Turns arbitrary settings of routes into HAProxy's configuration, in which they must add no
// syntax.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "agentlib/network/proxy/ingress/ingress_plan.hpp"
#include "agentlib/network/proxy/ingress/login_queue.hpp"
#include "api/model/password_cost.hpp"
#include "api/model/route_owners.hpp"
#include "base/check.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace cluster;
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  password_cost(text);
  proxy::parse_login_attempt(text);
  is_client_network(text);
  route_prefix(text);
  const auto settings = parse_service_settings(text);
  if (!settings) return 0;
  problem_of(*settings);
  wire::InstanceRows rows;
  for (const ExposeSettings& route : ingress_routes(*settings))
    rows.exposed.push_back({.service = "web", .expose = route});
  const std::string empty = proxy::IngressPlan().configure({}, {}, "1");
  const std::string full =
      proxy::IngressPlan().configure(proxy::choose_services(rows, {}).published, {}, "1");
  for (const char c : {'"', '\'', '#', '\r', '\t', '\0'}) {
    CLUSTER_CHECK(std::ranges::count(full, c) == std::ranges::count(empty, c),
                  "routes add no quotes, comments or control characters");
  }
  return 0;
}

std::vector<std::string> fuzz_corpus() {
  return {"$y$j9T$salt$hash",
          "$7$CU..../....salt$hash",
          "web 10.0.0.1 $2b$12$hash pass word",
          "fd00::1/64",
          R"({"expose":[{"host":["a.org"],"path":"/a%22","strip_path":true},{"tcp":5000}]})",
          R"({"expose":{"protocol":"grpcs","tls_name":"a.org","allow_addresses":["10.0.0.0/8"]}})",
          R"({"expose":{"auth":{"ann":"$6$rounds=9000$salt$0123456789"}}})"};
}
