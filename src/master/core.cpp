// The core's start, end and timers, and the dispatch of inputs to its parts.

#include "master/core.hpp"

#include <algorithm>
#include <utility>

#include "api/model/maintenance.hpp"
#include "master/allocator_input.hpp"
#include "master/parts/access.hpp"
#include "master/parts/activity.hpp"
#include "master/parts/agents.hpp"
#include "master/parts/disk_quotas.hpp"
#include "master/parts/frameworks.hpp"
#include "master/parts/offers.hpp"
#include "master/parts/operations.hpp"
#include "master/parts/reserves.hpp"
#include "master/parts/sessions.hpp"
#include "master/parts/task_tokens.hpp"
#include "master/parts/tasks.hpp"
#include "master/state/job_files.hpp"

namespace cluster::master {

struct Core::Owned {
  Owned(const ClusterState& state, MasterOptions its_options, Logger its_logger, std::uint64_t term,
        Counters its_counters, Absences its_absences)
      : options(std::move(its_options)),
        logger(std::move(its_logger)),
        counters(its_counters),
        absences(std::move(its_absences)),
        parts{.state = state,
              .options = options,
              .logger = logger,
              .term = term,
              .counters = counters,
              .allocator = allocator,
              .sessions = sessions,
              .agents = agents,
              .frameworks = frameworks,
              .offers = offers,
              .tasks = tasks,
              .reserves = reserves,
              .operations = operations,
              .activity = activity,
              .refusals = refusals,
              .absences = absences,
              .disk_quotas = disk_quotas} {}

  const MasterOptions options;
  const Logger logger;
  Counters counters;
  Allocator allocator{options.allocator};
  Absences absences;
  const Parts parts;

