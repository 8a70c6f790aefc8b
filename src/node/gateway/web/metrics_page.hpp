// Metrics in Prometheus' text format.
#pragma once

#include "cluster/metrics.hpp"
#include "node/gateway/http.hpp"

namespace cluster::gateway {

// The metrics may come in any order.
HttpResponse prometheus_page(Metrics);

}  // namespace cluster::gateway
