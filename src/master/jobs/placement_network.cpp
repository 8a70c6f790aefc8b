// Chooses the ports and the address of a task that is placed.
#include <algorithm>
#include <utility>

#include "api/model/job_reserves.hpp"
#include "base/reasons/reasons.hpp"
#include "base/task/extra_ports.hpp"
#include "base/task/task_ports.hpp"
#include "cluster/text.hpp"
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
  if (!maps_ports || record.spec.kind != JobKind::service) return need;
  // Without a router, nothing would keep other machines from the ports of EXPOSE.
  if (has_address || !record.has_safe_defaults || is_loopback(agent.endpoint)) {
    need = with_spare_ports(spec.settings, spec.resources, free,
                            has_address ? count_ports(agent.total) / 10 : 0);
    if (port_quota_of(stage, round.market, agent.id).can_spare(count_ports(need))) return need;
  }
  return with_spare_ports(spec.settings, spec.resources, free, count_ports(free));
}

master::PortQuota JobCore::port_quota_of(const StageKey& stage, const Market& market,
                                         const AgentId& agent) const {
  const JobRecord& job = instances_.record(stage.first);
  const auto& ready = instances_.jobs().at(stage.first).stages[stage.second].ready;
  const bool is_restart = job.spec.kind == JobKind::service && !ready.empty() &&
                          job.tasks[stage.second][*ready.begin()].attempt > 0;
  return master::port_quota_of(registry_, market.allocator, market.offered_ports,
                               role_of(job.spec.stages[stage.second]), agent, !is_restart);
}

void JobCore::exclude_for_ports(const StageKey& stage, std::uint64_t ports, const Market& market,
                                std::vector<AgentRoom*>& excluded) {
  for (auto& [agent, room] : rooms_.all()) {
    if (!room.is_closed && port_quota_of(stage, market, agent).left() < ports)
      excluded.push_back(&room);
  }
}

std::string JobCore::refusal_of_ports(const StageKey& stage, const Market& market) const {
  const StageSpec& spec = instances_.record(stage.first).spec.stages[stage.second];
  const auto each =
      std::max<std::uint64_t>(count_ports(spec.resources), spec.settings.network.ports.size());
  // Reserved ports count already, and only the agent tells how many of them the task gets.
  if (each == 0 || uses_reserved(spec)) return {};
  return port_quota_of(stage, market)
      .refusal(each * (spec.settings.gang ? count_waiting(stage) : 1));
}

bool JobCore::refuse_for_quota(const StageKey& stage, std::string why) {
  if (why.empty()) return false;
  const StageSpec& spec = instances_.record(stage.first).spec.stages[stage.second];
  refused_[stage] = reasons::quota_exceeded.of(std::move(why)).with("role", role_of(spec));
  return true;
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
