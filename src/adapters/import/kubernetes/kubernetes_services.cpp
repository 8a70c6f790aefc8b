#include "adapters/import/kubernetes/kubernetes_services.hpp"

#include <algorithm>
#include <initializer_list>
#include <map>
#include <string_view>

#include "adapters/import/kubernetes/kubernetes_pod.hpp"
#include "base/text/lower_case.hpp"
#include "cluster/text.hpp"

namespace cluster::importing::kubernetes {
namespace {

constexpr std::uint32_t service_port_max = 65535;

// Returns the port of the workload's pods, which it declares if necessary; 0: there is none.
std::uint16_t target_port_of(FieldReader<service_port_fields>& in, const ServiceAliasPort& port,
                             Workload& workload) {
  const std::string target = in.text("targetPort");
  const bool is_name = target.find_first_not_of("0123456789") != std::string::npos;
  const auto number =
      static_cast<std::uint16_t>(is_name ? 0 : in.whole("targetPort", port.port, service_port_max));
  const auto known = std::ranges::find_if(workload.ports, [&](const PodPort& one) {
    return (is_name ? one.name == target : one.port == number) && one.protocol == port.protocol;
  });
  if (known != workload.ports.end()) return known->port;
  if (is_name) in.refuse("targetPort", "names no port of the pods");
  if (number != 0)
    workload.ports.push_back({.name = port.name, .port = number, .protocol = port.protocol});
  return number;
}

NetworkSettings& network_of(Workload& workload) {
  return workload.job.job.stages.front().settings.network;
}

bool can_have_aliases(const Workload& workload) {
  return !workload.is_on_host && workload.job.job.kind == JobKind::service;
}

// True if the annotation makes a cloud's load balancer internal, or limits its clients.
bool restricts_load_balancer(std::string_view key, const std::string& value) {
  const auto is_one_of = [&](std::initializer_list<std::string_view> endings) {
    return std::ranges::any_of(endings, [&](std::string_view one) { return key.ends_with(one); });
  };
  if (value.empty()) return false;
  if (is_one_of({"load-balancer-internal", "internal-load-balancer",
                 "load-balancer.oraclecloud.com/internal"}))
    return value != "false";
  if (is_one_of({"load-balancer-source-ranges", "azure-allowed-ip-ranges",
                 "azure-allowed-service-tags", "load-balancer-security-groups",
                 "load-balancer-security-group-prefix-lists"}))
    return value != "0.0.0.0/0";
  return is_one_of({"load-balancer-scheme", "load-balancer-type", "loadbalancer-address-type",
                    "cloud-provider-ip-type"}) &&
         (value == "internal" || value == "intranet" || value == "private");
}

// Reports the annotations that restrict a LoadBalancer, and returns whether it has any.
bool report_balancer_restrictions(const Object& service) {
  const Json metadata = service.value->value("metadata", Json());
  if (!metadata.contains("annotations")) return false;
  Findings ignored;
  const Texts annotations = ObjectReader(metadata, "", ignored).map("annotations");
  const std::string aws = "service.beta.kubernetes.io/aws-load-balancer-";
  const bool has_scheme =
      annotations.contains(aws + "scheme") || annotations.contains(aws + "internal");
  bool is_restricted = false;
  for (const auto& [key, value] : annotations) {
    // These types select AWS's separate controller, whose default scheme is internal.
    const bool is_internal =
        key == aws + "type" && !has_scheme && (value == "external" || value == "nlb-ip");
    if (!is_internal && !restricts_load_balancer(key, lower_case(value))) continue;
    is_restricted = true;
    service.findings->push_back(
        fatal_finding(pointer(service.place + "/metadata/annotations", key),
                      "restricts who can connect, so this Service is not published; make it a "
                      "ClusterIP, or write network.publish with an internal address"));
  }
  return is_restricted;
}

// The name of a job wins over an alias. With several namespaces, pods look up the longer alias.
void report_shadowed_service(const Object& service, const std::vector<std::size_t>& selected,
                             Objects& objects) {
  if (objects.has_namespaces()) return;
  for (std::size_t i = 0; i < objects.workloads().size(); ++i) {
    const Workload& other = objects.workloads()[i];
    if (other.job_name != service.name || !other.is_converted ||
        other.job.job.kind != JobKind::service || std::ranges::count(selected, i) > 0)
      continue;
    service.findings->push_back(fatal_finding(
        service.place + "/metadata/name",
        "is also the name of a " + other.object->kind +
            ", which would get the connections meant for " + objects.name_of(selected.front()) +
            "; rename the Service, or the " + other.object->kind + " if it has no data here yet"));
  }
}

struct SelectedPods {
  std::vector<std::size_t> workloads{};
  std::string index{};  // Not empty: only this pod of one StatefulSet.
};

SelectedPods select_pods(Objects& objects, const std::string& space, Texts selector) {
  const auto name = selector.extract("statefulset.kubernetes.io/pod-name");
  const auto number = selector.extract("apps.kubernetes.io/pod-index");
  if (!name && !number) return {.workloads = objects.select(space, selector)};
  const std::string index =
      number ? number.mapped() : name.mapped().substr(name.mapped().rfind('-') + 1);
  if (!parse_whole_number(index, 0, UINT32_MAX)) return {};
  SelectedPods pods{.index = index};
  for (std::size_t i = 0; i < objects.workloads().size(); ++i) {
    const Workload& one = objects.workloads()[i];
    if (one.object->space == space && one.job.job.stages.front().settings.ordered &&
        std::ranges::includes(one.labels, selector) &&
        (!name || name.mapped() == one.object->name + "-" + index))
      pods.workloads.push_back(i);
  }
  if (pods.workloads.size() != 1) return {};
  return pods;
}

// An alias stands for all instances, so clients get links to the pod's name below an alias.
void link_to_pod(const Object& service, Workload& set, const std::string& index, ServiceAlias alias,
                 Objects& objects) {
  constexpr std::size_t links_max = 100;
  alias.name = "pods." + service.name;
  // Members announce this address to each other, and a virtual one is valid on one machine only.
  alias.headless |= std::ranges::all_of(
      alias.ports, [](const ServiceAliasPort& port) { return port.port == port.target; });
  const std::string target = set.job_name + "-" + index + "." + alias.name;
  for (Workload& client : objects.workloads()) {
    NetworkSettings& network = network_of(client);
    if (network.mode != NetworkMode::cluster) continue;
    if (network.links.size() + 2 > links_max)
      return service.findings->push_back(
          {service.place, "has no DNS name, because over 50 Services select single pods"});
    network.links[service.name + "." + service.space] = target;
    if (client.object->space == service.space) network.links[service.name] = target;
  }
  add_once(network_of(set).aliases, std::move(alias));
}

void report_names_in(const Json& value, const std::string& place, const Objects& objects,
                     Findings& findings) {
  if (value.is_structured()) {
    for (const auto& [key, item] : value.items()) {
      if (key != "metadata" && key != "status")
        report_names_in(item, pointer(place, key), objects, findings);
    }
  }
  if (!value.is_string()) return;
  constexpr std::string_view label_letters = "abcdefghijklmnopqrstuvwxyz0123456789-";
  const auto& text = value.get_ref<const std::string&>();
  for (std::size_t end = text.find(".svc", 1); end != std::string::npos;
       end = text.find(".svc", end + 1)) {
    const std::size_t dot = text.find_last_not_of(label_letters, end - 1);
    if (dot == std::string::npos || dot == 0 || text[dot] != '.') continue;
    const std::size_t begin = text.find_last_not_of(label_letters, dot - 1) + 1;
    const std::string name = text.substr(begin, dot - begin);
    if (name.empty() || objects.namespaces_with_service(name) > 0) continue;
    return findings.push_back(
        {place, "names the host " + name + ", a service that was not converted"});
  }
}

}  // namespace

void ServiceConverter::read(const Object& object) {
  FieldReader<object_fields> in(*object.value, object.place, *object.findings);
  for (const char* field : {"apiVersion", "kind", "metadata"}) in.ObjectReader::take(field);
  FieldReader<service_fields> spec(in, "spec");
  const Texts selector = spec.map("selector");
  const std::string type = spec.text("type", "ClusterIP");
  const bool is_headless = spec.text("clusterIP") == "None";
  const bool routes_unready = spec.truth("publishNotReadyAddresses", false);
  spec.take("ports");
  accept_default(spec, "sessionAffinity", "None");
  accept_default(spec, "internalTrafficPolicy", "Cluster");
  accept_default(spec, "externalTrafficPolicy", "Cluster");
  accept_default(spec, "ipFamilies", Json::array({"IPv4"}));
  accept_default(spec, "ipFamilyPolicy", "SingleStack");
  accept_default(spec, "ipFamilyPolicy", "PreferDualStack");
  if (const std::string name = spec.text("externalName"); !name.empty()) {
    return spec.fatal("externalName", "is " + name + "; give its clients this name");
  }
  std::vector<Workload>& workloads = objects_.workloads();
  const SelectedPods pods = select_pods(objects_, object.space, selector);
  std::vector<std::size_t> selected = pods.workloads;
  std::erase_if(selected, [&](std::size_t i) { return !workloads[i].is_converted; });
  if (selected.empty()) {
    return object.findings->push_back({selector.empty() ? spec.place() : spec.place_of("selector"),
                                       "selects nothing that was converted"});
  }

  report_shadowed_service(object, selected, objects_);
  const bool has_ranges = spec.ObjectReader::has("loadBalancerSourceRanges") &&
                          !object.value->at("spec").at("loadBalancerSourceRanges").empty();
  const bool is_published =
      type == "NodePort" ||
      (type == "LoadBalancer" && !report_balancer_restrictions(object) && !has_ranges);
  const std::string key = object.space + "/" + object.name;
  auto ports = read_ports(spec, selected, is_published && pods.index.empty(), known_[key]);
  if (!pods.index.empty()) {
    known_.erase(key);  // An Ingress would route to all pods.
    if (is_published) spec.refuse("type", "is " + type + ", but single pods are not published");
  }
  for (const std::size_t index : selected) {
    if (!can_have_aliases(workloads[index])) {
      spec.refuse(
          "selector",
          "selects " + workloads[index].job_name +
              ", which does not get the Service's name, because it is a batch or uses hostNetwork");
      continue;
    }
    NetworkSettings& network = network_of(workloads[index]);

    ServiceAlias alias{.name = object.name, .ports = ports[index], .headless = is_headless};
    if (!pods.index.empty())
      return link_to_pod(object, workloads[index], pods.index, alias, objects_);
    network.route_unready = network.route_unready || routes_unready;
    // The pods' search domain resolves a name that several namespaces have.
    if (objects_.namespaces_with_service(object.name) == 1) add_once(network.aliases, alias);
    alias.name += "." + object.space;
    add_once(network.aliases, std::move(alias));
  }
}

ServiceConverter::PortsByWorkload ServiceConverter::read_ports(
    FieldReader<service_fields>& spec, const std::vector<std::size_t>& selected, bool is_published,
    KnownService& known) {
  std::vector<Workload>& workloads = objects_.workloads();
  PortsByWorkload ports;
  spec.each("ports", [&](const Json& item, const std::string& at) {
    FieldReader<service_port_fields> one(item, at, spec.findings());
    ServiceAliasPort port{
        .port = static_cast<std::uint16_t>(one.whole("port", 0, service_port_max)),
        .protocol = one.text("protocol") == "UDP" ? "udp" : "tcp",
        .name = one.text("name")};
    one.take("nodePort");
    std::string publisher;
    for (const std::size_t index : selected) {
      port.target = target_port_of(one, port, workloads[index]);
      if (port.target == 0 || port.port == 0) continue;
      if (port.protocol == "tcp") {
        known.ports[std::to_string(port.port)][index] = port.target;
        if (!port.name.empty()) known.ports[port.name][index] = port.target;
      }
      ports[index].push_back(port);
      if (!can_have_aliases(workloads[index]) || !is_published) continue;
      if (publisher.empty()) {
        publisher = workloads[index].job_name;
        publish(one, spec.text("type"), port, network_of(workloads[index]));
      } else {
        one.refuse("port",
                   "is published only for " + publisher + ", not for " + workloads[index].job_name);
      }
    }
  });
  return ports;
}

// All load balancers share the addresses of the machines, so only one can have a port.
void ServiceConverter::publish(FieldReader<service_port_fields>& in, const std::string& type,
                               const ServiceAliasPort& port, NetworkSettings& network) {
  PublishedPort published{
      .port = static_cast<std::uint16_t>(in.whole("nodePort", 0, service_port_max)),
      .target = port.target,
      .protocol = port.protocol};
  const bool is_balanced =
      type == "LoadBalancer" && published_.emplace(port.port, port.protocol).second;
  if (!is_balanced || published.port != 0) add_once(network.publish, published);
  published.port = port.port;
  if (is_balanced) return add_once(network.publish, std::move(published));
  if (type == "LoadBalancer")
    in.refuse("port", "is that of another LoadBalancer, so it is published like a NodePort");
}

void report_foreign_services(const Objects& objects) {
  for (const Object& object : objects.all()) {
    if (object.kind == "ConfigMap" || Objects::runs_pods(object.kind))
      report_names_in(*object.value, object.place, objects, *object.findings);
  }
}

}  // namespace cluster::importing::kubernetes
