// Tests that imported routes keep their protections, or are not published.
#include "api/model/service.hpp"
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

std::string backend_manifest(const std::string& name, const std::string& ports = "") {
  return "---\napiVersion: apps/v1\nkind: Deployment\nmetadata: {name: " + name +
         "}\nspec: {template: {metadata: {labels: {app: web, id: " + name +
         "}}, spec: {containers: [{name: c, image: x, ports: [" + ports + "]}]}}}\n";
}

std::string web_service_manifest(const std::string& spec, const std::string& annotations = "") {
  return "---\nkind: Service\nmetadata: {name: web, annotations: {" + annotations + "}}\nspec: {" +
         spec + "}\n";
}

bool stops_deployment(const Converted& result) {
  return std::ranges::any_of(result.imported.remarks, &Remark::is_fatal);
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

TEST_CASE("a restricted LoadBalancer is not published", "[import][ingress]") {
  const auto check = [](bool is_restricted, const std::string& annotations,
                        const std::string& more = "") {
    CAPTURE(annotations, more);
    const Converted result = convert(
        backend_manifest("web") +
        web_service_manifest(
            "type: LoadBalancer, selector: {app: web}, ports: [{port: 80, nodePort: 30080}]" + more,
            annotations));
    CHECK(stops_deployment(result) == is_restricted);
    CHECK(result.only().settings.network.publish.empty() == is_restricted);
    CHECK_FALSE(result.only().settings.network.aliases.empty());
  };
  const std::string beta = "service.beta.kubernetes.io/";
  check(true, beta + "aws-load-balancer-internal: 0.0.0.0/0");
  check(true, beta + "aws-load-balancer-scheme: internal");
  check(true, beta + "aws-load-balancer-type: external");
  check(true, beta + "azure-load-balancer-internal: true");
  check(true, beta + "load-balancer-source-ranges: 10.0.0.0/8");
  check(true, "networking.gke.io/load-balancer-type: Internal");
  check(true, "", ", loadBalancerSourceRanges: [10.0.0.0/8]");
  check(false, beta + "azure-load-balancer-internal: 'false'");
  check(false, beta + "load-balancer-source-ranges: 0.0.0.0/0");
  check(false, beta + "aws-load-balancer-type: external, " + beta +
                   "aws-load-balancer-scheme: internet-facing");
}

TEST_CASE("a Service must select the workload that has its name", "[import][ingress]") {
  const std::string both = backend_manifest("web") + backend_manifest("cache");
  const Converted shadowed = convert(both + web_service_manifest("selector: {id: cache}"));
  CHECK(stops_deployment(shadowed));
  CHECK(shadowed.says("meant for cache; rename the Service"));
  CHECK_FALSE(stops_deployment(convert(both + web_service_manifest("selector: {app: web}"))));
}

TEST_CASE("an Ingress leads to the TCP target port of each workload", "[import][ingress]") {
  const Converted result =
      convert(backend_manifest("a",
                               "{name: quic, containerPort: 81, protocol: UDP}, {name: http, "
                               "containerPort: 81}, {name: admin, containerPort: 82}") +
              backend_manifest("b", "{name: http, containerPort: 82}") +
              backend_manifest("c", "{name: admin, containerPort: 82}") +
              web_service_manifest("selector: {app: web}, ports: [{port: 80, targetPort: http}, "
                                   "{port: 80, protocol: UDP, targetPort: 90}]") +
              ingress_manifest("/"));
  CHECK(result.file("a").service.expose.value().port == "http");
  CHECK(result.file("b").service.expose.value().port == "http");
  CHECK_FALSE(result.file("c").service.expose);

  const Converted same_name =
      convert(backend_manifest("a", "{name: http, containerPort: 81}") +
              web_service_manifest("selector: {app: web}, ports: [{name: http, port: 80}]") +
              ingress_manifest("/"));
  CHECK(same_name.file("a").service.expose.value().port == "port80");
}

}  // namespace cluster::importing
