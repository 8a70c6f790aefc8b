#include "node/gateway/web/lists/service_health.hpp"

#include <algorithm>

namespace cluster::gateway {
namespace {

std::string text_of(const ServiceDeployment& deployment) {
  const std::string version = "version " + std::to_string(deployment.to);
  std::string text;
  switch (deployment.state) {
    case DeploymentState::failed: text = "the deployment of " + version + " failed"; break;
    case DeploymentState::rolled_back: text = version + " failed and was rolled back"; break;
    case DeploymentState::rolling_back: text = version + " failed and is being rolled back"; break;
    default: return {};
  }
  return deployment.message.empty() ? text : text + ": " + deployment.message;
}

}  // namespace

ServiceReport report_on(const ServiceRecord& service, const std::vector<wire::VersionCount>& counts,
                        const std::string& crash_loop) {
  if (service.is_stopping) return {.health = ServiceHealth::deploying};
  std::uint32_t ready = 0;
  for (const wire::VersionCount& count : counts) ready += count.ready + count.completed;
  const auto& deployment = service.deployment;
  const bool is_deploying = deployment && !has_ended(deployment->state);
  ServiceReport report{.health = is_deploying ? ServiceHealth::deploying : ServiceHealth::well,
                       .problem = deployment ? text_of(*deployment) : ""};
  if (!crash_loop.empty()) report.problem += (report.problem.empty() ? "" : "; ") + crash_loop;
  if (!report.problem.empty()) report.health = ServiceHealth::troubled;
  // The first version has no instances before it is deployed, and a later one may have fewer.
  const bool serves = service.current != 0;
  const bool is_missing = ready < service.instances && (!is_deploying || (serves && ready == 0));
  if (is_missing) {
    report.health =
        std::min(report.health, ready == 0 ? ServiceHealth::broken : ServiceHealth::troubled);
    const std::string count =
        std::to_string(ready) + " of " + std::to_string(service.instances) +
        (service.instances == 1 ? " instance is ready" : " instances are ready");
    report.problem = report.problem.empty() ? count : count + "; " + report.problem;
  }
  return report;
}

}  // namespace cluster::gateway
