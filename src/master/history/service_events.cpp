#include "master/history/service_events.hpp"

#include <algorithm>
#include <span>
#include <string>
#include <utility>

#include "api/model/service.hpp"
#include "cluster/text.hpp"
#include "master/state/event_rules.hpp"

namespace cluster::master {
namespace {

std::string version_name(std::uint32_t number) { return "version " + std::to_string(number); }

struct ServiceComparison {
  const ClusterState& state;
  const ServiceRecord& before;
  const ServiceRecord& after;
  std::span<const JobSpec> new_jobs;
  WallTime at;
  std::vector<EventFacts> events{};

  // The number 0 stands for the latest version.
  void add(const char* kind, std::uint32_t number, std::string message) {
    const ServiceVersion* version = find_version(after, number);
    if (version == nullptr && !after.versions.empty()) version = &after.versions.back();
    const JobId id(version == nullptr ? "" : version->job);
    EventFacts event;
    if (const JobRecord* job = state.find(id)) event = registry::event_about(job->spec);
    const auto added = std::ranges::find(new_jobs, id, &JobSpec::id);
    if (added != new_jobs.end()) event = registry::event_about(*added);
    event.at = at;
    event.kind = kind;
    event.message = std::move(message);
    event.service = after.name;
    events.push_back(std::move(event));
  }

  void compare_deployments() {
    if (!after.deployment) return;
    const ServiceDeployment& now = *after.deployment;
    const auto& old = before.deployment;
    if (old && old->to == now.to && old->started_at == now.started_at) return add_step(*old, now);
    if (is_deploying(before)) {
      add("deployment_cancelled", old->to,
          version_name(old->to) + " was superseded by " + version_name(now.to));
    }
    add("deployment_started", now.to,
        version_name(now.to) + (now.from == 0 ? "" : " replaces " + version_name(now.from)));
    add_step({}, now);
  }

  void add_step(const ServiceDeployment& old, const ServiceDeployment& now) {
    using State = DeploymentState;
    const std::string name = version_name(now.to);
    if (old.waits_for == DeploymentWait::promotion && now.batch > old.batch) {
      add("deployment_promoted", now.to, name);
    }
    if (old.state == now.state) {
      // A first version may become ready after its deployment has failed.
      const bool is_late = now.state == State::failed && before.current != after.current;
      if (is_late) add("deployment_succeeded", now.to, name + " serves");
      return;
    }
    switch (now.state) {
      case State::succeeded: return add("deployment_succeeded", now.to, name + " serves");
      case State::rolled_back:
        return add("deployment_rolled_back", now.to, "back at " + version_name(now.from));
      case State::failed:
      case State::rolling_back: return add("deployment_failed", now.to, now.message);
      case State::cancelled: return add("deployment_cancelled", now.to, name);
      case State::paused: return add("deployment_paused", now.to, name);
      case State::running:
      case State::pausing:
      case State::waiting: break;
    }
    if (old.state == State::paused) add("deployment_resumed", now.to, name);
  }

  void compare_scale() {
    if (after.decisions.empty() || after.decisions == before.decisions) return;
    const ScalingDecision& last = after.decisions.back();
    const std::string result = count_of(last.to, "instance") + ": " + last.why;
    if (last.from == last.to) return add("service_not_scaled", after.current, "kept at " + result);
    add("service_scaled", after.current,
        "scaled from " + std::to_string(last.from) + " to " + result);
  }

  void compare_settings() {
    for (const ServiceVersion& version : after.versions) {
      const ServiceVersion* old = find_version(before, version.number);
      if (old == nullptr || old->settings == version.settings) continue;
      add("service_changed", version.number,
          version_name(version.number) + " has new service settings; its tasks continue");
    }
  }
};

}  // namespace

std::vector<EventFacts> service_events(const ClusterState& state, const SetDocument& command,
                                       WallTime at) {
  if (!service_of_document(command.name)) return {};
  const auto after = parse_service_record(command.value.view());
  if (!after) return {};
  const auto stored = documents::services.read(state.documents().get(command.name));
  const ServiceRecord& before = stored.or_empty();
  ServiceComparison comparison{state, before, *after, command.jobs, at};
  comparison.compare_deployments();
  comparison.compare_scale();
  comparison.compare_settings();
  if (after->is_stopping && !before.is_stopping) {
    comparison.add("service_removed", after->current, "");
  }
  return std::move(comparison.events);
}

}  // namespace cluster::master
