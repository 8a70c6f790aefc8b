// Tests that imported routes keep their protections, or are not published.
#include "model/service.hpp"
#include "tests/unit/import/imported.hpp"

namespace cluster::importing {
namespace {

const std::string ingress_hash = "$6$salt$0123456789abcdefghijkl";

std::string ingress_manifest(const std::string& path, const std::string& annotations = "") {
  return "---\nkind: Ingress\nmetadata: {name: web, annotations: {" + annotations +
         "}}\nspec: {rules: [{host: a.org, http: {paths: [{path: '" + path +
         "', backend: {service: {name: web, port: {number: 80}}}}]}}]}\n";
}

Converted with_ingresses(const std::string& ingresses) {
  return convert(R"(apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: web, image: web, ports: [{name: http, containerPort: 80}]}]}
---
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{port: 80}]}
---
kind: Secret
metadata: {name: users}
stringData: {auth: 'ann:)" +
                 ingress_hash + "'}\n" + ingresses);
}

Converted with_balancer_labels(const std::string& labels) {
  return convert(
      R"({"id": "web", "cmd": "run", "portDefinitions": [{"name": "a"}, {"name": "b"}], "labels": {"HAPROXY_0_VHOST": "a.org", )" +
      labels + "}}");
}

}  // namespace

TEST_CASE("each path of an Ingress becomes a route with its annotations", "[import][ingress]") {
  const Converted result = with_ingresses(
      ingress_manifest("/*") +
      ingress_manifest(
          "/api(/|$)(.*)",
          "n/rewrite-target: /$2, n/auth-type: basic, n/auth-secret: users, n/backend-protocol: "
          "GRPC, n/whitelist-source-range: '10.0.0.0/8, ::1', k/ingress.class: nginx-internal"));
  CHECK(ingress_routes(result.file("web").service) ==
        std::vector<ExposeSettings>{{.hosts = {"a.org"}, .port = "http"},
                                    {.hosts = {"a.org"},
                                     .path = "/api",
                                     .port = "http",
                                     .strip_path = true,
                                     .auth = {{"ann", ingress_hash}},
                                     .protocol = IngressProtocol::grpc,
                                     .groups = {"internal"},
                                     .allow_addresses = {"10.0.0.0/8", "::1"}}});
}

TEST_CASE("an Ingress whose protection is lost is not published", "[import][ingress]") {
  const std::string annotation =
      GENERATE("n/auth-url: x", "n/auth-type: basic", "n/auth-secret: missing",
               "n/auth-type: digest, n/auth-secret: users", "n/whitelist-source-range: office",
               "t/router.middlewares: x", "n/server-snippet: x", "n/rewrite-target: /public");
  CAPTURE(annotation);
  const Converted alone = with_ingresses(ingress_manifest("/admin", annotation));
  CHECK_FALSE(alone.file("web").service.expose);
  CHECK(alone.says("is not published"));

  const Converted beside =
      with_ingresses(ingress_manifest("/admin", annotation) + ingress_manifest("/"));
  CHECK(ingress_routes(beside.file("web").service).at(0).groups == Lines{"unconverted"});
}

TEST_CASE("the groups and protections of marathon-lb are converted for each port",
          "[import][ingress]") {
  const Converted result =
      with_balancer_labels(R"("HAPROXY_GROUP": "internal", "HAPROXY_1_GROUP": "external",
      "HAPROXY_1_VHOST": "b.org", "HAPROXY_0_BACKEND_NETWORK_ALLOWED_ACL": "10.0.0.0/8 10.1.1.1",
      "HAPROXY_0_AUTH": "realm:ann:)" +
                           ingress_hash + "\"");
  CHECK(ingress_routes(result.file("web").service) ==
        std::vector<ExposeSettings>{{.hosts = {"a.org"},
                                     .port = "a",
                                     .https_only = false,
                                     .auth = {{"ann", ingress_hash}},
                                     .groups = {"internal"},
                                     .allow_addresses = {"10.0.0.0/8", "10.1.1.1"}},
                                    {.hosts = {"b.org"}, .port = "b", .https_only = false}});
}

TEST_CASE("an app whose protection is lost is not published", "[import][ingress]") {
  const std::string label =
      GENERATE(R"("HAPROXY_0_AUTH": "realm:ann:plain")", R"("HAPROXY_0_ENABLED": "false")",
               R"("HAPROXY_0_BACKEND_HTTP_OPTIONS": "http-request deny")",
               R"("HAPROXY_0_BIND_ADDR": "10.0.0.1")");
  CAPTURE(label);
  CHECK_FALSE(
      with_balancer_labels(R"("HAPROXY_GROUP": "external", )" + label).file("web").service.expose);
}

}  // namespace cluster::importing
