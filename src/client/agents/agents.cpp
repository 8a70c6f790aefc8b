// The calls of `Client` for agents and frameworks.
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "api/model/evacuation.hpp"
#include "api/wire/monitor_messages.hpp"
#include "api/wire/protection_messages.hpp"
#include "api/wire/service_messages.hpp"
#include "base/reasons/reasons.hpp"
#include "base/task/spec_rules.hpp"
#include "client/agents/agent_finder.hpp"
#include "client/agents/job_files.hpp"
#include "client/agents/plain_calls.hpp"
#include "client/jobs/outputs.hpp"
#include "client/jobs/waiting.hpp"
#include "client/lookups/feature_objects.hpp"
#include "client/lookups/missing_feature.hpp"
#include "client/receipts.hpp"
#include "client/start.hpp"
#include "runtime/transport.hpp"

namespace cluster::calls {
namespace {

constexpr Duration drain_poll_interval = std::chrono::milliseconds(200);
constexpr Duration fence_poll_interval = std::chrono::seconds(1);
constexpr Duration outputs_poll_interval = std::chrono::seconds(1);  // This reads all active jobs.

Op<std::vector<AgentInfo>> list_agents(Call call) {
  auto agents = co_await call.ask<wire::AgentRows>(wire::GetAgents());
  if (!agents) co_return std::move(agents).error();
  co_return public_records(std::move(agents->rows));
}

Op<AgentInfo> get_agent(Call call, std::string name) {
  auto agents = co_await call.ask<wire::AgentRows>(wire::GetAgents());
  if (!agents) co_return std::move(agents).error();
  auto row = find_agent(*agents, name);
  if (!row) co_return std::move(row).error();
  co_return operators::info_of(*std::move(row));
}

std::string problem_of_agent_change(const wire::AdminBody& request) {
  if (const auto* change = request.get_if<wire::ChangeAgentRequest>()) {
    const auto* window = std::get_if<wire::ChangeAgentRequest::Window>(&change->to);
    const bool is_empty = window != nullptr && *window && (*window)->ends <= (*window)->begins;
    return is_empty ? "a maintenance window must end after it begins"
                    : wire::problem_of_drain_seconds(change->drain_seconds);
  }
  const Reservation& reservation = request.get<wire::ChangeReservationRequest>().reservation;
  if (reservation.holders.empty()) return "a reservation needs a holder, which names its role";
  for (const Holder& holder : reservation.holders) {
    if (std::string problem = rules::problem_of_role(holder.role); !problem.empty()) return problem;
  }
  return reservation.resources.empty() ? "a reservation needs resources, such as cpus:4" : "";
}

Op<AgentInfo> with_present_use(Call call, AgentRecord own) {
  const auto agents = co_await call.ask<wire::AgentRows>(wire::GetAgents());
  if (!agents) co_return unreadable_result(agents.error());
  wire::AgentRow row;
  for (const wire::AgentRow& now : agents->rows) {
    if (now.record.id == own.id) row = now;
  }
  row.record = std::move(own);
  co_return operators::info_of(std::move(row));
}

bool cancels_maintenance(const wire::AdminBody& request) {
  const auto* change = request.get_if<wire::ChangeAgentRequest>();
  const auto* window =
      change == nullptr ? nullptr : std::get_if<wire::ChangeAgentRequest::Window>(&change->to);
  return window != nullptr && !*window;
}

// `request` changes an agent or its reservations, and still lacks the agent's id.
Op<AgentInfo> change_agent(Call call, std::string name, wire::AdminBody request,
                           ChangeOptions options) {
  const std::string problem = problem_of_agent_change(request);
  if (!problem.empty()) co_return Error{Errc::invalid_argument, problem};
  const CallKey key{options.idempotency_key};
  const auto first = co_await recall(call, key);
  if (!first) co_return first.error();
  AgentId id(noted_id(first->note, name).value_or(call.is_literal() ? name : ""));
  if (id.empty()) {
    auto before = co_await get_agent(call, name);
    if (!before) co_return before;
    id = before->id;
  }
  if (auto* change = request.get_if<wire::ChangeAgentRequest>()) change->agent = id;
  if (auto* change = request.get_if<wire::ChangeReservationRequest>()) change->agent = id;
  const wire::ReceiptWish wish{.note = note_of_lines({name, id.value()}), .wants_row = true};
  const bool is_cancellation = cancels_maintenance(request);
  auto done = co_await commit(call, request, options, wish);
  while (!done && done.error().reason == reasons::source_not_fenced && !call.is_literal()) {
    const auto slept = co_await call.sleep(fence_poll_interval);
    if (!slept) co_return slept.error();
    done = co_await commit(call, request, options, wish);
  }
  if (!done) co_return done.error();
  if (call.is_literal()) co_return AgentInfo{.id = id};
  // The agents of a machine change after the entry that ends its maintenance.
  if (!done->row.agents.empty() && !(is_cancellation && done->row.agents.front().maintenance))
    co_return co_await with_present_use(call, done->row.agents.front());
  auto after = co_await get_agent(call, id.value());
  if (!after) co_return unreadable_result(after.error());
  co_return after;
}

// Returns a service whose volumes are moving away from the agent, or have to because it drains;
// empty if there is none. The rows must include volumes.
std::string service_that_leaves(const wire::ServiceRows& services, const AgentInfo& agent) {
  for (const ServiceVolumes& volumes : services.volumes) {
    const auto row = std::ranges::find(services.rows, volumes.service,
                                       [](const wire::ServiceRow& one) { return one.record.name; });
    if (row == services.rows.end() || row->record.is_stopping) continue;
    const ServiceRecord& service = row->record;
    const ServiceVersion* version =
        find_version(service, is_deploying(service) ? service.deployment->to : service.current);
    const bool always_moves = version != nullptr && version->settings.volume_moves;
    for (const VolumeHome& home : volumes.homes) {
      const VolumeMove* move = find_move(volumes, home.instance);
      const bool drains =
          always_moves || (is_evacuated(agent) && owner_of_volume(home.volume) == volumes.service);
      const bool leaves =
          (move != nullptr && is_under_way(*move)) || (drains && home.instance < service.instances);
      if (leaves && home.agent == agent.id.value()) return volumes.service;
    }
  }
  return {};
}

// Fills `needed_backups`. Returns true if another agent is about to get one of them.
bool note_needed_backups(const VolumeProtectionList& list, DrainStatus& status) {
  const std::string& id = status.agent.id.value();
  bool is_moving = false;
  for (const VolumeProtection& volume : list.volumes) {
    const auto newest = std::ranges::find_if(volume.points, [&](const VolumeRecoveryPoint& one) {
      if (one.place == id) return one.state != VolumeBackupState::damaged;
      return one.is_available && one.place != volume.agent;
    });
    if (newest == volume.points.end() || newest->place != id) continue;
    status.needed_backups.push_back(volume.name);
    is_moving |= volume.is_scheduled && volume.policy.to.empty() && volume.problem.empty();
  }
  return is_moving;
}

// Yields an empty list if the masters lack the feature, or the caller may not see them.
Op<VolumeProtectionList> backups_for_drain(Call call) {
  const wire::GetVolumeProtection query;
  auto list = co_await call.ask<VolumeProtectionList>(query);
  if (!list && (list.error().code == Errc::permission || is_feature_missing(list.error())))
    co_return VolumeProtectionList();
  co_return list;
}

// An agent's certificate may ask only for the files of jobs on that agent. Others get `denial`.
Op<DrainStatus> get_own_drain_status(Call call, std::string id, Error denial) {
  const wire::GetJobFiles query{id};
  const auto files = co_await call.ask<wire::JobFileHolders>(query);
  if (!files && files.error().code == Errc::permission) co_return denial;
  if (!files) co_return files.error();
  DrainStatus status;
  status.agent.id = AgentId(id);
  if (!files->rows.empty()) status.job_files = files->rows[0].files;
  co_return status;
}

// Without `is_exhaustive`, it returns as soon as it knows that the drain is incomplete, and fails
// if waiting cannot complete it.
Op<DrainStatus> get_drain_status(Call call, std::string name, bool is_exhaustive) {
  auto agent = co_await get_agent(call, name);
  if (!agent && is_exhaustive && agent.error().code == Errc::permission)
    co_return co_await get_own_drain_status(call, name, agent.error());
  if (!agent) co_return std::move(agent).error();
  DrainStatus status{.agent = *std::move(agent)};
  status.is_complete = status.agent.state == AgentPresence::gone;
  const bool is_drained = status.agent.mode == AgentMode::drained;
  if (status.is_complete || (!is_drained && !is_exhaustive)) co_return status;

  // The last difference of a volume is copied when its instance has ended.
  const wire::GetServices query{.volumes = true};
  const auto services = co_await select_services(call, query);
  // Not every operator of machines may see services.
  if (!services &&
      ((services.error().code != Errc::permission && !is_feature_unused(services.error())) ||
       is_evacuated(status.agent)))
    co_return services.error();
  if (services) status.moving_service = service_that_leaves(*services, status.agent);
  if (services && services->leaving.contains(status.agent.id.value()))
    status.moving_volumes = services->leaving.at(status.agent.id.value());
  const bool is_moving = !status.moving_service.empty() || !status.moving_volumes.empty();
  if (is_moving && !is_exhaustive) co_return status;

  auto outputs = co_await needed_outputs(call);
  if (!outputs) co_return std::move(outputs).error();
  status.needed_outputs = (*outputs)[status.agent.id];
  const auto backups = co_await backups_for_drain(call);
  if (!backups) co_return backups.error();
  const bool moves_backups = note_needed_backups(*backups, status);
  const auto files = co_await get_job_files(call, status.agent.id.value());
  if (!files) co_return files.error();
  const wire::JobFileHolder held = files->rows.empty() ? wire::JobFileHolder() : files->rows[0];
  status.job_files = held.files;
  status.job_files_problem = held.problem;
  const bool is_at_rest = is_drained && !is_moving && !moves_backups && !held.is_awaited &&
                          status.needed_outputs.empty();
  const bool is_forced =
      is_evacuated(status.agent) && status.agent.labels.at(evacuation_label) == evacuated_by_force;
  status.is_complete = is_at_rest && (held.files.empty() || is_forced);
  if (is_at_rest && !status.is_complete && !is_exhaustive) {
    co_return Error{Errc::failed, fmt::format("{} would be lost with agent {}: {}; keep its disk",
                                              held.files, status.agent.id.value(), held.problem)};
  }
  co_return status;
}

Op<DrainStatus> wait_for_drain(Call call, std::string name) {
  while (true) {
    auto status = co_await get_drain_status(call, name, false);
    if (!status) {
      const auto paused = co_await pause_after(call, status.error());
      if (!paused) co_return paused.error();
      continue;
    }
    if (status->is_complete) co_return status;
    name = status->agent.id.value();  // Another agent may appear on its host.
    const AgentMode mode = status->agent.mode;
    if (mode != AgentMode::draining && mode != AgentMode::drained) {
      co_return Error{Errc::failed,
                      fmt::format("agent {} is {}, not draining", name, word_of(mode))};
    }
    const Duration pause = status->needed_outputs.empty() && status->needed_backups.empty() &&
                                   status->job_files.empty()
                               ? drain_poll_interval
                               : outputs_poll_interval;
    const auto slept = co_await call.sleep(pause);
    if (!slept) co_return slept.error();
  }
}

Op<void> stop_agent_process(Call call, std::string name, StopAgentOptions options) {
  const wire::StopAgent request{.kill_tasks = options.kill_tasks};
  const auto endpoint = parse_endpoint(name);
  if (endpoint) {
    auto stopped = co_await call.ask_at<void>(*endpoint, request);
    // A certificate of the cluster's own CA may name no host, so the agent's id verifies it.
    const auto certificates = call.host().transport().certificate_source();
    const bool needs_id = !stopped && stopped.error().code == Errc::unreachable &&
                          stopped.error().outcome == Outcome::not_applied && certificates &&
                          certificates->revokes_connections();
    if (!needs_id) co_return stopped;
  }
  const auto agent = co_await get_agent(call, name);
  if (!agent) co_return agent.error();
  // Another agent may listen at the last address of an absent one.
  if (!agent->is_connected) {
    co_return Error{Errc::unreachable, fmt::format("agent {} is not connected; to stop whichever "
                                                   "agent listens at its last address, name {}",
                                                   agent->id.value(), to_string(agent->endpoint))};
  }
  const admin::AgentTarget target{.id = agent->id, .endpoint = agent->endpoint};
  co_return co_await call.ask_agent<void>(target, request);
}

Op<std::vector<FrameworkInfo>> list_frameworks(Call call) {
  auto frameworks = co_await call.ask<wire::FrameworkRows>(wire::GetFrameworks());
  if (!frameworks) co_return std::move(frameworks).error();
  co_return public_records(std::move(frameworks->rows));
}

Op<void> await_idle_framework(Call call, FrameworkId id) {
  while (true) {
    const auto frameworks = co_await list_frameworks(call);
    if (!frameworks) {
      const auto paused = co_await pause_after(call, frameworks.error());
      if (!paused) co_return paused.error();
      continue;
    }
    const auto framework = std::ranges::find(*frameworks, id, &FrameworkInfo::id);
    if (framework == frameworks->end() || framework->tasks == 0) co_return Result<void>();
    auto slept = co_await call.sleep(drain_poll_interval);
    if (!slept) co_return slept;
  }
}

}  // namespace
}  // namespace cluster::calls

