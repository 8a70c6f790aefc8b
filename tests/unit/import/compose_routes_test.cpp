// Tests the ingress routes that Compose files declare.
#include "api/model/service.hpp"
#include "tests/unit/import/imported.hpp"

namespace cluster::importing {
namespace {

Converted convert_routed_service(const std::string& fields) {
  return convert("services:\n  web: {image: web, " + fields + "}\n");
}

TEST_CASE("the extension and the labels of Compose declare the same routes", "[import]") {
  const std::string labels =
      "labels: ['cluster.expose.host=a.test, b.test', cluster.expose.sticky=true, "
      "cluster.expose.db.tcp=5432, cluster.expose.db.port=81]";
  const std::string extension =
      "x-cluster: {expose: [{host: [a.test, b.test], sticky: true}, {tcp: 5432, port: "
      "'${P:-81}'}]}";
  for (const std::string& fields : {extension, labels, "deploy: {" + labels + "}"}) {
    const Converted web = convert_routed_service("ports: ['8080:80'], " + fields);

    CHECK(ingress_routes(web.file("web").service) ==
          std::vector<ExposeSettings>{{.hosts = {"a.test", "b.test"}, .sticky = true},
                                      {.port = "tcp81", .tcp = 5432}});
    CHECK(web.only().settings.network.ports ==
          std::vector<PortMapping>{{.port = 80}, {.name = "tcp81", .port = 81}});
    CHECK(web.imported.remarks.empty());
  }
}

TEST_CASE("a route of Compose finds its port on the host's network", "[import]") {
  const Converted web = convert_routed_service(
      "network_mode: host, expose: [9000, 8000], x-cluster: {expose: {port: 9000}}");

  CHECK(web.file("web").service.expose.value().port == "tcp9000");
  CHECK(web.only().settings.network.ports.at(1).name == "tcp9000");
}

TEST_CASE("an invalid route of Compose is reported and not published", "[import]") {
  for (const auto& [fields, reason] : std::map<std::string, std::string>{
           {"x-cluster: {expose: {host: a.test}}", "expose.port"},
           {"x-cluster: {expose: {port: 65536}}", "expose.port"},
           {"x-cluster: {expose: {port: 80, host: ''}}", "expose.host"},
           {"x-cluster: {expose: {port: 80, host: null}}", "expose.host"},
           {"x-cluster: {expose: {port: 80, allow_addresses: ''}}", "allow_addresses"},
           {"x-cluster: {expose: {port: 80, auht: x}}", "auht"},
           {"x-cluster: {expose: [80]}", "write an object"},
           {"x-cluster: {routes: {port: 80}}", "is not known"},
           {"labels: [cluster.expose.port=80, cluster.expose.auth=alice]", "expose.auth"},
           {"labels: [cluster.expose.port=80], network_mode: none", "no network"},
           {"labels: [cluster.expose.port=80], deploy: {mode: replicated-job}", "batch"}}) {
    INFO(fields);
    const Converted web = convert_routed_service(fields);

    CHECK(web.says(reason));
    CHECK_FALSE(web.file("web").service.expose);
  }
}

}  // namespace
}  // namespace cluster::importing
