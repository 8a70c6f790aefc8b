#include "agentlib/network/proxy/outlier_detector.hpp"

#include <cstddef>

namespace cluster::proxy {

std::set<Target> OutlierDetector::on_round(const Round& round,
                                           const std::function<bool(const Target&)>& is_instance) {
  constexpr std::size_t probes_max = 256;
  unresponsive_ = round.failed_probes;
  std::erase_if(unresponsive_, [&](const Target& backend) { return !is_instance(backend); });
  std::erase_if(sightings_, [&](const auto& one) { return !round.unanswered.contains(one.first); });
  std::set<Target> probes = unresponsive_;
  for (const auto& [id, backend] : round.unanswered) {
    // The kernel keeps an abandoned flow for two minutes, but it causes only one probe.
    if (++sightings_[id] == 2 && probes.size() < probes_max && is_instance(backend)) {
      probes.insert(backend);
    }
  }
  return probes;
}

}  // namespace cluster::proxy
