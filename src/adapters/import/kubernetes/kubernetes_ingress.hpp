// Ingresses say where Services are published, which becomes a setting of their jobs.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "adapters/import/kubernetes/kubernetes_objects.hpp"

namespace cluster::importing::kubernetes {

struct KnownService {
  // Maps the name or number of each TCP port to the workloads and their target ports.
  std::map<std::string, std::map<std::size_t, std::uint16_t>> ports{};
};
using KnownServices = std::map<std::string, KnownService>;  // By "NAMESPACE/NAME".

void read_ingress(const Object&, const KnownServices&, Objects&);

}  // namespace cluster::importing::kubernetes
