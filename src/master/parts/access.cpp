#include "master/parts/access.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include "api/model/caller.hpp"
#include "api/model/hidden_values.hpp"
#include "api/model/host_privileges.hpp"
#include "api/model/job_file_move.hpp"
#include "api/model/service_volumes.hpp"
#include "api/wire/spec_codec.hpp"
#include "base/bytes/sha256.hpp"
#include "base/task/framework_names.hpp"
#include "base/task/framework_volumes.hpp"
#include "master/parts/agents.hpp"
#include "master/parts/disk_quotas.hpp"
#include "master/parts/sessions.hpp"
#include "master/state/access_control.hpp"
#include "master/state/access_objects.hpp"
#include "master/state/backup_holders.hpp"
#include "master/state/host_policy.hpp"
#include "master/state/privileged_inputs.hpp"
#include "master/state/reservation_access.hpp"
#include "master/state/task_callers.hpp"
#include "master/state/task_volumes.hpp"
#include "master/state/teams.hpp"
#include "master/state/volume_access.hpp"
#include "master/state/volume_sets.hpp"

namespace cluster::master {
namespace {

constexpr Duration same_row_interval = std::chrono::minutes(10);
constexpr std::size_t rows_per_minute_max = 10;
constexpr std::size_t recent_max = 1000;
constexpr std::size_t reported_change_size_max = 400;
constexpr Duration command_pause = std::chrono::minutes(1);
constexpr const char* command_mark = "\n";  // Begins the keys of commands. No name begins so.
constexpr std::string_view agent_principal = "agent:";  // See `cluster::caller_of`.

// Compares hashes, so that the time says nothing about the token.
bool is_same_token(const std::string& a, const std::string& b) {
  Sha256 of_a;
  of_a.add(a);
  Sha256 of_b;
  of_b.add(b);
  return of_a.bytes() == of_b.bytes();
}

std::string text_of(const wire::AccessQuery& question, const AgentId& agent) {
  const std::string right(to_string(question.right));
  if (question.right == Right::agents && !question.stored_volume.empty())
    return "manage volume " + question.stored_volume + " on agent " + agent.value();
  if (question.task.empty()) return right + " on agent " + agent.value();
  return right + " on task " + question.task.value() + " of framework " +
         question.framework.value();
}

}  // namespace

Result<Caller> identify(const ClusterState& state, const MasterOptions& options, Caller caller,
                        WallTime now) {
  if (!caller.token.empty() && !options.own_token.empty() &&
      is_same_token(caller.token, options.own_token)) {
    return Caller{.from = std::move(caller.from), .is_trusted = true};
  }
  return registry::AccessControl(state).identify(std::move(caller), now, options.secrets.get());
}

namespace {

// Returns why the caller may not do this with a task; "" if it may. A task that the caller may not
// see is refused like one that does not exist.
std::string refusal_of(const registry::AccessControl& access, const Caller& caller, Right right,
                       const AccessObject& object) {
  if (access.allows(caller, right, object)) return "";
  const bool is_seen = access.allows(caller, Right::view, object);
  return is_seen ? access.refusal(caller, right, object)
                 : access.refusal_without_object(caller, right);
}

std::string refusal_for_volume(const ClusterState& state, const Caller& caller,
                               const wire::AccessQuery& question) {
  const registry::AccessControl access(state);
  const std::string& volume = question.stored_volume;
  if (question.right == Right::view) {
    if (volume == wire::any_job && access.rights_of(caller).allows_some(Right::view)) return "";
    return refusal_of(
        access, caller, Right::view,
        registry::object_of_volume(
            state, qualified_name(project_of_reserved_volume(volume), volume), question.role));
  }
  for (const auto& need : registry::needs_to_manage_volume(state, caller, volume, question.role)) {
    const std::string refusal = access.refusal(caller, need.right, need.object);
    if (!refusal.empty()) return "to manage the volume " + volume + ", " + refusal;
  }
  if (question.only_reads) return "";
  return access.denial(caller, registry::host_needs_of_volume(state, caller, volume)).text;
}

// Agents store no owner with the tasks of frameworks, and an earlier team may have used these ids.
bool may_be_of_earlier_team(const ClusterState& state, const AgentId& agent, const TaskKey& key) {
  if (project_of_framework(key.framework.value()).empty()) return false;
  const auto is_there = [&](const TaskRecord& task) {
    return task.key == key && task.agent == agent;
  };
  const TaskRecord* open = state.find(key);
  return (open == nullptr || !is_there(*open)) &&
         std::none_of(state.history().rbegin(), state.history().rend(), is_there);
}

AccessObject object_in_question(const ClusterState& state, const AgentId& agent,
                                const wire::AccessQuery& question) {
  // A grant that names only the project must not reach the files of a removed team.
  if (registry::is_of_removed_team(state.tables(), question.role) ||
      may_be_of_earlier_team(state, agent, {question.framework, question.task}))
    return {};
  const bool has_job = !question.job.empty() && question.job != wire::any_job;
  if (has_job && !question.role.empty()) {
    return {.role = question.role == "*" ? "" : question.role, .job = question.job, .is_job = true};
  }
  if (question.framework.empty())
    return has_job ? registry::object_of(state, JobId(question.job)) : AccessObject();
  const AccessObject task = registry::object_of(state, TaskKey{question.framework, question.task});
  return has_job && task.job.empty() ? registry::object_of(JobId(question.job)) : task;
}

// A caller who enters a task gets its privileges. A request without a task can enter any.
std::string refusal_of_entry(const ClusterState& state, const Caller& caller,
                             const wire::AccessQuery& question, const AccessObject& object) {
  const TaskKey task{question.framework, question.task};
  // After the end of a task, the agent reads only its sandbox.
  const bool reads_as_task = question.enters_task && state.find(task) != nullptr;
  if (question.right != Right::exec && !reads_as_task) return "";
  if (!registry::is_shared_cluster(state)) return "";
  std::string refusal = registry::AccessControl(state).refusal(caller, Right::host, object);
  if (refusal.empty() || question.task.empty()) return refusal;
  const auto privileges = registry::host_privileges_of_task(state, task);
  if (!privileges.empty()) return host_privileges_text(privileges) + refusal;
  if (question.right != Right::exec) return "";
  const auto needs = registry::host_needs_of_writer(state, caller, task);
  return registry::AccessControl(state).denial(caller, needs).text;
}

// True if the caller is the agent of a living task that is to get the files of `question.task`.
bool copies_for_task(const ClusterState& state, const Caller& caller,
                     const wire::AccessQuery& question) {
  if (question.reader.empty() || question.right != Right::output || !is_agent(caller)) return false;
  const TaskRecord* reader = state.find(TaskKey{question.framework, question.reader});
  if (reader == nullptr || !may_be_agent(caller, reader->agent.value())) {
    return false;
  }
  const auto spec = wire::decode_task_spec(reader->own_spec().view());
  return spec && std::ranges::find(spec->settings.files_from, question.task.value(),
                                   &StageFiles::task) != spec->settings.files_from.end();
}

// True if the caller is the agent to which `question.volume` moves from the agent that asks,
// or which stores or restores its backup. The files of jobs move in the same way.
bool copies_for_move(const ClusterState& state, const Caller& caller, const AgentId& asking,
                     const wire::AccessQuery& question) {
  if (!is_agent(caller)) return false;
  if (question.volume == job_files_in_query) {
    const auto files = documents::job_file_moves.find(state, asking.value());
    return question.right == Right::output && files && may_be_agent(caller, files->to);
  }
  for (const std::string& reader : registry::readers_of_backup(state, question.volume, asking)) {
    if (may_be_agent(caller, reader)) return true;
  }
  const EvacuationRecord* record = documents::evacuations.find(state, asking.value()).understood();
  const auto is_its_target = [&](const VolumeSet& set) {
    return set.reserves_room() && set.has(question.volume) && may_be_agent(caller, set.to);
  };
  if (record && std::ranges::any_of(record->sets, is_its_target)) return true;
  const auto owned = registry::find_owned_volume(state, question.volume);
  const VolumeMove* move = owned ? move_under_way(owned->volumes, owned->instance) : nullptr;
  return move != nullptr && move->from == asking.value() && !move->to.empty() &&
         may_be_agent(caller, move->to);
}

Caller shown_caller(const Parts& parts, const AgentId& agent, const wire::AccessQuery& question) {
  Caller shown = question.caller;
  shown.is_trusted = false;  // An agent does not ask about masters.
  const Delegations& delegations = *parts.options.delegations;
  // The key names the agent, so that one agent cannot use its token at another.
  const auto found = delegations.find(shown.token + '@' + agent.value());
  return found == delegations.end() ? shown : found->second;
}

// Returns the caller with its name in the audit trail, or nothing for this master's own work. On an
// insecure cluster, or after a delay, the caller's token may not be valid.
std::optional<Caller> audited_caller(Timestamp at, const Parts& parts, const Caller& shown) {
  if (!shown.token.empty() && is_same_token(shown.token, parts.options.own_token)) return {};
  const auto identified = identify(parts.state, parts.options, shown, at.wall);
  Caller who = identified ? *identified : shown;
  if (who.name.empty()) who.name = who.from;
  if (const auto token = registry::parse_token(shown.token); token && identified && !who.workload)
    who.name += " (token " + std::string(token->id) + ")";
  return who;
}

// Returns nothing if the reported change gets no row.
std::optional<AuditRecord> row_of_report(Timestamp at, const Parts& parts, const AgentId& agent,
                                         const wire::AccessQuery& report) {
  const auto who = audited_caller(at, parts, shown_caller(parts, agent, report));
  if (!who) return {};
  const std::string change = report.change.substr(0, reported_change_size_max);
  const std::string what = report.task.empty() ? change + " on agent " + agent.value()
                                               : text_of(report, agent) + ": " + change;
  return AuditRecord{.at = at.wall,
                     .who = who->name,
                     .what = audit_text_without_arguments(what),
                     .from = who->from};
}

bool asks_about_reservations(const wire::AccessQuery& question) {
  return question.is_filter && question.right == Right::view && question.job == wire::any_job &&
         !question.role.empty() && question.task.empty() && question.stored_volume.empty();
}

wire::AccessVerdict decide(Timestamp at, const Parts& parts, const AgentId& agent,
                           const wire::AccessQuery& question, Effects& effects) {
  const registry::AccessControl access(parts.state);
  wire::AccessVerdict verdict{.id = question.id, .is_enforced = access.has_grants()};
  // Without an id, the agent only asks whether there are grants.
  if (question.id == 0) return verdict;
  Caller shown = shown_caller(parts, agent, question);
  // Only the agents of an insecure cluster serve whoever reaches them.
  const auto* session = parts.sessions.find(parts.agents.session_of(agent));
  if (access.is_open_to(shown) && (session == nullptr || session->peer.has_certificate))
    shown.name = anonymous_peer;
  const auto record_command = [&](const Caller& who) {
    if (question.right != Right::exec || question.task.empty() || who.is_trusted) return;
    if (question.is_reported) return;
    if (const auto author = audited_caller(at, parts, shown))
      parts.refusals.record(at, *author, text_of(question, agent), "", effects);
  };
  if (!verdict.is_enforced && !needs_verification(shown)) {
    record_command(shown);
    return verdict;
  }
  const auto caller = identify(parts.state, parts.options, shown, at.wall);
  if (caller && copies_for_task(parts.state, *caller, question)) return verdict;
  if (caller && copies_for_move(parts.state, *caller, agent, question)) return verdict;
  // An upload names no role, so whoever may run anything may store built images.
  const bool is_for_any_job = question.right == Right::run && question.task.empty();
  if (caller && is_for_any_job && access.rights_of(*caller).allows_some(Right::run)) {
    if (question.wants_image_allowance)
      verdict.image_allowance = parts.disk_quotas.image_allowance(*caller);
    return verdict;
  }
  if (caller && asks_about_reservations(question)) {
    if (!registry::sees_reservations_of(question.role, access.rights_of(*caller)))
      verdict.refusal = access.refusal_without_object(*caller, Right::view);
    return verdict;
  }
  if (caller && question.job == wire::any_job &&
      access.rights_of(*caller).allows_some(question.right))
    return verdict;
  const AccessObject object = object_in_question(parts.state, agent, question);
  if (!caller) {
    verdict.refusal = caller.error().context;
  } else if (!question.stored_volume.empty()) {
    verdict.refusal = refusal_for_volume(parts.state, *caller, question);
  } else if (question.task.empty() && question.job.empty() && !is_for_any_job) {
    verdict.refusal = access.refusal(*caller, question.right, object);
  } else {
    verdict.refusal = refusal_of(access, *caller, question.right, object);
  }
  if (caller && verdict.refusal.empty())
    verdict.refusal = refusal_of_entry(parts.state, *caller, question, object);
  if (verdict.refusal.empty() && (question.right == Right::exec || question.enters_task)) {
    verdict.refusal = registry::refusal_of_token_access(parts.state, *caller,
                                                        {question.framework, question.task});
  }
  if (question.is_filter) return verdict;
  if (!verdict.refusal.empty()) {
    parts.refusals.record(at, caller ? *caller : shown, text_of(question, agent), verdict.refusal,
                          effects);
  } else {
    record_command(*caller);
  }
  return verdict;
}

}  // namespace

// Without TLS nobody can show a certificate, and every claim is believed.
std::string refusal_of_agent(const ClusterState& state, const SessionPeer& peer,
                             const AgentId& agent) {
  if (!peer.has_certificate || peer.caller.is_trusted ||
      registry::AccessControl(state).is_owner(peer.caller)) {
    return "";
  }
  std::string_view name = peer.caller.name;
  if (!name.starts_with(agent_principal)) {
    return "its certificate is not that of an agent; `cluster certs agent` makes one";
  }
  name.remove_prefix(agent_principal.size());
  if (!may_be_agent(peer.caller, agent.value())) {
    return "its certificate belongs to agent " + std::string(name) + ", not to " + agent.value();
  }
  return "";
}

void answer_access_query(Timestamp at, const Parts& parts, SessionId session, const AgentId& agent,
                         const wire::AccessQuery& question, Effects& effects) {
  const auto send = [&parts, session, agent](const wire::AccessVerdict& verdict, Effects& out) {
    parts.agents.on_verdict(agent, verdict);
    out.send(session, wire::AgentMessage(verdict));
  };
  if (question.change.empty()) return send(decide(at, parts, agent, question, effects), effects);
  // The agent repeats an unconfirmed report to the next leader.
  const auto confirm = [&parts, session, agent, send, id = question.id](
                           Timestamp, const Result<void>& result, Effects& out) {
    if (!result && result.error().outcome == Outcome::maybe) return;
    if (parts.agents.session_of(agent) != session) return;
    send({.id = id, .is_enforced = registry::AccessControl(parts.state).has_grants()}, out);
  };
  auto row = row_of_report(at, parts, agent, question);
  if (!row) return confirm(at, {}, effects);
  effects.propose(RecordRefusal{.row = *std::move(row)}, confirm);
}

// An empty `why` means that somebody runs a command in a task, which was allowed. This is called
// again and again while the command runs, so there is a new row only after a minute without a call.
void Refusals::record(Timestamp at, const Caller& caller, std::string what, std::string why,
                      Effects& effects) {
  const std::string& who = caller.name.empty() ? caller.from : caller.name;
  const bool is_refusal = !why.empty();
  if (is_refusal) {
    ++parts_.counters.permission_refused;
    parts_.logger.info("refused", "who", who, "what", what, "why", why);
  }
  if (recent_.size() >= recent_max) {
    std::erase_if(recent_, [&](const auto& one) {
      const bool is_command = one.first.starts_with(command_mark);
      return one.second + (is_command ? command_pause : same_row_interval) <= at.now;
    });
  }
  if (minute_begins_ == Time::min() || minute_begins_ + std::chrono::minutes(1) <= at.now) {
    minute_begins_ = at.now;
    in_minute_.clear();
  }
  const std::string key = (is_refusal ? "" : command_mark) + who + "\n" + what;
  const auto known = recent_.find(key);
  const Duration pause = is_refusal ? same_row_interval : command_pause;
  const bool is_repeated = known != recent_.end() && known->second + pause > at.now;
  if (is_repeated && !is_refusal) known->second = at.now;
  if (is_repeated || (is_refusal && recent_.size() >= recent_max)) return;
  if (is_refusal && ++in_minute_[caller.workload ? "" : caller.name] > rows_per_minute_max) return;
  recent_[key] = at.now;
  effects.propose(RecordRefusal{.row = {.at = at.wall,
                                        .who = who,
                                        .what = std::move(what),
                                        .from = caller.from,
                                        .refused = std::move(why)}});
}

}  // namespace cluster::master
