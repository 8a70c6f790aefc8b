// Tests who gets the hosts and ports of ingress routes, and what ingresses are told.
#include "api/model/password_cost.hpp"
#include "master/operator/queries/instance_rows.hpp"
#include "master/service_rules/route_claims.hpp"
#include "tests/catch.hpp"
#include "tests/unit/services/world.hpp"

namespace cluster::operators {
namespace {

struct RouteWorld : services::ServiceWorld {
  JobSpec site(const std::string& name, const std::string& role) {
    JobSpec spec = job(name, "run", 1);
    spec.stages.front().resources = Resources::parse("cpus:1;ports:[31000-31000]").value();
    spec.stages.front().settings.role = role;
    return spec;
  }
  // Returns the reason of a refusal.
  std::string route(const std::string& name, const std::string& role,
                    const ExposeSettings& expose) {
    return deploy(site(name, role), {.expose = expose});
  }
  // Returns the services whose routes an ingress would serve.
  std::string served(std::uint32_t part = 0, std::uint32_t parts = 0) {
    const InstanceSources sources{
        .state = state,
        .status_of = [this](const TaskRecord& task) { return status_of(task); },
        .has_reported = [](const AgentId&) { return true; },
        .address_of = [](const AgentRecord&) { return std::string("10.0.0.1"); }};
    const InstanceList list =
        list_instances(sources, {.exposed = true, .routes = true, .part = part, .parts = parts},
                       registry::CallerRights::everything());
    std::string names;
    for (const wire::ExposedService& one : list.rows.exposed) {
      if (one.problem.empty()) names += one.service + " ";
    }
    return names;
  }
};

TEST_CASE("a host is shared only while its owner consents", "[operator][ingress]") {
  RouteWorld world;
  const ExposeSettings plain{.hosts = {"shop.example.org"}};
  REQUIRE(world.route("shop", "sales", plain) == "");
  CHECK_THAT(world.route("blog", "press", {.hosts = {"SHOP.example.org"}, .path = "/blog"}),
             Catch::Contains("belongs to role:sales") && Catch::Contains("role:press"));

  REQUIRE(world.route("shop", "sales", {.hosts = plain.hosts, .share_with = {"role:press"}}) == "");
  CHECK(world.route("blog", "press", {.hosts = plain.hosts, .share_with = {"role:ads"}}) == "");
  CHECK(world.route("banner", "ads", plain) != "");
  CHECK(world.route("canary", "sales", plain) == "");
  CHECK(world.served() == "blog canary shop ");

  // The host stays with the role, although its remaining service came after the guest.
  REQUIRE(world.route("shop", "sales", {.hosts = {"other.example.org"}}) == "");
  CHECK(world.served() == "canary shop ");
  // A part of the list respects the claims of the other parts.
  std::multiset<std::string> parts;
  for (std::uint32_t part = 0; part < 30; ++part) parts.insert(world.served(part, 30));
  parts.erase("");
  CHECK(parts == std::multiset<std::string>{"canary ", "shop "});
}

TEST_CASE("wildcards and paths own what is below them, except for fallbacks",
          "[operator][ingress]") {
  RouteWorld world;
  REQUIRE(world.route("early", "b", {.hosts = {"early.example.org"}}) == "");
  REQUIRE(world.route("wild", "a", {.hosts = {"*.example.org", "*.net"}}) == "");
  REQUIRE(world.route("all", "a", {}) == "");
  REQUIRE(world.route("api", "a", {.path = "/api"}) == "");
  CHECK(world.route("x", "b", {.hosts = {"x.y.example.org"}}) != "");
  CHECK(world.route("x", "b", {.path = "/%61pi/v2"}) != "");
  CHECK(world.route("x", "b", {}) != "");
  CHECK(world.route("x", "b", {.path = "/apis"}) == "");
  CHECK(world.route("y", "b", {.hosts = {"early.example.org", "example.net"}}) == "");
}

TEST_CASE("a TCP port has one service, also among published ports", "[operator][ingress]") {
  RouteWorld world;
  const auto publish = [&](const std::string& name, std::uint16_t port) {
    JobSpec spec = world.site(name, "a");
    spec.stages.front().settings.network.mode = NetworkMode::cluster;
    spec.stages.front().settings.network.publish = {{.port = port, .target = 80}};
    return world.deploy(spec);
  };
  REQUIRE(world.route("orders", "a", {.tcp = 5555}) == "");
  REQUIRE(publish("web", 3000) == "");
  CHECK_THAT(world.route("analytics", "a", {.tcp = 5555}), Catch::Contains("service orders"));
  CHECK_THAT(world.route("analytics", "a", {.tcp = 3000}), Catch::Contains("service web"));
  CHECK_THAT(publish("analytics", 5555), Catch::Contains("service orders"));
  CHECK_THAT(publish("analytics", 3000), Catch::Contains("service web"));
  REQUIRE(world.route("orders", "a", {.tcp = 5556}) == "");
  CHECK(world.route("analytics", "a", {.tcp = 5555}) == "");
}

TEST_CASE("of two deployments that pass the check together, only the first is served",
          "[operator][ingress]") {
  RouteWorld world;
  std::vector<services::ChangedService> changes;
  for (const char* name : {"zebra", "aardvark"}) {
    const wire::DeployRequest request{.job = world.site(name, name),
                                      .settings = {.expose = ExposeSettings{.hosts = {"a.org"}}}};
    world.wall += std::chrono::milliseconds(1);
    changes.push_back(
        services::deploy(world.state, nullptr, request, {"test", world.wall}).value());
  }
  for (const auto& change : changes) {
    world.apply(SetDocument{.name = document_of_service(change.record.name),
                            .value = Bytes(to_json(change.record)),
                            .jobs = change.jobs,
                            .at = world.wall});
  }
  CHECK(world.served() == "zebra ");
}

TEST_CASE("services of earlier versions keep sharing their host", "[operator][ingress]") {
  const LostClaims lost = find_lost_claims({{"host:a.org", "a", "role:a"},
                                            {"host:a.org", "b", "role:b"},
                                            {"host:a.org", "c", "role:c", 7}});
  REQUIRE(lost.size() == 1);
  CHECK(lost.contains({"c", "host:a.org"}));
}

TEST_CASE("expensive hashes and malformed networks are refused", "[operator][ingress]") {
  for (const char* hash : {"$6$s$h", "$5$rounds=20000$s$h", "$2y$10$h", "$y$j9T$s$h", "$1$s$h",
                           "$6$rounds=656000$s$h", "$2b$12$h", "$2b$17$h", "$7$CU..../....s$h"}) {
    CAPTURE(hash);
    CHECK(password_cost(hash));
  }
  for (const char* hash : {"$6$rounds=99999999999$s$h", "$2b$18$h", "$2b$x$h", "$y$jFT$s$h",
                           "$y$j9T/z$s$h", "$7$GU..../....s$h", ""}) {
    CAPTURE(hash);
    CHECK_FALSE(password_cost(hash));
  }
  for (const char* network : {"10.0.0.0/8", "0.0.0.0/0", "::1", "::/0", "1:2:3:4:5:6:7:8/128"}) {
    CAPTURE(network);
    CHECK(is_client_network(network));
  }
  for (const char* network : {"", "office", "10.0.0", "10.0.0.256", "010.0.0.1", "10.0.0.0/33",
                              "10.0.0.0/", "1::2::3", ":::", "1:2"}) {
    CAPTURE(network);
    CHECK_FALSE(is_client_network(network));
  }
}

}  // namespace
}  // namespace cluster::operators
