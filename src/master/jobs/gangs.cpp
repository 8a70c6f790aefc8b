#include "master/jobs/gangs.hpp"

#include <algorithm>

#include "api/model/job_reserves.hpp"
#include "base/check.hpp"
#include "base/task/spec_rules.hpp"
#include "base/task/task_ports.hpp"
#include "cluster/text.hpp"
#include "master/jobs/fit/filters.hpp"

namespace cluster::jobs {
namespace {

// Each member's launch lists all members, so the size in the log grows with the square.
constexpr std::size_t listed_members_max = 1'024;
constexpr std::size_t peers_size_max = 120u << 10;  // Linux allows 128 KiB for a variable.

// The port is 0 if the member has none. `is_connected`: all members reach each other's addresses.
Endpoint endpoint_of_member(const GangMember& member, bool is_connected) {
  const AgentRecord& agent = *member.agent;
  const TaskSpec& task = *member.task;
  const auto own = address_of_task(task);
  if (own && (is_connected || !is_local_network(agent.network))) {
    return {task_address_text(own->address), port_of({}, task.settings.network, task.resources)};
  }
  const std::string& host = agent.endpoint.host;
  const std::vector<std::uint64_t> ports = mapped_ports(task.resources, task.settings.network, 1);
  return {host.empty() || is_wildcard_host(host) ? agent.hostname : host,
          static_cast<std::uint16_t>(ports.empty() ? 0 : ports.front())};
}

}  // namespace

Resources gang_resources(const StageSpec& stage, std::size_t members) {
  Resources sum;
  for (const auto& [name, value] : stage.resources.values()) {
    const auto* amount = std::get_if<Scalar>(&value);
    if (amount == nullptr) continue;
    const auto count = static_cast<std::int64_t>(members);
    const bool overflows =
        count > 0 && amount->in_thousandths() > Scalar::max().in_thousandths() / count;
    sum.set(name,
            overflows ? Scalar::max() : Scalar::thousandths(amount->in_thousandths() * count));
  }
  return sum;
}

std::string why_gang_exceeds_limit(const ClusterState& state, const Allocator& allocator,
                                   const StageSpec& stage, std::size_t members) {
  if (uses_reserved(stage)) return {};  // The agent of each member decides how much counts.
  const Resources need = gang_resources(stage, members);
  std::string why;
  for (std::string_view at = role_of(stage); !at.empty(); at = rules::role_around(at)) {
    const RoleRecord* role = state.roles().get(std::string(at));
    if (role == nullptr || role->limit.empty()) continue;
    const std::vector<RoleUse> uses = allocator.role_uses();
    const auto use = std::ranges::find(uses, role->name, &RoleUse::role);
    for (const auto& [name, limit] : role->limit) {
      const Scalar more = need.scalar(name);
      const Scalar used = use == uses.end() ? Scalar() : use->used.scalar(name);
      if (more == Scalar() || used + more <= limit) continue;
      why = "role " + role->name + " has a limit of " + limit.to_string() + " " + name +
            ", and the gang needs " + more.to_string();
      if (more > limit) return why + ": it can never fit";
      why += " while " + used.to_string() + " are in use";
    }
  }
  return why;
}

std::string why_gang_never_fits(const ClusterState& state, const StageSpec& stage) {
  const bool is_one_each = std::ranges::any_of(stage.settings.placement, [](const auto& rule) {
    return rule.rule == PlacementOperator::unique && rule.weight == 0;
  });
  std::uint64_t places = 0;
  for (const auto& [id, agent] : state.agents()) {
    if (agent.state == AgentRecord::State::gone || !has_room_for(stage, agent.total)) continue;
    places += is_one_each ? 1 : capacity_for(stage, agent.total);
    if (places >= stage.instances) return {};
  }
  return "it can never fit: the gang has " + std::to_string(stage.instances) + " members with " +
         stage.resources.to_string() + " each, and all agents together can run " +
         std::to_string(places);
}

std::vector<TaskId> gang_peers_of(const ClusterState& state, const TaskRecord& task) {
  std::vector<TaskId> peers;
  const JobRecord* job = task.job ? state.find(task.job->job) : nullptr;
  if (job == nullptr || !is_batch_gang(*job, task.job->stage)) return peers;
  for (const JobTask& member : job->tasks[task.job->stage]) {
    if (member.state == JobTask::State::launched && member.task != task.key.task) {
      peers.push_back(member.task);
    }
  }
  return peers;
}

Resources with_gang_port(const StageSpec& stage, const Resources& need, const Resources& free) {
  const TaskSettings& settings = stage.settings;
  if (settings.network.mode == NetworkMode::none || !settings.executor.empty()) return need;
  return with_mapped_ports(need, {.ports = {PortMapping()}}, free).value_or(need);
}

void add_gang_environment(const std::vector<GangMember>& members) {
  CLUSTER_CHECK(!members.empty(), "a gang has a member");
  const bool is_connected = std::ranges::all_of(members, [&](const GangMember& member) {
    return are_connected(member.agent->network, members.front().agent->network);
  });
  std::string peers;
  for (const GangMember& member : members) {
    if (!peers.empty()) peers += ',';
    peers += to_string(endpoint_of_member(member, is_connected));
  }
  const bool is_listed = members.size() <= listed_members_max && peers.size() <= peers_size_max;
  const Endpoint first = endpoint_of_member(members.front(), is_connected);
  for (std::size_t rank = 0; rank < members.size(); ++rank) {
    TaskSpec& task = *members[rank].task;
    CLUSTER_CHECK(task.job && task.job->index == rank, "members are ordered by rank", task.id);
    NetworkSettings& network = task.settings.network;
    const bool is_private = is_private_network(network.mode);
    if (is_private && network.ports.empty() &&
        endpoint_of_member(members[rank], is_connected).port != 0)
      network.ports.emplace_back();
    auto& environment = task.command.environment;
    if (is_listed) environment["CLUSTER_PEERS"] = peers;
    // The job's own values of these variables stay.
    environment.try_emplace("RANK", std::to_string(rank));
    environment.try_emplace("WORLD_SIZE", std::to_string(members.size()));
    environment.try_emplace("LOCAL_RANK", "0");  // Each task sees only its own GPUs.
    environment.try_emplace("MASTER_ADDR", first.host);
    if (first.port != 0) environment.try_emplace("MASTER_PORT", std::to_string(first.port));
  }
}

}  // namespace cluster::jobs
