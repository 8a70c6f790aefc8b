// Tests which instances a rootless router reaches itself, and which it leaves to HAProxy.
#include "agentlib/network/proxy/rootless/router_routes.hpp"

#include "agentlib/network/proxy/service_plan.hpp"
#include "tests/catch.hpp"

namespace cluster::proxy {
namespace {

wire::InstanceRows rootless_database(const std::string& local_address) {
  return {.rows = {{.service = "db",
                    .task = "db.1",
                    .agent = "b",
                    .address = "192.0.2.2",
                    .ports = {{.port = 31000, .service_port = 5432, .own_port = 5432}},
                    .is_ready = true,
                    .network = "cluster",
                    .local_address = local_address}}};
}

std::vector<KernelRoute> routes_in_router(const RouterRoutes& routes) {
  AddressBook book(*parse_block("127.64.0.0/20"));
  ServicePlan plan(routes.table(), book, DataPath::router, [](const Listener&) { return ""; });
  return plan.update({}).kernel.at(*parse_ipv4("127.64.0.1"));
}

const std::vector<KernelRoute> database_through_haproxy{{.port = all_ports},
                                                        {.port = 5432, .proxy_port = 5432}};

}  // namespace

TEST_CASE("an instance is reached directly once its agent shares the router", "[proxy][rootless]") {
  RouterRoutes routes;
  routes.update(rootless_database("10.112.1.2"), {"a"});
  CHECK(routes_in_router(routes) == database_through_haproxy);

  CHECK(routes.update({.is_change = true}, {"a", "b"}) == std::set<std::string>{"db"});

  CHECK(routes_in_router(routes) ==
        std::vector<KernelRoute>{{.port = all_ports, .targets = {{"10.112.1.2", all_ports}}},
                                 {.port = 5432, .targets = {{"10.112.1.2", 5432}}}});
}

TEST_CASE("an instance without an address keeps its mapped ports", "[proxy][rootless]") {
  RouterRoutes routes;
  routes.update(rootless_database(""), {"b"});
  CHECK(routes_in_router(routes) == database_through_haproxy);
  CHECK(routes.has_unconnected_instances());

  routes.update({.is_change = true, .changed = {"db"}}, {"b"});

  CHECK(!routes.has_unconnected_instances());
}

}  // namespace cluster::proxy
