// Converts the annotations of an Ingress, which are mostly those of ingress-nginx.
#pragma once

#include <string>

#include "adapters/import/kubernetes/kubernetes_objects.hpp"
#include "cluster/service_settings.hpp"

namespace cluster::importing::kubernetes {

struct IngressAnnotations {
  ExposeSettings route{};  // All paths have these settings.
  std::string rewrite_target{};
  bool has_lost_protection = false;  // Its paths must not be published.
};

IngressAnnotations read_ingress_annotations(const Object& ingress, const Objects&);

}  // namespace cluster::importing::kubernetes
