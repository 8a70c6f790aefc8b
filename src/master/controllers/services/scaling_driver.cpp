#include "master/controllers/services/scaling_driver.hpp"

#include <algorithm>
#include <utility>

#include "base/task/task_ports.hpp"
#include "master/agent_token.hpp"
#include "master/controllers/services/changes.hpp"
#include "master/controllers/services/instances.hpp"
#include "master/state/host_policy.hpp"

namespace cluster::services {
namespace {

// The engine changes records too, so a change may have to be made again.
constexpr int stores_max = 10;

// Returns the rules that apply now; null: the service does not scale itself.
const ScalingSettings* scaling_of(const ServiceRecord& service) {
  if (service.is_stopping || service.current == 0) return nullptr;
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

ScalingManager::ScalingManager(runtime::Host& host, const ClusterState& state,
                               master::MasterDriver& master, HttpClient http)
    : host_(host),
      state_(state),
      master_(master),
      logger_(host.logger().with_part("scaling")),
      sources_(host, std::move(http), master::token_for_agents(host, master),
               {master.own_endpoint()}),
      alarm_(host.make_alarm([this] { wake(); })) {
  for (const auto& [name, document] : state.documents()) {
    if (const auto service = service_of_document(name)) services_[*service];
  }
  set_alarm();
}

void ScalingManager::on_applied(const std::vector<ClusterEvent>& events) {
  bool has_changed = false;
  for (const ClusterEvent& event : events) {
    if (event.kind != ClusterEvent::Kind::document_changed) continue;
    const auto name = service_of_document(event.document);
    if (!name) continue;
    if (state_.documents().contains(event.document)) {
      services_[*name].due = host_.now();
    } else {
      services_.erase(*name);
    }
    has_changed = true;
  }
  if (has_changed) set_alarm();
}

void ScalingManager::set_alarm() {
  Time next = time_never;
  for (const auto& [name, service] : services_) {
    if (!service.is_measuring) next = std::min(next, service.due);
  }
  alarm_->set(next);
}

void ScalingManager::wake() {
  master_.act(lifeline_.guard([this](master::Timestamp at, master::Core* master, master::Effects&) {
    if (master == nullptr) return;
    std::vector<std::string> due;
    for (const auto& [name, service] : services_) {
      if (!service.is_measuring && service.due <= at.now) due.push_back(name);
    }
    for (const std::string& name : due) begin(name, at, *master);
    set_alarm();
  }));
}

void ScalingManager::begin(const std::string& name, master::Timestamp at,
                           const master::Core& master) {
  Scaled& service = services_[name];
  const auto& stored = service.stored.find(state_, name);
  const ScalingSettings* settings = stored ? scaling_of(stored->record) : nullptr;
  if (settings == nullptr) {
    service = {.due = time_never};
    return;
  }
  // A record also changes for other reasons, which are none to measure sooner.
  service.due = service.measured_at == Time() ? at.now : service.measured_at + settings->interval;
  if (service.due > at.now) return;
  service.measured_at = at.now;
  service.due = at.now + settings->interval;
  service.is_measuring = true;
  std::vector<MeasuredInstance> instances = ready_instances(state_, stored->record, master);
  service.ready = static_cast<std::uint32_t>(instances.size());
  sources_.measure(
      *settings, std::move(instances), service.rates,
      lifeline_.guard([this, name](std::vector<ScalingSample> samples) {
        // This may still be inside `act`.
        host_.post(lifeline_.guard([this, name, samples = std::move(samples)]() mutable {
          decide(name, std::move(samples));
        }));
      }),
      registry::is_confined_service(state_, name));
}

void ScalingManager::decide(const std::string& name, std::vector<ScalingSample> samples) {
  const auto found = services_.find(name);
  if (found == services_.end()) return;
  Scaled& service = found->second;
  service.is_measuring = false;
  set_alarm();
  const auto& stored = service.stored.find(state_, name);
  const ScalingSettings* settings = stored ? scaling_of(stored->record) : nullptr;
  if (settings == nullptr || settings->rules.size() != samples.size()) return;
  const std::uint32_t before = stored->record.instances;
  ScalingResult result = service.core.decide(*settings, {.now = host_.now(),
                                                         .wall = host_.wall_now(),
                                                         .instances = before,
                                                         .ready = service.ready,
                                                         .samples = std::move(samples)});
  service.readings = result.readings;
  if (result.instances != before) {
    logger_.info("service scaled", "service", name, "from", before, "to", result.instances, "why",
                 result.why);
  }
  if (result.instances != before || result.is_doubt_lasting) store(name, result, before, 1);
}

void ScalingManager::store(const std::string& name, const ScalingResult& result,
                           std::uint32_t before, int tries) {
  master_.act(
      lifeline_.guard([this, name, result, before, tries](
                          master::Timestamp at, master::Core* master, master::Effects& effects) {
        auto stored = find_service(state_, name);
        // Whoever has set another number meanwhile knows better.
        if (master == nullptr || !stored || stored->record.instances != before) return;
        ServiceRecord& service = stored->record;
        if (result.instances != before) {
          // The limits may be those of another version by now.
          const ScalingSettings* settings = scaling_of(service);
          if (settings == nullptr || result.instances < settings->instances_min ||
              result.instances > settings->instances_max) {
            return;
          }
          scale(service, result.instances, result.why, at.wall);
        } else if (!note(service, result.doubt, at.wall)) {
          return;
        }
        effects.propose(SetDocument{.name = document_of_service(name),
                                    .value = Bytes(to_json(service)),
                                    .replaces = stored->revision,
                                    .jobs = {},
                                    .at = at.wall,
                                    .is_progress = service.instances == before},
                        lifeline_.guard(master::if_refused(
                            [this, name, result, before, tries](
                                master::Timestamp, const std::string&, master::Effects&) {
                              if (tries < stores_max) store(name, result, before, tries + 1);
                            })));
      }));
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

}  // namespace cluster::services
