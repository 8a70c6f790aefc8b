// Tests which services an ingress publishes, and what HAProxy is told about them.
#include "agentlib/network/proxy/ingress/ingress_plan.hpp"

#include "tests/catch.hpp"

namespace cluster::proxy {
namespace {

using Catch::Contains;

const Target here{"10.0.0.1", 31000}, there{"10.0.0.2", 31005};

IngressService service(const std::string& name, ExposeSettings expose,
                       std::vector<Target> targets = {here}) {
  return {.name = name, .expose = std::move(expose), .targets = std::move(targets)};
}

std::string configuration(const std::vector<IngressService>& services,
                          const IngressOptions& options = {}) {
  return IngressPlan().configure(services, options, "7");
}

IngressOptions with_tls() {
  IngressOptions options;
  options.places.https = Endpoint{.host = "0.0.0.0", .port = 8443};
  options.certified = {"shop.example.org", "*.example.net", "no\nhost"};
  return options;
}

}  // namespace

TEST_CASE("an address leads to the targets of its route, in order", "[proxy][ingress]") {
  const wire::ExposedService web{.service = "web",
                                 .targets = {{"10.0.0.2", 31000}, {"10.0.0.1", 31000}}};
  const auto services = choose_services({.exposed = {{.service = "idle"}, web}}, {});
  CHECK(services.refused.empty());
  REQUIRE(services.published.size() == 2);
  CHECK(services.published[0].targets.empty());  // Clients hear that it is not available.
  CHECK(services.published[1].targets ==
        std::vector<Target>{{"10.0.0.1", 31000}, {"10.0.0.2", 31000}});
}

TEST_CASE("the most specific address comes first", "[proxy][ingress]") {
  const std::string text =
      configuration({service("all", {}), service("below", {.hosts = {"*.example.org"}}),
                     service("shop", {.hosts = {"Shop.example.org"}}),
                     service("api", {.hosts = {"shop.example.org"}, .path = "/api/"})});
  CHECK_THAT(text,
             Contains("  use_backend service:api if { var(txn.host) -m str shop.example.org } "
                      "{ var(txn.path) -m beg /api/ }\n"
                      "  use_backend service:shop if { var(txn.host) -m str shop.example.org }\n"
                      "  use_backend service:below if { var(txn.host) -m end .example.org }\n"
                      "  use_backend service:all if TRUE\n"));
  CHECK_THAT(text, Contains("-m beg /api/ }\n  server s1 10.0.0.1:31000\n"));
}

TEST_CASE("services behind one address share its requests by their weights", "[proxy][ingress]") {
  const std::string text =
      configuration({service("new", {.weight = 50}), service("off", {.weight = 0}),
                     service("old", {.weight = 150, .sticky = true})});
  CHECK_THAT(text,
             Contains("if TRUE { req.cook(cluster-old) -m found } { nbsrv(service:old) gt 0 }\n"
                      "  use_backend service:new if TRUE { var(txn.share) -m int lt 250000 } "
                      "{ nbsrv(service:new) gt 0 }\n"
                      "  use_backend service:old if TRUE { var(txn.share) -m int lt 1000000 } "
                      "{ nbsrv(service:old) gt 0 }\n"
                      // One without a ready instance leaves its share to the others.
                      "  use_backend service:new if TRUE { nbsrv(service:new) gt 0 }\n"));
}

TEST_CASE("plain requests are redirected where a certificate allows it", "[proxy][ingress]") {
  const std::string to =
      "location https://%[var(txn.host)]:8443%[pathq] if !{ var(txn.secure) -m bool }";
  CHECK_THAT(configuration({service("web", {})}, with_tls()),
             Contains(to + " { var(txn.certified) -m bool }\n") &&
                 Contains("if { var(txn.host) -m str shop.example.org }") &&
                 Contains("if { var(txn.domain) -m str example.net }") && !Contains("no\nhost"));
  CHECK_THAT(configuration({service("web", {.https_only = true})}, with_tls()),
             Contains(to + "\n"));
  CHECK_THAT(configuration({service("web", {.https_only = false})}, with_tls()),
             !Contains("redirect"));
  CHECK_THAT(configuration({service("web", {})}), !Contains("redirect"));
}

TEST_CASE("each further key has its rule", "[proxy][ingress]") {
  const std::string hash = "$6$salt$0123456789abcdefghijkl";
  const std::string text = configuration({service("web", {.path = "/api",
                                                          .strip_path = true,
                                                          .sticky = true,
                                                          .requests_max = 20,
                                                          .auth = {{"alice", hash}}}),
                                          service("db", {.tcp = 5432})});
  CHECK_THAT(text, Contains("userlist service:web\n  user alice password " + hash + "\n"));
  CHECK_THAT(
      text, Contains("deny_status 429 if { sc_http_req_rate(0) gt 20 }\n") &&
                Contains("  http-request auth realm web if !known !{ http_auth(service:web) }\n") &&
                Contains("  http-request set-path /%[path,bytes(5)]\n"
                         "  cookie cluster-web insert indirect nocache httponly dynamic\n"));
  CHECK_THAT(text, Contains("frontend tcp:5432\n  bind 0.0.0.0:5432\n  maxconn 15000\n"
                            "  default_backend service:db\nbackend service:db\n  server s1 "));
}

TEST_CASE("IPv6 sockets have the options with which a reload finds them", "[proxy][ingress]") {
  IngressOptions options;
  options.places.http = Endpoint{.host = "::1", .port = 80};
  options.places.https = Endpoint{.host = "::", .port = 443};

  CHECK_THAT(configuration({service("db", {.tcp = 5432})}, options),
             Contains("bind [::1]:80 v6only\n") && Contains("bind [::1]:5432 v6only\n") &&
                 Contains("bind [::]:443 v4v6 ssl"));
}

TEST_CASE("a change of instances needs no new configuration, and one of addresses does",
          "[proxy][ingress]") {
  IngressPlan plan;
  plan.configure({service("web", {})}, with_tls(), "1");
  CHECK(plan.change({service("web", {}, {there})}, with_tls()) ==
        "set server service:web/s2 addr 10.0.0.2 port 31005\n"
        "set server service:web/s2 state ready\nset server service:web/s1 state maint\n");
  CHECK_FALSE(plan.change({service("web", {.path = "/x"}, {there})}, with_tls()));
  CHECK_FALSE(plan.change({service("web", {}), service("more", {.path = "/x"})}, with_tls()));
  IngressOptions renewed = with_tls();
  renewed.certificates = "2";
  CHECK_FALSE(plan.change({service("web", {}, {there})}, renewed));
  // If HAProxy refuses the new configuration, the services that it has go on.
  CHECK(plan.change_known({service("web", {}, {}), service("more", {.path = "/x"})}) ==
        "set server service:web/s2 state maint\n");
}

TEST_CASE("users' text cannot leave its place in the configuration", "[proxy][ingress]") {
  const std::string evil = "x\n  use_backend service:bank";
  const std::vector<wire::ExposedService> exposed = {
      {.service = evil},
      {.service = "a", .expose = {.hosts = {evil}}},
      {.service = "b", .expose = {.path = "/" + evil}},
      {.service = "c", .expose = {.auth = {{evil, "$6$salt$0123456789abcdefghijkl"}}}},
      {.service = "d", .expose = {.auth = {{"alice", "$6$salt$0123456789abc " + evil}}}},
      {.service = "e", .expose = {.path = "/a }"}}};
  const auto services = choose_services({.exposed = exposed}, {});
  CHECK_THAT(configuration(services.published),
             !Contains("service:") && Contains("use_backend broken if TRUE"));
  CHECK(services.refused.size() == exposed.size());
}

TEST_CASE("a TCP port belongs to one service, within the range of the ingress",
          "[proxy][ingress]") {
  const auto refused = choose_services({.exposed = {{.service = "a", .expose = {.tcp = 5432}},
                                                    {.service = "b", .expose = {.tcp = 5432}},
                                                    {.service = "c", .expose = {.tcp = 22}},
                                                    {.service = "d", .expose = {.tcp = 8080}}}},
                                       {.http = {.host = "0.0.0.0", .port = 8080}})
                           .refused;
  CHECK(refused.size() == 3);
  CHECK(refused.at("b") == "expose.tcp is 5432, which belongs to service a");
  CHECK_THAT(refused.at("c"), Contains("allows 1024-65535"));
  CHECK_THAT(refused.at("d"), Contains("takes HTTP"));
}

TEST_CASE("HAProxy does not check slow hashes itself", "[proxy][ingress]") {
  const auto with_cost = [](const std::string& cost) {
    const ExposeSettings route{.auth = {{"ann", "$2b$" + cost + "$0123456789abcdefghijkl"}}};
    return configuration(
        choose_services({.exposed = {{.service = "a", .expose = route}}}, {}).published);
  };
  CHECK_THAT(with_cost("10"), Contains("  user ann") && !Contains("lua"));
  CHECK_THAT(with_cost("11"), !Contains("  user ann") && Contains("lua.check_password a "));
}

TEST_CASE("an expensive hash from an older master locks out only its user", "[proxy][ingress]") {
  const std::string slow = "$2b$18$0123456789abcdefghijkl";
  const auto services = choose_services(
      {.exposed = {{.service = "a",
                    .expose = {.path = "/a",
                               .auth = {{"ann", slow}, {"bob", "$6$salt$0123456789abcdefghijkl"}}}},
                   {.service = "b", .expose = {.path = "/b", .auth = {{"ann", slow}}}}}},
      {});
  CHECK(services.refused.size() == 2);
  CHECK_THAT(configuration(services.published),
             !Contains(slow) && Contains("user bob") &&
                 Contains("use_backend broken if { var(txn.path) -m beg /b/ }"));
}

TEST_CASE("equal names in two projects have different backends", "[proxy][ingress]") {
  const auto services =
      choose_services({.exposed = {{.service = "a~web"},
                                   {.service = "b~web"},
                                   {.service = "b~web", .expose = {.path = "/x"}, .index = 1}}},
                      {});
  CHECK_THAT(configuration(services.published), Contains("\nbackend service:a:web\n") &&
                                                    Contains("\nbackend service:b:web\n") &&
                                                    Contains("\nbackend service2:b:web\n"));
}

}  // namespace cluster::proxy