  Sessions sessions{parts};
  Agents agents{parts};
  Frameworks frameworks{parts};
  Offers offers{parts};
  Tasks tasks{parts};
  Reserves reserves{parts};
  Operations operations{parts};
  Activity activity;
  Refusals refusals{parts};
  DiskQuotas disk_quotas{parts};
};

Core::Core(const ClusterState& state, MasterOptions options, Logger logger, std::uint64_t term,
           Timestamp at, Counters counters, Absences absences)
    : owned_(std::make_unique<Owned>(state, std::move(options), std::move(logger), term, counters,
                                     std::move(absences))),
      parts_(owned_->parts) {
  for (const auto& [name, role] : parts_.state.roles()) {
    pass_role(parts_.allocator, parts_.state, name);
  }
  owned_->absences.begin(at.now, parts_.state);
  parts_.frameworks.start(at);
  parts_.agents.start(at);
  parts_.disk_quotas.start(at);
  next_check_ = at.now + parts_.options.ping_interval;
  parts_.logger.info("leading", "term", term, "agents", parts_.agents.size(), "frameworks",
                     parts_.frameworks.size(), "tasks", parts_.state.open_tasks());
}

Core::~Core() = default;

void Core::opened(Timestamp at, SessionId session, Lane lane, SessionPeer peer) {
  parts_.sessions.open(at, session, lane, std::move(peer));
}

void Core::closed(Timestamp at, SessionId id, Effects& effects) {
  parts_.sessions.forget(at, id, effects);
  parts_.offers.make_due(at, effects);
}

void Core::on(Timestamp at, SessionId id, const wire::AgentMessage& message, Effects& effects) {
  Session* session = parts_.sessions.find(id);
  if (!session) return;
  session->heard = at.now;
  const AgentId agent = session->agent;
  if (agent) parts_.agents.on_heard(at, agent);

  if (const auto* request = message.get_if<wire::RegisterAgentRequest>()) {
    parts_.agents.on(at, id, *request, effects);
  } else if (const auto* update = message.get_if<wire::AgentUpdate>(); update && agent) {
    const TaskKey key{update->framework, update->status.task};
    if (!update->spans.empty() && parts_.tasks.agent_of(key) == agent) {
      parts_.activity.on_spans(key, update->spans);
    }
    TaskStatus status = update->status;
    status.at = parts_.agents.leader_time(at, agent, status.at, parts_.state.find(key));
    parts_.tasks.on_update(at, agent, update->framework, status, effects);
  } else if (const auto* condition = message.get_if<wire::AgentCondition>(); condition && agent) {
    parts_.agents.on(at, agent, *condition, effects);
  } else if (const auto* data = message.get_if<wire::AgentExecutorMessage>(); data && agent) {
    parts_.frameworks.on(agent, *data, effects);
  } else if (const auto* question = message.get_if<wire::AccessQuery>(); question && agent) {
    answer_access_query(at, parts_, id, agent, *question, effects);
  } else if (const auto* removal = message.get_if<wire::VolumeRemoval>(); removal && agent) {
    parts_.operations.on(at, agent, *removal, effects);
  } else if (const auto* report = message.get_if<wire::DiskReport>(); report && agent) {
    parts_.disk_quotas.on(at, agent, *report, effects);
  } else if (const auto* load = message.get_if<wire::LoadReport>(); load && agent) {
    parts_.agents.on(at, agent, *load);
  } else if (const auto* renewal = message.get_if<wire::LeaseRenewal>(); renewal && agent) {
    parts_.agents.on(at, agent, *renewal, effects);
  } else if (const auto* held = message.get_if<wire::JobFilesQuery>(); held && agent) {
    if (auto release = registry::unneeded_files(parts_.state, *held); !release.tasks.empty())
      effects.send(id, wire::AgentMessage(std::move(release)));
  } else if (const auto* pong = message.get_if<wire::AgentPong>(); pong && agent) {
    parts_.agents.on_clock(at, agent, pong->clock);
    renew_task_tokens(at, parts_, id, effects);
  } else {
    parts_.sessions.protocol_error(
        at, id,
        Error{Errc::protocol, "an agent registers first, then speaks of its tasks and itself"},
        effects);
  }
  parts_.offers.make_due(at, effects);
}

void Core::on(Timestamp at, SessionId id, const wire::SchedulerMessage& message, Effects& effects) {
  Session* session = parts_.sessions.find(id);
  if (!session) return;
  session->heard = at.now;
  const FrameworkId framework = session->framework;

  if (const auto* subscribe = message.get_if<wire::Subscribe>()) {
    parts_.frameworks.on(at, id, *subscribe, effects);
  } else if (message.is<wire::SchedulerPong>()) {
    // The message only shows that the scheduler is alive, which is already recorded.
  } else if (framework && parts_.frameworks.session_of(framework) == id) {
    parts_.frameworks.on(at, framework, message, effects);
  } else {
    parts_.sessions.protocol_error(
        at, id, Error{Errc::protocol, "a scheduler calls once it is subscribed"}, effects);
  }
  parts_.offers.make_due(at, effects);
}

void Core::garbage(Timestamp at, SessionId id, const Error& error, Effects& effects) {
  parts_.sessions.protocol_error(at, id, error, effects);
}

void Core::applied(Timestamp at, const std::vector<ClusterEvent>& events, Effects& effects) {
  owned_->absences.on(at.now, parts_.state, events);
  if (events.size() > 2) effects.actions.reserve(effects.actions.size() + events.size());
  for (const ClusterEvent& event : events) on_event(at, event, effects);
  parts_.offers.make_due(at, effects);
}

void Core::on_event(Timestamp at, const ClusterEvent& event, Effects& effects) {
  using Kind = ClusterEvent::Kind;
  parts_.disk_quotas.on(event);
  switch (event.kind) {
    case Kind::agent_registered: return parts_.agents.on_registered(at, event.agent, effects);
    case Kind::agent_lost: return parts_.agents.on_lost(at, event.agent, event.message, effects);
    case Kind::agent_changed: return parts_.agents.on_changed(at, event.agent, effects);
    case Kind::framework_registered:
      return parts_.frameworks.on_registered(at, event.framework, effects);
    case Kind::framework_removed: return parts_.frameworks.on_removed(at, event.framework, effects);
    case Kind::framework_disconnected:
      return parts_.frameworks.on_disconnected(at, event.framework, effects);
    case Kind::role_changed:
      pass_role(parts_.allocator, parts_.state, event.role);
      parts_.disk_quotas.check(at, effects);  // Agents hear of a limit before the next task.
      return parts_.offers.on_change(at);
    case Kind::task_launched: return parts_.tasks.on_launched(at, event, effects);
    case Kind::task_kill_requested: return parts_.tasks.send_kill(event.task, effects);
    case Kind::task_ended: return parts_.tasks.on_ended(at, event, effects);
    case Kind::access_changed:
      parts_.agents.check_rights(at, effects);
      return parts_.frameworks.check_rights(at, effects);
    case Kind::operation_changed: return parts_.operations.on_changed(event.operation, effects);
    case Kind::document_changed:
      if (documents::maintenance.has_name(event.document))
        parts_.agents.on_schedule_changed(at, effects);
      return;
    case Kind::format_raised:
    case Kind::task_acknowledged:
    case Kind::secret_changed:
    case Kind::audit_recorded:
    case Kind::instances_changed:
    case Kind::job_submitted:
    case Kind::job_changed:
    case Kind::refused: return;  // The proposal's `OnResult` handles it.
  }
}

void Core::request_round(Timestamp at, Effects& effects) {
  parts_.offers.on_change(at);
  parts_.offers.make_due(at, effects);
}

void Core::wake(Timestamp at, Effects& effects) {
  if (parts_.agents.start_deadline() <= at.now) parts_.agents.continue_start(at);
  if (next_check_ <= at.now) {
    check_timeouts(at, effects);
    next_check_ = at.now + parts_.options.ping_interval;
  }
  if (parts_.offers.refusals_end() <= at.now) parts_.offers.on_change(at);
  parts_.offers.make_due(at, effects);
}

Time Core::deadline() const {
  return std::min({next_check_, parts_.agents.start_deadline(), parts_.offers.deadline()});
}

void Core::check_timeouts(Timestamp at, Effects& effects) {
  // A master that was stopped or suspended received no messages meanwhile, which is not the peers'
  // fault. So everybody gets a full timeout from then on, as after the start of a new leader.
  if (at.resumed > last_resumed_) {
    last_resumed_ = at.resumed;
    parts_.sessions.forgive_silence(at.resumed);
    parts_.agents.forgive_silence(at.resumed);
    parts_.frameworks.forgive_silence(at.resumed);
  }
  // Each agent gets a ping, and actions are too large to be moved again and again.
  effects.actions.reserve(effects.actions.size() + parts_.agents.size() + parts_.frameworks.size());
  parts_.agents.check(at, effects);
  parts_.frameworks.check(at, effects);
  parts_.offers.rescind_old(at, effects);
  parts_.operations.check(at, effects);
  parts_.disk_quotas.check(at, effects);
}

void Core::stop(std::optional<Endpoint> leader, Effects& effects) {
  parts_.sessions.redirect_all(leader, effects);
  parts_.logger.info("no longer leading", "term", parts_.term);
}

LiveView Core::view(Timestamp at) {
  LiveView view{.at = at.wall, .tasks = parts_.tasks.view()};
  parts_.agents.add_to(view, at.now);
  parts_.frameworks.add_to(view);
  parts_.disk_quotas.add_to(view);
  if (add_to_view_) add_to_view_(view);
  return view;
}

AgentFence Core::fence_of(const AgentId& id, Time now) const {
  return parts_.agents.fence_of(id, now);
}

AgentProcess Core::process_of(const AgentId& id) const { return parts_.agents.process_of(id); }

ResourceUtilization Core::utilization_of(const AgentId& id) const {
  return parts_.agents.utilization_of(id).shown();
}

Metrics Core::metrics() const {
  auto gauge = [](std::string name, std::string help, std::size_t value) {
    return Metric{std::move(name), std::move(help), Metric::Kind::gauge,
                  static_cast<double>(value)};
  };
  Metrics metrics = {
      gauge("cluster_master_sessions", "Sessions of agents, schedulers and operators' tools.",
            parts_.sessions.all().size()),
      gauge("cluster_master_agents_connected", "Connected agents.",
            parts_.agents.connected_count()),
      gauge("cluster_master_agents_silent", "Registered agents that do not answer.",
            parts_.agents.silent_count()),
      gauge("cluster_master_losses_suspended",
            "1 while no agent is declared unreachable, because most are silent.",
            parts_.agents.are_losses_suspended() ? 1 : 0),
      gauge("cluster_master_agents_duplicate", "Rejected copies of agents.",
            parts_.agents.duplicate_count()),
      gauge("cluster_master_agents_disk_faults", "Agents with a disk that hangs or has failed.",
            parts_.agents.disk_fault_count()),
      gauge("cluster_master_agent_certificates_expiring",
            "Agents whose certificates must be renewed soon.",
            parts_.agents.expiring_certificate_count()),
      gauge("cluster_master_agent_clock_offset_seconds",
            "The largest difference between an agent's clock and the leader's.",
            parts_.agents.clock_offset_max()),
      gauge("cluster_master_frameworks_connected", "Frameworks that are subscribed.",
            parts_.frameworks.connected_count()),
      gauge("cluster_master_offers_outstanding", "Offers that are neither accepted nor declined.",
            parts_.offers.outstanding_count()),
      gauge("cluster_master_tasks_open", "Tasks that have not ended.",
            parts_.state.open_tasks() + parts_.tasks.launches_count()),
  };
  const Metrics of_allocator = parts_.allocator.metrics();
  metrics.insert(metrics.end(), of_allocator.begin(), of_allocator.end());
  const Metrics of_agents = parts_.agents.utilization_metrics();
  metrics.insert(metrics.end(), of_agents.begin(), of_agents.end());
  const Metrics of_activity = parts_.activity.metrics();
  metrics.insert(metrics.end(), of_activity.begin(), of_activity.end());
  return metrics;
}

}  // namespace cluster::master
