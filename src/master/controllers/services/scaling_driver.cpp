#include "master/controllers/services/scaling_driver.hpp"

#include <algorithm>
#include <utility>

#include "base/task/task_ports.hpp"
#include "master/agent_token.hpp"
#include "master/controllers/services/instance_share.hpp"
#include "master/service_rules/changes.hpp"
#include "master/service_rules/instances.hpp"
#include "master/state/access_objects.hpp"
#include "master/state/host_policy.hpp"
#include "master/state/size_rules.hpp"

namespace cluster::services {
namespace {

// The engine changes records too, so a change may have to be made again.
constexpr int stores_max = 10;

// Returns the rules that apply now; null: the service does not scale itself.
const ScalingSettings* scaling_of(const TypedDocument<ServiceRecord>& stored) {
  if (stored.understood() == nullptr) return nullptr;
  const ServiceRecord& service = *stored;
  if (service.is_stopping || service.current == 0 || stop_of_service(service)) return nullptr;
  const bool is_going_on =
      is_deploying(service) && service.deployment->state != DeploymentState::rolling_back;
  const ServiceVersion* version =
      find_version(service, is_going_on ? service.deployment->to : service.current);
  if (version == nullptr || version->settings.scaling.rules.empty()) return nullptr;
  return &version->settings.scaling;
}

std::vector<MeasuredInstance> ready_instances(const ClusterState& state,
                                              const ServiceRecord& service,
                                              const master::Core& master) {
  std::vector<MeasuredInstance> found;
  for (const ServiceVersion& version : service.versions) {
    const JobRecord* job = state.find(JobId(version.job));
    if (job == nullptr || job->state != JobState::active) continue;
    if (version.number == hidden_version(service)) continue;  // It serves nobody yet.
    const TaskSettings& settings = job->spec.stages.front().settings;
    std::vector<std::string> ports;
    for (const PortMapping& port : settings.network.ports) ports.push_back(port.name);
    for (const JobTask& one : job->tasks.front()) {
      if (one.state != JobTask::State::launched || !is_wanted(one)) continue;
      const TaskRecord* task = state.find(TaskKey{jobs_framework(), one.task});
      const AgentRecord* agent = task == nullptr ? nullptr : state.find(task->agent);
      if (agent == nullptr || !is_ready(master.status_of(*task), settings)) continue;
      found.push_back({.task = one.task,
                       .agent = agent->endpoint,
                       .resources = *task->resources,
                       .port_names = ports,
                       .agent_id = task->agent});
      const bool has_address = task->details->address != 0 && !is_local_network(agent->network);
      if (has_address) found.back().address = task_address_text(task->details->address);
      const auto outside = mapped_ports(*task->resources, settings.network, ports.size());
      for (std::size_t i = 0; i < outside.size(); ++i) {
        const std::uint16_t inside =
            has_address ? settings.network.ports[i].port : std::uint16_t{0};
        found.back().own_ports.push_back(inside != 0 ? inside
                                                     : static_cast<std::uint16_t>(outside[i]));
      }
    }
  }
  return found;
}

std::string label_text(const std::string& value) {
  std::string text;
  for (const char c : value) {
    if (c == '"' || c == '\\') text += '\\';
    text += c == '\n' ? ' ' : c;
  }
  return text;
}

}  // namespace

ScalingManager::ScalingManager(master::ControllerContext& context)
    : context_(context),
      sources_(context.host, context.surroundings.http,
               master::token_for_agents(context.host, context.master),
               context.surroundings.ask_agent) {
  context.follow(documents::services.prefix);
}

// A service may be removed and deployed again while its key is held. It must inherit nothing.
void ScalingManager::on_applied(const std::vector<ClusterEvent>& events) {
  for (const ClusterEvent& event : events) {
    const auto name = documents::services.key_of(event.document);
    if (name && !context_.state.documents().contains(event.document)) services_.erase(*name);
  }
}

void ScalingManager::reconcile(const std::string& name, const master::ControllerTurn& turn) {
  const auto stored = documents::services.find(context_.state, name);
  const ScalingSettings* settings = scaling_of(stored);
  if (settings == nullptr) {
    services_.erase(name);
    return;
  }
  Scaled& service = services_[name];
  // A record also changes for other reasons, which are none to measure sooner.
  const bool is_due =
      service.measured_at == Time() || service.measured_at + settings->interval <= turn.at.now;
  if (is_due) service.measured_at = turn.at.now;
  context_.keys.wake(name, service.measured_at + settings->interval);
  if (!is_due) return;
  context_.keys.hold(name);
  std::vector<MeasuredInstance> instances = ready_instances(context_.state, *stored, turn.master);
  service.ready = static_cast<std::uint32_t>(instances.size());
  sources_.measure(*settings, std::move(instances), service.rates,
                   context_.guard([this, name](std::vector<ScalingSample> samples) {
                     decide(name, std::move(samples));
                     context_.keys.release(name);
                   }),
                   registry::is_confined_service(context_.state, name));
}

void ScalingManager::decide(const std::string& name, std::vector<ScalingSample> samples) {
  const auto found = services_.find(name);
  if (found == services_.end()) return;
  Scaled& service = found->second;
  const auto stored = documents::services.find(context_.state, name);
  const ScalingSettings* settings = scaling_of(stored);
  if (settings == nullptr || settings->rules.size() != samples.size()) return;
  const std::uint32_t before = stored->instances;
  ScalingResult result = service.core.decide(*settings, {.now = context_.host.now(),
                                                         .wall = context_.host.wall_now(),
                                                         .instances = before,
                                                         .ready = service.ready,
                                                         .samples = std::move(samples)});
  service.readings = result.readings;
  const std::uint32_t most =
      instances_within_share(context_.state, registry::object_of(context_.state.tables(), *stored),
                             before, result.instances);
  // If it cannot grow at all, the check below records why.
  if (most > before && most >= settings->instances_min) result.instances = most;
  const auto growth = registry::growth_by_service(context_.state, name, result.instances);
  if (const auto fits = registry::check_growth(context_.state, growth); !fits) {
    result.instances = before;
    result.doubt = fits.error().context;
    result.is_doubt_lasting = true;
  }
  if (result.instances != before) {
    context_.logger.info("service scaled", "service", name, "from", before, "to", result.instances,
                         "why", result.why);
  }
  if (result.instances != before || result.is_doubt_lasting) store(name, result, before, 1);
}

void ScalingManager::store(const std::string& name, const ScalingResult& result,
                           std::uint32_t before, int tries) {
  const auto stored = documents::services.find(context_.state, name);
  // Whoever has set another number meanwhile knows better.
  if (stored.understood() == nullptr || stored->instances != before) return;
  ServiceRecord service = *stored;
  const WallTime now = context_.host.wall_now();
  if (result.instances != before) {
    // The limits may be those of another version by now.
    const ScalingSettings* settings = scaling_of(stored);
    if (settings == nullptr || result.instances < settings->instances_min ||
        result.instances > settings->instances_max) {
      return;
    }
    scale(service, result.instances, result.why, now);
  } else if (!note(service, result.doubt, now)) {
    return;
  }
  SetDocument command = documents::services.write(name, service, stored.revision(), now);
  command.is_progress = service.instances == before;
  context_.propose(std::move(command),
                   [this, name, result, before, tries](const Result<void>& applied) {
                     const bool is_refused = !applied && applied.error().outcome != Outcome::maybe;
                     if (is_refused && tries < stores_max) store(name, result, before, tries + 1);
                   });
}

Metrics ScalingManager::metrics() const {
  Metrics values;
  Metrics wishes;
  for (const auto& [name, service] : services_) {
    for (const RuleReading& reading : service.readings) {
      const std::string labels =
          "{service=\"" + name + "\",rule=\"" + label_text(reading.rule) + "\"}";
      if (!reading.value) continue;
      values.push_back({.name = "cluster_service_scaling_value" + labels,
                        .help = "What a scaling rule compares with its target or steps.",
                        .kind = Metric::Kind::gauge,
                        .value = *reading.value});
      wishes.push_back({.name = "cluster_service_scaling_instances" + labels,
                        .help = "The number of instances that a scaling rule wants.",
                        .kind = Metric::Kind::gauge,
                        .value = static_cast<double>(reading.wish)});
    }
  }
  values.insert(values.end(), wishes.begin(), wishes.end());
  return values;
}

std::string ScalingManager::broken_invariant() const {
  for (const auto& service : documents::services.all(context_.state)) {
    if (scaling_of(service) != nullptr && !context_.keys.contains(service.key()))
      return "service " + service.key() + " has rules, but no next measurement";
  }
  return {};
}

}  // namespace cluster::services
