#include "client/services/deployment_progress.hpp"

#include <fmt/format.h>

#include "api/model/image_volumes.hpp"
#include "cluster/text.hpp"

namespace cluster::calls {
namespace {

bool needs_operator(const ServiceDeployment& deployment) {
  return deployment.state == DeploymentState::paused ||
         deployment.waits_for == DeploymentWait::promotion;
}

std::string text_of_deployment(const wire::ServiceRow& row) {
  const ServiceDeployment& deployment = *row.record.deployment;
  std::string text = fmt::format("version {}: {}", deployment.to, to_string(deployment.state));
  for (const wire::VersionCount& count : row.counts) {
    if (count.wanted == 0 && count.running == 0) continue;
    text += ", " + std::to_string(count.ready) + " of " + std::to_string(count.wanted) +
            " instances of version " + std::to_string(count.version) + " ready";
    if (count.completed > 0) text += fmt::format(", {} completed", count.completed);
  }
  return text + (deployment.message.empty() ? "" : "; " + deployment.message);
}

DeploymentProgress version_progress(const wire::ServiceRow& row, const Deployment& awaited) {
  if (!row.record.deployment) return {.outcome = DeploymentOutcome::reached, .text = ""};
  const ServiceDeployment& deployment = *row.record.deployment;
  const bool goes_back = awaited.goal == DeploymentGoal::rollback;
  const DeploymentState good_end =
      goes_back ? DeploymentState::rolled_back : DeploymentState::succeeded;
  if (deployment.to != awaited.version &&
      deployment.to != followed_version(row.record, awaited.version)) {
    // The result must not depend on how soon the caller asks.
    const ServiceVersion* version = find_version(row.record, awaited.version);
    if (version != nullptr && version->outcome == good_end) {
      return {.outcome = DeploymentOutcome::reached,
              .text = fmt::format("version {}: {}", awaited.version, to_string(good_end))};
    }
    return {.outcome = DeploymentOutcome::failed,
            .text = fmt::format("version {} is deployed instead", deployment.to)};
  }
  DeploymentProgress progress{.outcome = DeploymentOutcome::open, .text = text_of_deployment(row)};
  if (needs_operator(deployment)) {
    progress.outcome = DeploymentOutcome::paused;
  } else if (deployment.state == DeploymentState::succeeded || deployment.state == good_end) {
    progress.outcome = DeploymentOutcome::reached;
  } else if (has_ended(deployment.state)) {
    progress.outcome = DeploymentOutcome::failed;
  }
  return progress;
}

// Counts all versions together: a deployment that was paused or has failed may leave several.
DeploymentProgress instance_progress(const wire::ServiceRow& row, const Deployment& awaited) {
  const ServiceRecord& service = row.record;
  const std::uint32_t wanted = awaited.instances.value_or(service.instances);
  if (service.instances != wanted) {
    return {.outcome = DeploymentOutcome::failed,
            .text = fmt::format("the service is to have {} now, and not {}",
                                count_of(service.instances, "instance"), wanted)};
  }
  std::uint32_t ready = 0;
  std::uint32_t kept = 0;
  std::uint32_t completed = 0;
  std::uint32_t failed = 0;
  std::uint32_t running = 0;
  for (const wire::VersionCount& count : row.counts) {
    ready += count.ready;
    kept += count.wanted;
    completed += count.completed;
    failed += count.failed;
    running += count.running;
  }
  DeploymentProgress progress{
      .text = fmt::format("{} of {} ready", ready, count_of(wanted, "instance"))};
  if (completed > 0) progress.text += fmt::format(", {} completed", completed);
  if (failed > 0) progress.text += fmt::format(", {} failed", failed);
  if (running > wanted) progress.text += fmt::format(", {} to end", running - wanted);
  const bool is_deployed = is_deploying(service) && !needs_operator(*service.deployment);
  const bool is_complete =
      ready + completed + failed >= wanted && kept == wanted && running <= wanted;
  if (is_deployed) progress.text += "; " + text_of_deployment(row);
  if (!is_deployed && is_complete)
    progress.outcome = failed > 0 ? DeploymentOutcome::failed : DeploymentOutcome::reached;
  return progress;
}

}  // namespace

std::uint32_t followed_version(const ServiceRecord& service, std::uint32_t awaited) {
  for (const ServiceVersion& version : service.versions) {
    if (version.number <= awaited) continue;
    if (version.by != image_volumes_author) break;
    awaited = version.number;
  }
  return awaited;
}

DeploymentProgress progress_of(const wire::ServiceRow& row, const Deployment& awaited) {
  if (awaited.goal == DeploymentGoal::removal) {
    // A service that is not stopping is a new one with the same name.
    return {
        .outcome = row.record.is_stopping ? DeploymentOutcome::open : DeploymentOutcome::reached,
        .text =
            (row.record.is_stopping ? "removing service " : "removed service ") + row.record.name};
  }
  if (row.record.is_stopping) {
    return {.outcome = DeploymentOutcome::failed,
            .text = "service " + row.record.name + " is being removed"};
  }
  return awaited.goal != DeploymentGoal::instances ? version_progress(row, awaited)
                                                   : instance_progress(row, awaited);
}

bool is_superseded(const ServiceRecord& service, const Deployment& first) {
  if (service.is_stopping) return true;
  if (first.goal != DeploymentGoal::instances)
    return find_version(service, first.version) == nullptr;
  return first.instances && first.instances != service.instances;
}

}  // namespace cluster::calls
