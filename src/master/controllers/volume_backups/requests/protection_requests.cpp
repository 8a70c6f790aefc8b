// Requests that list, restore and delete the scheduled backups of volumes.
#include <algorithm>
#include <iterator>
#include <utility>

#include "api/wire/protection_messages.hpp"
#include "base/task/spec_rules.hpp"
#include "master/controllers/volume_backups/recovery_plan.hpp"
#include "master/operator/requests/request_kinds.hpp"
#include "master/state/backup_holders.hpp"
#include "master/state/volume_access.hpp"

namespace cluster::operators {
namespace {

bool is_protected_as(const VolumeProtection& row, const std::string& name) {
  // Restored masters may have forgotten the service, but the volume's name still has it.
  if (const auto owner = owner_of_volume(row.name);
      row.service.empty() && owner &&
      (*owner == name || row.name.substr(0, row.name.rfind('.')) == name))
    return true;
  return name.empty() || row.name == name || row.service == name ||
         (row.instance && row.service + "." + std::to_string(*row.instance) == name);
}

void get_volume_protection(const Call& call, const wire::GetVolumeProtection& request) {
  const auto rights = registry::AccessControl(call.state).rights_of(call.request.caller);
  VolumeProtectionList list;
  for (auto& [row, role] : protection::list_protection({call.state, call.core.volume_reports()})) {
    if (is_protected_as(row, request.name) &&
        rights.allows(Right::view, registry::object_of_volume(call.state, row.name, role)))
      list.volumes.push_back(std::move(row));
  }
  call.reply(std::move(list));
}

RequestNeeds needs_for_backups(const Context& context, const char* what, const std::string& volume,
                               const std::string& id) {
  const auto history = documents::volume_backups.find(context.state, key_of_backups(volume, id));
  RequestNeeds all = needs(what, Right::agents);
  auto own = registry::needs_to_manage_volume(context.state, context.request.caller,
                                              history ? history->volume : volume,
                                              history.or_empty().identity.role);
  if (!own.empty()) all.needs = std::move(own);
  return all;
}

RequestNeeds needs_for(const Context& context, const wire::RecoverVolumeRequest& request) {
  return needs_for_backups(context, "recover a volume", request.volume, request.id);
}

RequestNeeds needs_for(const Context& context, const wire::RemoveRecoveryPointsRequest& request) {
  return needs_for_backups(context, "delete backups of a volume", request.volume, request.id);
}

// A recovery also changes the volumes and services that come with the requested one.
std::string refusal_of_recovery(const Call& call, const VolumeRecovery& plan) {
  const registry::AccessControl access(call.state);
  const Caller& caller = call.request.caller;
  if (access.allows(caller, Right::agents, {})) return {};
  std::vector<registry::AccessNeed> all;
  for (const RecoveredVolume& one : plan.volumes)
    std::ranges::copy(
        registry::needs_to_manage_volume(call.state, caller, one.volume, one.identity.role),
        std::back_inserter(all));
  for (const RecoveredInstance& one : plan.instances) {
    ServiceVolumes volumes = documents::volumes.find(call.state, one.service).or_empty();
    volumes.service = one.service;
    all.push_back({Right::run, registry::object_of_volumes(call.state.tables(), volumes)});
  }
  for (const auto& need : all) {
    if (std::string why = access.refusal(caller, need.right, need.object); !why.empty()) return why;
  }
  return {};
}

wire::RecoveryStatus status_of_recovery(const ClusterState& state, const std::string& key,
                                        const VolumeRecovery& recovery) {
  const AgentRecord* target = state.find(AgentId(recovery.to));
  wire::RecoveryStatus status{.key = key,
                              .hostname = target == nullptr ? recovery.to : target->hostname,
                              .emptied = recovery.emptied,
                              .has_ended = !recovery.is_active(),
                              .problem = recovery.problem};
  for (const RecoveredVolume& one : recovery.volumes) {
    const auto history =
        documents::volume_backups.find(state, key_of_backups(one.volume, one.identity.id));
    status.volumes.push_back({.name = one.volume,
                              .id = one.identity.id,
                              .agent = recovery.to,
                              .service = history.or_empty().service,
                              .instance = history.or_empty().instance,
                              .backed_up_at = one.backup.taken_at});
  }
  return status;
}

Result<VolumeRecovery> plan_requested_recovery(const Call& call,
                                               const wire::RecoverVolumeRequest& request) {
  master::Core& core = call.core;
  const jobs::Homes homes(call.state);
  const jobs::Bookings bookings(bookings_in(call.state.documents()));
  const services::ServiceTuning tuning;
  const services::StatusOf status_of = [&](const TaskRecord& task) {
    return std::optional(core.status_of(task));
  };
  const services::IsConnected is_connected = [&](const AgentId& agent) {
    return core.is_connected(agent);
  };
  const services::AgentNews news{.features = [&] { return core.all_features(); },
                                 .volumes = &core.volume_reports()};
  return protection::plan_recovery(
      {call.state, homes, bookings, tuning, call.at, status_of, is_connected, news}, request);
}

void recover_volume(const Call& call, const wire::RecoverVolumeRequest& request) {
  if (!call.is_valid(rules::problem_of_scoped_id("the volume's name", request.volume)) ||
      !call.has_room())
    return;
  // A client that was interrupted waits for its restore again.
  for (const auto& active : registry::recoveries_of(call.state, request.volume)) {
    const auto is_requested = [&](const RecoveredVolume& one) {
      return one.identity.id == request.id &&
             (request.at == WallTime() || one.backup.taken_at <= request.at);
    };
    if (std::ranges::any_of(active->volumes, is_requested))
      return call.reply(status_of_recovery(call.state, active.key(), *active));
  }
  const auto plan = plan_requested_recovery(call, request);
  if (!plan) return call.reply(wire::Failure{plan.error()});
  if (std::string why = refusal_of_recovery(call, *plan); !why.empty())
    return call.fail(Errc::permission, std::move(why));
  // Concurrent requests for volumes of the same set meet in one document.
  const RecoveredVolume& first =
      *std::ranges::min_element(plan->volumes, {}, &RecoveredVolume::volume);
  const std::string key = key_of_backups(first.volume, first.identity.id);
  const ChangedDocument begun{.value = Bytes(to_json(*plan)),
                              .response = status_of_recovery(call.state, key, *plan)};
  const auto make = [begun](const DocumentRecord* row) -> Result<ChangedDocument> {
    const auto known = documents::volume_recoveries.read(row);
    if (!known.exists() || (known && !known->is_active())) return begun;
    return Error{Errc::already_exists, "another restore of this volume has just begun"};
  };
  call.change_document(documents::volume_recoveries.name_of(key),
                       "recover volume " + request.volume + " on agent " + plan->to, make);
}

void get_volume_recovery(const Call& call, const wire::GetVolumeRecovery& request) {
  const auto recovery = documents::volume_recoveries.find(call.state, request.key);
  const auto rights = registry::AccessControl(call.state).rights_of(call.request.caller);
  const auto is_visible = [&](const RecoveredVolume& one) {
    return rights.allows(Right::view,
                         registry::object_of_volume(call.state, one.volume, one.identity.role));
  };
  if (std::ranges::none_of(recovery.or_empty().volumes, is_visible))
    return call.fail(Errc::not_found, "no such recovery is known");
  call.reply(status_of_recovery(call.state, request.key, *recovery));
}

void remove_recovery_points(const Call& call, const wire::RemoveRecoveryPointsRequest& request) {
  if (!call.is_valid(rules::problem_of_scoped_id("the volume's name", request.volume)) ||
      !call.has_room())
    return;
  const auto make = [volume =
                         request.volume](const DocumentRecord* row) -> Result<ChangedDocument> {
    const auto known = documents::volume_backups.read(row);
    if (known.is_foreign())
      return Error{Errc::unsupported, "a newer version manages the backups of " + volume};
    if (!known) return Error{Errc::not_found, "the volume " + volume + " has no scheduled backup"};
    VolumeBackupHistory history = *known;
    history.expired.insert(history.expired.end(), known->backups.begin(), known->backups.end());
    history.backups.clear();
    return ChangedDocument{.value = Bytes(to_json(history))};
  };
  call.change_document(
      documents::volume_backups.name_of(key_of_backups(request.volume, request.id)),
      "delete the backups of volume " + request.volume, make);
}

}  // namespace

RequestKind handle_with(Handler<wire::GetVolumeProtection> handler) {
  return handler.performs<get_volume_protection>();
}
RequestKind handle_with(Handler<wire::RecoverVolumeRequest> handler) {
  return handler.needs<needs_for>().performs<recover_volume>();
}
RequestKind handle_with(Handler<wire::GetVolumeRecovery> handler) {
  return handler.performs<get_volume_recovery>();
}
RequestKind handle_with(Handler<wire::RemoveRecoveryPointsRequest> handler) {
  return handler.needs<needs_for>().performs<remove_recovery_points>();
}

}  // namespace cluster::operators
