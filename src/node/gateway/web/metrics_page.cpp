#include "node/gateway/web/metrics_page.hpp"

#include <algorithm>
#include <map>
#include <string_view>
#include <utility>

#include "base/metrics/metrics.hpp"

namespace cluster::gateway {

HttpResponse prometheus_page(Metrics metrics) {
  // Metrics of one family must be adjacent.
  std::map<std::string, Metrics> families;
  for (Metric& metric : metrics) {
    std::string family(family_of(metric));
    families[std::move(family)].push_back(std::move(metric));
  }
  std::string text;
  for (const auto& [family, members] : families) text += to_prometheus(members);
  return {.content_type = "text/plain; version=0.0.4; charset=utf-8", .body = std::move(text)};
}

}  // namespace cluster::gateway
