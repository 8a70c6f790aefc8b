// Requests that plan, begin, list and cancel the restores of scheduled backups.
#include <algorithm>
#include <cstdint>
#include <iterator>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "api/model/fencing.hpp"
#include "api/model/restore_text.hpp"
#include "api/wire/protection_messages.hpp"
#include "base/reasons/reasons.hpp"
#include "base/task/spec_rules.hpp"
#include "master/controllers/volume_backups/backup_choice.hpp"
#include "master/controllers/volume_backups/recovery_plan.hpp"
#include "master/controllers/volume_backups/restore_checks.hpp"
#include "master/controllers/volume_backups/restore_replicas.hpp"
#include "master/controllers/volume_backups/restorer.hpp"
#include "master/operator/requests/request_kinds.hpp"
#include "master/parts/disk_quotas.hpp"
#include "master/state/backup_holders.hpp"
#include "master/state/privileged_inputs.hpp"
#include "master/state/revisions.hpp"
#include "master/state/volume_access.hpp"

namespace cluster::operators {
namespace {

// A recovery also changes the volumes and services that come with the requested one.
std::vector<registry::AccessNeed> needs_of_recovery(const ClusterState& state, const Caller& caller,
                                                    const VolumeRecovery& recovery) {
  if (registry::AccessControl(state).allows(caller, Right::agents, {})) return {};
  std::vector<registry::AccessNeed> all;
  const auto add = [&](const std::string& volume, const std::string& role) {
    std::ranges::copy(registry::needs_to_manage_volume(state, caller, volume, role),
                      std::back_inserter(all));
  };
  for (const VolumeRecovery& part : registry::parts_of_recovery(recovery)) {
    std::vector<std::string> changed = part.emptied;
    for (const RecoveredVolume& one : part.volumes) {
      add(one.volume, one.identity.role);
      changed.push_back(one.volume);
    }
    for (const std::string& volume : changed)
      std::ranges::copy(registry::host_needs_of_volume(state, caller, volume),
                        std::back_inserter(all));
    for (const RecoveredInstance& one : part.instances) {
      ServiceVolumes volumes = documents::volumes.find(state, one.service).or_empty();
      volumes.service = one.service;
      all.push_back({Right::run, registry::object_of_volumes(state.tables(), volumes)});
    }
  }
  return all;
}

RequestNeeds needs_to_restore(const Context& context, const char* what, const std::string& volume,
                              const std::string& role) {
  RequestNeeds all = needs(what, Right::agents);
  auto own = registry::needs_to_manage_volume(context.state, context.request.caller, volume, role);
  if (!own.empty()) all.needs = std::move(own);
  return all;
}

RequestNeeds needs_for(const Context& context, const wire::RecoverVolumeRequest& request) {
  const auto history = protection::recorded_history(context.state, request.volume, request.id);
  return needs_to_restore(context, "recover a volume",
                          history.volume.empty() ? request.volume : history.volume,
                          history.identity.role);
}

RequestNeeds needs_for(const Context& context, const wire::PlanVolumeRecovery& plan) {
  return needs_for(context, plan.request);
}

RequestNeeds needs_for(const Context& context, const wire::CancelVolumeRestore& request) {
  const auto recovery = documents::volume_recoveries.find(context.state, request.key);
  RequestNeeds all = needs_to_restore(context, "cancel a restore",
                                      request.key.substr(0, request.key.find('/')), {});
  auto own = needs_of_recovery(context.state, context.request.caller, recovery.or_empty());
  if (!own.empty()) all.needs = std::move(own);
  return all;
}

RestoredVolumeInfo restored_volume_info(const ClusterState& state, const VolumeRecovery& part,
                                        const RecoveredVolume& one) {
  const auto history = protection::recorded_history(state, one.volume, one.identity.id);
  return {.name = one.volume,
          .id = one.identity.id,
          .agent = part.to,
          .service = history.service,
          .instance = history.instance,
          .taken_at = one.backup.taken_at,
          .place = one.backup.holder.empty() ? one.backup.file : one.backup.holder,
          .bytes = one.backup.bytes,
          .origin = one.origin};
}

// The record has only the volumes that the caller may see or manage.
VolumeRestoreInfo restore_info(const Call& call, const std::string& key,
                               const VolumeRecovery& recovery) {
  const auto rights = registry::AccessControl(call.state).rights_of(call.request.caller);
  const auto is_shown = [&](const AccessObject& object) {
    return rights.allows(Right::view, object) || rights.allows(Right::run, object) ||
           rights.allows(Right::agents, {});
  };
  const AgentRecord* target = call.state.find(AgentId(recovery.to));
  VolumeRestoreInfo info{.key = key,
                         .step = shown_restore_step(recovery),
                         .source = recovery.from,
                         .target = recovery.to,
                         .target_hostname = target == nullptr ? recovery.to : target->hostname,
                         .started_at = recovery.started_at,
                         .ended_at = recovery.ended_at,
                         .problem = recovery.problem,
                         .detail = {recovery.reason, recovery.values}};
  for (const VolumeRecovery& part : registry::parts_of_recovery(recovery)) {
    for (const RecoveredVolume& one : part.volumes) {
      if (is_shown(registry::object_of_volume(call.state, one.volume, one.identity.role)))
        info.volumes.push_back(restored_volume_info(call.state, part, one));
    }
    for (const std::string& name : part.emptied) {
      if (is_shown(registry::object_of_volume(call.state, name, recovery.role)))
        info.emptied.push_back(name);
    }
    for (const RecoveredInstance& one : part.instances) {
      if (std::ranges::count(info.services, one.service) == 0 &&
          is_shown(registry::object_of_volumes(call.state.tables(), {.service = one.service})))
        info.services.push_back(one.service);
    }
  }
  return info;
}

wire::RecoveryStatus status_of_recovery(const VolumeRestoreInfo& info) {
  wire::RecoveryStatus status{.key = info.key,
                              .hostname = info.target_hostname,
                              .emptied = info.emptied,
                              .has_ended = info.ended_at != WallTime(),
                              .problem = info.problem,
                              .restore = info};
  for (const RestoredVolumeInfo& one : info.volumes) {
    status.volumes.push_back({.name = one.name,
                              .id = one.id,
                              .agent = one.agent,
                              .service = one.service,
                              .instance = one.instance,
                              .backed_up_at = one.taken_at});
  }
  return status;
}

bool fulfils_request(const ClusterState& state, const VolumeRecovery& active,
                     const wire::RecoverVolumeRequest& request) {
  if (active.has_new_name == request.new_name.empty()) return false;
  if (!request.to.empty() && request.to != active.to) return false;
  if (!active.has_new_name && !protection::follows_decision(state, active, request)) return false;
  const auto is_requested = [&](const RecoveredVolume& one) {
    const bool is_it = active.has_new_name
                           ? one.volume == request.new_name && one.origin_id == request.id
                           : one.volume == request.volume && one.identity.id == request.id;
    return is_it && (request.at == WallTime() || one.backup.taken_at <= request.at);
  };
  return std::ranges::any_of(registry::parts_of_recovery(active), [&](const VolumeRecovery& part) {
    return std::ranges::any_of(part.volumes, is_requested) ||
           (part.from == request.agent && std::ranges::count(part.expendable, request.volume) > 0);
  });
}

// Returns the size of the new volumes that are still being restored, by role.
std::map<std::string, std::uint64_t> bytes_of_arriving_volumes(const ClusterState& state) {
  std::map<std::string, std::uint64_t> bytes;
  for (const auto& other : documents::volume_recoveries.all(state)) {
    if (!other->is_active() || !other->has_new_name) continue;
    for (const RecoveredVolume& one : other->volumes) {
      bytes[protection::charged_role(state, one.volume, one.identity)] += one.backup.bytes;
    }
  }
  return bytes;
}

Result<void> check_restore_quota(const Call& call, const VolumeRecovery& plan) {
  const master::DiskQuotas& quotas = call.core.disk_quotas();
  for (const VolumeRecovery& part : registry::parts_of_recovery(plan)) {
    std::vector<RecoveredVolume> all = part.volumes;
    for (const std::string& name : part.emptied) all.push_back({name, {.role = plan.role}});
    for (const RecoveredVolume& one : all) {
      const std::string role = protection::charged_role(call.state, one.volume, one.identity);
      if (plan.has_new_name)
        return quotas.check_new_volume(role, one.backup.bytes,
                                       bytes_of_arriving_volumes(call.state));
      if (part.from != part.to) continue;
      if (auto fits = quotas.check_set_aside(role); !fits) return fits;
    }
  }
  return {};
}

SetDocument proof_of_absence(const std::string& agent, WallTime at) {
  return {.name = document_of_absence(agent), .value = {}, .jobs = {}, .at = at};
}

void plan_or_recover(const Call& call, const wire::RecoverVolumeRequest& request, bool begins) {
  if (!call.is_valid(rules::problem_of_scoped_id("the volume's name", request.volume)) ||
      !call.has_room())
    return;
  // A client that was interrupted waits for its restore again.
  for (const auto& active : registry::recoveries_of(call.state, request.volume)) {
    if (!fulfils_request(call.state, *active, request)) continue;
    if (auto kept = protection::check_loss_bound(call.state, *active, request); !kept)
      return call.fail(kept.error());
    return call.reply(status_of_recovery(restore_info(call, active.key(), *active)));
  }
  const protection::LeaderFacts facts(call.state, call.core, call.at);
  const auto plan = protection::plan_recovery(facts.get(), request);
  if (!plan) return call.fail(plan.error());
  const registry::AccessControl access(call.state);
  const auto denial =
      access.denial(call.request.caller, needs_of_recovery(call.state, call.request.caller, *plan));
  if (!denial.empty()) return call.fail(denial.as(Errc::permission));
  if (auto fits = check_restore_quota(call, *plan); !fits) return call.fail(fits.error());
  VolumeRestoreInfo info = restore_info(call, registry::key_of_recovery(*plan), *plan);
  if (!begins) {
    info.step = RestoreStep::planned;
    return call.reply(status_of_recovery(info));
  }
  // This is refused if the proof exists, so that other restores keep theirs.
  if (!plan->absent.empty()) call.effects.propose(proof_of_absence(plan->absent, call.at.wall));
  const ChangedDocument begun{.value = Bytes(to_json(*plan)), .response = status_of_recovery(info)};
  const auto make = [begun](const DocumentRecord* row) -> Result<ChangedDocument> {
    const auto known = documents::volume_recoveries.read(row);
    if (!known.exists() || (known && !known->is_active())) return begun;
    return reasons::volume_in_use.of("another restore of this volume has just begun")
        .as(Errc::already_exists);
  };
  const std::string renamed = request.new_name.empty() ? "" : " as " + request.new_name;
  call.change_document(documents::volume_recoveries.name_of(info.key),
                       "recover volume " + request.volume + renamed + " on agent " + plan->to,
                       make);
}

void recover_volume(const Call& call, const wire::RecoverVolumeRequest& request) {
  plan_or_recover(call, request, !call.request.is_dry_run);
}

void plan_volume_recovery(const Call& call, const wire::PlanVolumeRecovery& plan) {
  plan_or_recover(call, plan.request, false);
}

void get_volume_recovery(const Call& call, const wire::GetVolumeRecovery& request) {
  const auto recovery = documents::volume_recoveries.find(call.state, request.key);
  const VolumeRestoreInfo info = restore_info(call, request.key, recovery.or_empty());
  if (info.volumes.empty() && info.emptied.empty())
    return call.fail(reasons::not_found("restore", request.key, "no such recovery is known"));
  call.reply(status_of_recovery(info));
}

bool is_restore_of(const VolumeRestoreInfo& info, const VolumeRecovery& recovery,
                   const std::string& name) {
  if (info.volumes.empty() && info.emptied.empty()) return false;
  std::vector<std::string> names = info.emptied;
  names.insert(names.end(), {"", info.key});
  for (const RestoredVolumeInfo& one : info.volumes)
    names.insert(names.end(), {one.name, one.origin, one.service});
  for (const VolumeRecovery& part : registry::parts_of_recovery(recovery)) {
    for (const auto& [service, instance] : part.instances)
      names.insert(names.end(), {service, service + "." + std::to_string(instance)});
  }
  return std::ranges::count(names, name) > 0;
}

void get_volume_restores(const Call& call, const wire::GetVolumeRestores& request) {
  VolumeRestoreList list;
  for (const auto& recovery : documents::volume_recoveries.all(call.state)) {
    VolumeRestoreInfo info = restore_info(call, recovery.key(), *recovery);
    if (is_restore_of(info, *recovery, request.name)) list.restores.push_back(std::move(info));
  }
  call.reply(std::move(list));
}

void cancel_volume_restore(const Call& call, const wire::CancelVolumeRestore& request) {
  if (!call.has_room()) return;
  const auto make = [key = request.key,
                     at = call.at.wall](const DocumentRecord* row) -> Result<ChangedDocument> {
    const auto known = documents::volume_recoveries.read(row);
    if (known.is_foreign()) return Error{Errc::unsupported, "a newer version manages this restore"};
    if (!known) return reasons::not_found("restore", key);
    if (!known->is_active() && !known->problem.empty()) return ChangedDocument{row->value};
    if (known->is_decided()) {
      return reasons::restore_decided
          .of("the restore is decided, and can no longer be cancelled; `cluster volumes` lists the "
              "replaced data, which is kept")
          .as(Errc::failed);
    }
    VolumeRecovery next = *known;
    protection::end_recovery(
        next, reasons::restore_cancelled.of("the restore was cancelled").as(Errc::failed), at);
    return ChangedDocument{Bytes(to_json(next))};
  };
  call.change_document(documents::volume_recoveries.name_of(request.key),
                       "cancel the restore " + request.key, make);
}

void remove_lost_agent(const Call& call, const wire::RemoveLostAgent& request) {
  const AgentId agent(request.agent);
  const AgentRecord* record = call.state.find(agent);
  if (record == nullptr) return call.fail(reasons::not_found("agent", request.agent));
  if (record->state == AgentRecord::State::gone) return call.reply(wire::Done{});
  const wire::Failure returned{protection::source_returned_error(request.agent)};
  if (call.core.is_connected(agent)) return call.reply(returned);
  if (!registry::recoveries_from(call.state, agent).empty()) {
    return call.fail(reasons::volume_in_use
                         .of("volumes of agent " + request.agent +
                             " are still being restored; `cluster volumes restores` lists them")
                         .as(Errc::already_exists));
  }
  if (call.core.fence_of(agent, call.at.now).state == AgentFence::State::pending)
    return call.fail(protection::not_fenced_error(request.agent));
  if (call.request.is_dry_run) return call.reply(wire::Done{});
  const Audited gone = call.guard.attach(
      audited(call.request.who, "declare agent " + request.agent + " gone", call.at.wall,
              DeclareGone{agent, "by an operator", call.at.wall}, call.request.caller.from),
      wire::Done{});
  const auto respond = [reply = call.reply, returned](master::Timestamp, const Result<void>& result,
                                                      master::Effects&) {
    if (result) return reply(wire::Done{});
    reply(registry::is_conflict(result.error().context) ? returned : wire::Failure{result.error()});
  };
  // The term, and so its core, lasts while its commands succeed.
  const auto declare = [&state = call.state, &core = call.core, reply = call.reply, agent, gone,
                        returned, respond](master::Timestamp, const Result<void>& result,
                                           master::Effects& effects) {
    if (!result) return reply(wire::Failure{result.error()});
    const DocumentRecord* proof = state.documents().get(document_of_absence(agent.value()));
    if (proof == nullptr || core.is_connected(agent)) return reply(returned);
    Audited guarded = gone;
    guarded.expected = ExpectedRevision{.name = proof->name, .revision = proof->revision};
    effects.propose(std::move(guarded), respond);
  };
  if (call.state.documents().contains(document_of_absence(request.agent)))
    return declare(call.at, {}, call.effects);
  call.effects.propose(proof_of_absence(request.agent, call.at.wall), declare);
}

}  // namespace

RequestKind handle_with(Handler<wire::RecoverVolumeRequest> handler) {
  return handler.needs<needs_for>().performs<recover_volume>();
}
RequestKind handle_with(Handler<wire::PlanVolumeRecovery> handler) {
  return handler.needs<needs_for>().performs<plan_volume_recovery>();
}
RequestKind handle_with(Handler<wire::GetVolumeRecovery> handler) {
  return handler.performs<get_volume_recovery>();
}
RequestKind handle_with(Handler<wire::GetVolumeRestores> handler) {
  return handler.performs<get_volume_restores>();
}
RequestKind handle_with(Handler<wire::CancelVolumeRestore> handler) {
  return handler.needs<needs_for>().performs<cancel_volume_restore>();
}
RequestKind handle_with(Handler<wire::RemoveLostAgent> handler) {
  return handler.performs<remove_lost_agent>();
}

}  // namespace cluster::operators
