#include "adapters/import/kubernetes/kubernetes_ingress.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

#include "adapters/import/kubernetes/kubernetes_ingress_annotations.hpp"
#include "api/model/service.hpp"

namespace cluster::importing::kubernetes {
namespace {

// No ingress serves this group. A path that has lost its protection is put into it, so that a
// shorter path of the same service does not publish it.
constexpr const char* withheld_group = "unconverted";

// Removes an ending that means "and everything below", and returns the rewrite-target that
// strips the remaining prefix.
std::string remove_path_pattern(std::string& path) {
  for (const std::string_view ending :
       {"(/|$)(.*)", "/?(.*)", "/(.*)", "/(.+)", "(.*)", "/.*", "/*"}) {
    if (!path.ends_with(ending)) continue;
    path.resize(path.size() - ending.size());
    if (path.empty()) path = "/";
    const auto groups = std::ranges::count(ending, '(');
    return groups == 0 ? "/" : "/$" + std::to_string(groups);
  }
  return "/";
}

// Routes that differ only in their hosts are merged. Returns false if another route has the
// address.
bool merge_route(const ExposeSettings& route, ServiceSettings& settings) {
  std::vector<ExposeSettings> routes = ingress_routes(settings);
  const auto is_alike = [&](ExposeSettings other) {
    if (other.hosts.empty() != route.hosts.empty()) return false;
    other.hosts = route.hosts;
    other.path = routes_meet(other, route) ? route.path : other.path;
    return other == route;
  };
  for (const ExposeSettings& other : routes) {
    const bool has_host = route.hosts.empty()
                              ? other.hosts.empty()
                              : std::ranges::count(other.hosts, route.hosts.front()) > 0;
    if (has_host && routes_meet(other, route)) return is_alike(other);
  }
  const auto index =
      static_cast<std::size_t>(std::ranges::find_if(routes, is_alike) - routes.begin());
  if (index == routes.size()) {
    add_ingress_route(settings, route);
  } else {
    (index == 0 ? *settings.expose : settings.more_routes[index - 1])
        .hosts.push_back(route.hosts.front());
  }
  return true;
}

void drop_withheld_routes(ServiceSettings& settings) {
  const auto is_withheld = [](const ExposeSettings& route) {
    return std::ranges::count(route.groups, withheld_group) > 0;
  };
  if (!std::ranges::all_of(ingress_routes(settings), is_withheld)) return;
  settings.expose.reset();
  settings.more_routes.clear();
}

class IngressReader {
 public:
  IngressReader(const Object& object, const KnownServices& services, Objects& objects)
      : object_(object), services_(services), objects_(objects) {}

  void read() {
    Findings& findings = *object_.findings;
    FieldReader<object_fields> in(*object_.value, object_.place, findings);
    for (const char* field : {"apiVersion", "kind", "metadata"}) in.ObjectReader::take(field);
    FieldReader<ingress_fields> spec(in, "spec");
    IngressAnnotations annotations = read_ingress_annotations(object_, objects_);
    if (!annotations.route.groups.empty()) spec.ObjectReader::take("ingressClassName");
    if (annotations.has_lost_protection) annotations.route.groups = {withheld_group};
    FieldReader<ingress_backend_fields> otherwise(spec, "defaultBackend");
    if (!otherwise.is_missing()) publish(otherwise, annotations.route);
    spec.each("rules", [&](const Json& rule_value, const std::string& rule_place) {
      FieldReader<ingress_rule_fields> rule(rule_value, rule_place, findings);
      const std::string host = rule.text("host");
      FieldReader<ingress_http_fields> http(rule, "http");
      http.each("paths", [&](const Json& value, const std::string& place) {
        FieldReader<ingress_path_fields> path(value, place, findings);
        if (path.text("pathType") == "Exact") {
          path.note("pathType", "is Exact; the service also gets requests below this path");
        }
        ExposeSettings expose = annotations.route;
        expose.path = path.text("path", "/");
        const bool strips = remove_path_pattern(expose.path) == annotations.rewrite_target;
        expose.strip_path = strips && expose.path != "/";
        if (!strips && !annotations.rewrite_target.empty()) {
          path.fatal("path",
                     "is not published, because rewrite-target does more than remove this prefix");
          expose.groups = {withheld_group};
        }
        if (!host.empty()) expose.hosts.push_back(host);
        FieldReader<ingress_backend_fields> backend(path, "backend");
        publish(backend, std::move(expose));
      });
    });
  }

 private:
  void publish(FieldReader<ingress_backend_fields>& backend, ExposeSettings expose) {
    FieldReader<ingress_service_fields> service(backend, "service");
    if (service.is_missing()) return;
    const std::string name = service.text("name");
    FieldReader<ingress_port_fields> port(service, "port");
    const std::string wanted =
        port.has("name") ? port.text("name") : std::to_string(port.whole("number", 0, 65535));
    const auto known = services_.find(object_.space + "/" + name);
    if (known == services_.end()) {
      return service.refuse("name", "is " + name + ", which names no Service that was converted");
    }
    const auto target = known->second.ports.find(wanted);
    if (target == known->second.ports.end()) {
      return service.refuse("port", "is " + wanted + ", which is no TCP port of the Service");
    }
    if (std::string problem = problem_of(expose); !problem.empty()) {
      return service.fatal("name", "is not published: " + problem);
    }
    for (const auto& [index, number] : target->second) {
      Workload& workload = objects_.workloads()[index];
      expose.port = name_port(workload, number);
      if (!merge_route(expose, workload.job.settings)) {
        service.fatal("name", "is already published at this host and path, with other settings");
      }
    }
  }

  // Returns the name that the port will have.
  static std::string name_port(Workload& workload, std::uint16_t number) {
    // On the machine's network, both protocols of a port have the name of the first.
    const auto port = std::ranges::find_if(workload.ports, [&](const PodPort& one) {
      return one.port == number && (one.protocol == "tcp" || workload.is_on_host);
    });
    if (port == workload.ports.end()) return {};
    const bool is_taken = std::any_of(workload.ports.begin(), port, [&](const PodPort& one) {
      return variable_name(one.name) == variable_name(port->name);
    });
    if (port->name.empty() || is_taken) port->name = "port" + std::to_string(number);
    return variable_name(port->name);
  }

  const Object& object_;
  const KnownServices& services_;
  Objects& objects_;
};

}  // namespace

void read_ingress(const Object& object, const KnownServices& services, Objects& objects) {
  IngressReader(object, services, objects).read();
  const auto from_end = objects.all() | std::views::reverse;
  if (&*std::ranges::find(from_end, "Ingress", &Object::kind) != &object) return;
  // This was the last Ingress, so all routes are known.
  for (Workload& workload : objects.workloads()) drop_withheld_routes(workload.job.settings);
}

}  // namespace cluster::importing::kubernetes
