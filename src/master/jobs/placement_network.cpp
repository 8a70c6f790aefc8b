// Chooses the ports and the address of a task that is placed.
#include "base/task/extra_ports.hpp"
#include "base/task/task_ports.hpp"
#include "master/jobs/gangs.hpp"
#include "master/jobs/published_ports.hpp"
#include "master/jobs/round.hpp"
#include "master/jobs/task.hpp"

namespace cluster::jobs {

namespace {

// Returns the smallest interval that has the span and these ports.
std::optional<Interval> span_with_ports(std::optional<Interval> span, const Resources& resources) {
  const auto ports = resources.values().find("ports");
  const Ranges* ranges =
      ports == resources.values().end() ? nullptr : std::get_if<Ranges>(&ports->second);
  if (ranges == nullptr || ranges->empty()) return span;
  const Interval known = span.value_or(ranges->front());
  return Interval{std::min(known.first, ranges->front().first),
                  std::max(known.end, ranges->back().end)};
}

}  // namespace

Resources JobCore::resources_with_ports(const StageKey& stage, const AgentRecord& agent,
                                        bool has_address, Round& round) {
  const JobRecord& record = instances_.record(stage.first);
  const StageSpec& spec = record.spec.stages[stage.second];
  const Resources& offered = rooms_.find(agent.id)->free_for(spec);
  const NetworkSettings& network = spec.settings.network;
  const bool maps_ports =
      network.mode == NetworkMode::cluster && (!has_address || is_local_network(agent.network));
  // Published ports are open on every machine, so tasks get them only as a last resort.
  std::optional<Resources> unpublished;
  if (!network.ports.empty() || maps_ports) {
    if (const auto span = span_with_ports(round.port_span, offered); span != round.port_span) {
      round.port_span = span;
      round.published = all_published_ports(registry_, span.value());
    }
    unpublished = offered - round.published;
    if (!with_mapped_ports(spec.resources, network, *unpublished)) unpublished.reset();
  }
  const Resources& free = unpublished ? *unpublished : offered;
  Resources need =
      network.ports.empty() ? spec.resources : *with_mapped_ports(spec.resources, network, free);
  if (is_batch_gang(record, stage.second)) need = with_gang_port(spec, need, free);
  // Tasks behind one router need no mappings for each other, but published ports do.
  if (maps_ports && record.spec.kind == JobKind::service)
    need = with_spare_ports(spec.settings, spec.resources, free,
                            has_address ? count_ports(agent.total) / 10 : 0);
  return need;
}

bool JobCore::needs_address(const StageSpec& stage, const AgentRecord& agent) const {
  if (stage.settings.network.mode != NetworkMode::cluster) return false;
  const std::vector<AgentFeature>* features = rooms_.features_of(agent.id);
  return agent.network.subnet != 0 || stage.settings.network.internal ||
         (features != nullptr && unmet_need({need_of_task_address}, *features).empty());
}

void JobCore::give_address(TaskSpec& task, const SubnetAddress& address, const StageKey& stage,
                           std::uint32_t index) {
  task.labels[task_address_label] = address.text();
  task.command.environment["CLUSTER_ADDRESS"] = task_address_text(address.address);
  addresses_.reserve(address, [this, stage, index] {
    const auto job = instances_.jobs().find(stage.first);
    if (job == instances_.jobs().end() || job->second.stages.size() <= stage.second) return false;
    const auto& all = job->second.stages[stage.second].instances;
    return index < all.size() && all[index].state == Instance::State::launching;
  });
}

}  // namespace cluster::jobs