namespace cluster {

Op<std::vector<AgentInfo>> Client::AgentApi::list() const {
  return calls::start(client_, calls::list_agents);
}

Op<AgentInfo> Client::AgentApi::get(std::string agent) const {
  return calls::start(client_, calls::get_agent, std::move(agent));
}

Op<AgentInfo> Client::AgentApi::drain(std::string agent, ChangeOptions options) const {
  return drain_within(std::move(agent), Duration(), std::move(options));
}

Op<AgentInfo> Client::AgentApi::drain_within(std::string agent, Duration deadline,
                                             ChangeOptions options) const {
  wire::AdminBody request = wire::ChangeAgentRequest{
      .to = AgentRecord::Service::draining, .drain_seconds = wire::drain_seconds_of(deadline)};
  return calls::start(client_, calls::change_agent, std::move(agent), std::move(request),
                      std::move(options));
}

Op<DrainStatus> Client::AgentApi::drain_status(std::string agent) const {
  return calls::start(client_, calls::get_drain_status, std::move(agent), true);
}

Op<DrainStatus> Client::AgentApi::wait_until_drained(std::string agent) const {
  return calls::start(client_, calls::wait_for_drain, std::move(agent));
}

Op<AgentInfo> Client::AgentApi::deactivate(std::string agent, ChangeOptions options) const {
  wire::AdminBody request = wire::ChangeAgentRequest{.to = AgentRecord::Service::deactivated};
  return calls::start(client_, calls::change_agent, std::move(agent), std::move(request),
                      std::move(options));
}

Op<AgentInfo> Client::AgentApi::activate(std::string agent, ChangeOptions options) const {
  wire::AdminBody request = wire::ChangeAgentRequest{.to = AgentRecord::Service::active};
  return calls::start(client_, calls::change_agent, std::move(agent), std::move(request),
                      std::move(options));
}

Op<AgentInfo> Client::AgentApi::label(std::string agent, AgentLabelChange change,
                                      ChangeOptions options) const {
  wire::AdminBody request = wire::ChangeAgentRequest{.to = std::move(change)};
  return calls::start(client_, calls::change_agent, std::move(agent), std::move(request),
                      std::move(options));
}

Op<AgentInfo> Client::AgentApi::schedule_maintenance(std::string agent, MaintenanceWindow window,
                                                     ChangeOptions options) const {
  wire::AdminBody request = wire::ChangeAgentRequest{.to = std::optional(window)};
  return calls::start(client_, calls::change_agent, std::move(agent), std::move(request),
                      std::move(options));
}

Op<AgentInfo> Client::AgentApi::cancel_maintenance(std::string agent, ChangeOptions options) const {
  wire::AdminBody request = wire::ChangeAgentRequest{.to = wire::ChangeAgentRequest::Window()};
  return calls::start(client_, calls::change_agent, std::move(agent), std::move(request),
                      std::move(options));
}

Op<AgentInfo> Client::AgentApi::remove(std::string agent, ChangeOptions options) const {
  wire::AdminBody request = wire::ChangeAgentRequest{.to = wire::ChangeAgentRequest::Gone()};
  if (options.force)
    request = wire::ChangeAgentRequest{.to = wire::ChangeAgentRequest::GoneWithVolumes()};
  return calls::start(client_, calls::change_agent, std::move(agent), std::move(request),
                      std::move(options));
}

Op<void> Client::AgentApi::stop(std::string agent, StopAgentOptions stop) const {
  return calls::start(client_, calls::stop_agent_process, std::move(agent), stop);
}

Op<AgentInfo> Client::RoleApi::reserve_resources(std::string agent, Reservation reservation,
                                                 ChangeOptions options) const {
  wire::AdminBody request = wire::ChangeReservationRequest{.kind = OperationRecord::Kind::reserve,
                                                           .reservation = std::move(reservation)};
  return calls::start(client_, calls::change_agent, std::move(agent), std::move(request),
                      std::move(options));
}

Op<AgentInfo> Client::RoleApi::unreserve_resources(std::string agent, Reservation reservation,
                                                   ChangeOptions options) const {
  wire::AdminBody request = wire::ChangeReservationRequest{.kind = OperationRecord::Kind::unreserve,
                                                           .reservation = std::move(reservation)};
  return calls::start(client_, calls::change_agent, std::move(agent), std::move(request),
                      std::move(options));
}

Op<std::vector<FrameworkInfo>> Client::FrameworkApi::list() const {
  return calls::start(client_, calls::list_frameworks);
}

Op<void> Client::FrameworkApi::remove(std::string framework, ChangeOptions options) const {
  return calls::start(client_, calls::apply_change,
                      wire::RemoveFrameworkRequest{FrameworkId(std::move(framework))},
                      std::move(options));
}

Op<void> Client::FrameworkApi::wait_for_tasks(std::string framework) const {
  return calls::start(client_, calls::await_idle_framework, FrameworkId(std::move(framework)));
}

}  // namespace cluster
