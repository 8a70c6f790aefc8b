// Services become DNS aliases and published ports of the workloads that they select.
#pragma once

#include <set>
#include <string>
#include <utility>

#include "adapters/import/kubernetes/kubernetes_ingress.hpp"
#include "adapters/import/kubernetes/kubernetes_objects.hpp"

namespace cluster::importing::kubernetes {

class ServiceConverter {
 public:
  explicit ServiceConverter(Objects& objects) : objects_(objects) {}

  void read(const Object& service);  // Call it after the workloads were converted.
  const KnownServices& known() const { return known_; }

 private:
  using PortsByWorkload = std::map<std::size_t, std::vector<ServiceAliasPort>>;

  PortsByWorkload read_ports(FieldReader<service_fields>&, const std::vector<std::size_t>& selected,
                             bool is_published, KnownService&);
  void publish(FieldReader<service_port_fields>&, const std::string& type, const ServiceAliasPort&,
               NetworkSettings&);

  Objects& objects_;
  KnownServices known_;
  std::set<std::pair<std::uint16_t, std::string>> published_;  // With their protocols.
};

// Reports variables and arguments that name a Service which is in none of the files.
void report_foreign_services(const Objects&);

}  // namespace cluster::importing::kubernetes
