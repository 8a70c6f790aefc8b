#include "master/operator/known_ingresses.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <utility>

namespace cluster::operators {
namespace {

constexpr std::size_t known_ingresses_max = 1'000;
constexpr Duration ingress_silence_max = std::chrono::seconds(15);
// A machine restarts in this time. Later the ports are free, because the ingress may be gone.
constexpr Duration ingress_restart_max = std::chrono::minutes(10);

}  // namespace

void KnownIngresses::on(Time now, wire::IngressReport report) {
  Heard& heard = heard_[report.id];
  heard = {.report = std::move(report), .at = now};
  if (heard_.size() <= known_ingresses_max) return;
  heard_.erase(std::ranges::min_element(heard_, {}, [](const auto& one) { return one.second.at; }));
}

std::vector<std::uint16_t> KnownIngresses::reserved_ports(Time now) const {
  std::vector<std::uint16_t> ports;
  for (const auto& [id, heard] : heard_) {
    if (now - heard.at > ingress_restart_max) continue;
    ports.insert(ports.end(), heard.report.ports.begin(), heard.report.ports.end());
  }
  return ports;
}

std::vector<wire::IngressReport> KnownIngresses::list(Time now) const {
  std::vector<wire::IngressReport> all;
  for (const auto& [id, heard] : heard_) {
    all.push_back(heard.report);
    all.back().is_silent = now - heard.at > ingress_silence_max;
    if (all.back().is_silent) all.back().problem = "it has stopped, or does not reach the masters";
  }
  return all;
}

}  // namespace cluster::operators
