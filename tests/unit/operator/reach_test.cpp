// Tests what `cluster why` says about the ways to a service.
#include "api/lists/reach.hpp"

#include "tests/catch.hpp"

namespace cluster::operators {
namespace {

using Lines = std::vector<std::string>;

ReachFacts database() {
  return {.service = "db",
          .network = {.ports = {{.name = "sql", .port = 5432}}},
          .instances = {{.service = "db",
                         .task = "db.1.main.0.1",
                         .hostname = "web-7",
                         .address = "10.0.0.7",
                         .ports = {{.name = "sql", .port = 31002, .service_port = 5432}},
                         .is_ready = true}},
          .agents = {{"a1", "web-7", {{.service = "db", .address = "198.18.0.1", .problem = {}}}}}};
}

}  // namespace

TEST_CASE("a service says where its clients and its instances are", "[operator][reach]") {
  ReachFacts facts = database();
  CHECK(describe_reach(facts) == Lines{"tasks of the cluster reach it at db:5432",
                                       "db.1.main.0.1 listens at 10.0.0.7:31002 on web-7"});

  facts.routes = {{.host = "shop.example.org", .path = "/api", .groups = {"default"}}};
  facts.instances.front().is_ready = false;
  facts.instances.front().index = 0;
  facts.agents.push_back({"a2", "web-8", {{.problem = "haproxy is not installed"}}});
  facts.agents.push_back({"a3", "web-9", {}});
  CHECK(describe_reach(facts) ==
        Lines{"tasks of the cluster reach it at db:5432",
              "the name does not work on web-8: haproxy is not installed",
              "the name does not work on web-9: the agent has not given it an address yet",
              "people outside the cluster reach it through `cluster ingress` at "
              "shop.example.org/api",
              "db.1.main.0.1 listens at 10.0.0.7:31002 on web-7, but is not ready, and has the "
              "name db-0.db:5432",
              "connections end at once, because no instance is ready"});
}

TEST_CASE("clients are told which ports of a service are for datagrams", "[operator][reach]") {
  ReachFacts facts = database();
  facts.network.ports = {{.name = "dns", .port = 53, .protocol = "udp"},
                         {.name = "dns-tcp", .port = 53},
                         {.name = "status"}};
  CHECK(describe_reach(facts).front() == "tasks of the cluster reach it at db:53/udp, db:53");
}

TEST_CASE("people outside find a service by names, a path or a port", "[operator][reach]") {
  CHECK(outside_places({.hosts = {"a.org", "*.b.org"}, .path = "/x"}) ==
        Lines{"a.org/x", "*.b.org/x"});
  CHECK(outside_places({}) == Lines{"/"});
  CHECK(outside_places({.tcp = 5000}) == Lines{"port 5000"});
}

TEST_CASE("a client hears why a name does not lead it to the service", "[operator][reach]") {
  ReachFacts facts = database();
  TaskSettings client;
  CHECK(why_without_name(client, facts).starts_with("it has no image"));
  client.network.names = true;
  CHECK(why_without_name(client, facts).empty());
  client.network.hosts = {{"db", "10.0.0.9"}};
  CHECK(why_without_name(client, facts).ends_with("the address 10.0.0.9"));
  client.network = {.mode = NetworkMode::bridge};
  CHECK(why_without_name(client, facts).empty());
  facts.agents.front().rows.front().address = "127.64.0.1";
  CHECK(why_without_name(client, facts).starts_with("it has a network of its own"));
  client.network.mode = NetworkMode::none;
  CHECK(why_without_name(client, facts) == "its network has the mode \"none\"");
}

}  // namespace cluster::operators
