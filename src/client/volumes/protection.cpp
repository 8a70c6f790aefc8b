#include "client/volumes/protection.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "api/wire/protection_messages.hpp"
#include "client/steps/on_thread.hpp"
#include "client/volumes/volume_work.hpp"
#include "cluster/project_names.hpp"
#include "cluster/text.hpp"

namespace cluster::calls {
namespace {

using ProtectedVolumes = std::vector<VolumeProtection>;

Error no_scheduled_backup(const std::string& name) {
  return {Errc::not_found, "there is no such scheduled backup of " + name +
                               "; `cluster volumes protection` lists them"};
}

Result<ProtectedVolumes> select_recovered(const Call& call, const std::string& name,
                                          const RecoverVolumeOptions& options) {
  if (name.empty() && options.agent.empty())
    return Error{Errc::invalid_argument, "name a volume, an instance, a service or an agent"};
  auto list = get_volume_protection(call, name).get();
  if (!list) return list.error();
  ProtectedVolumes& all = list->volumes;
  std::string agent = options.agent;
  // The masters may have forgotten a lost agent.
  if (!agent.empty() && std::ranges::count(all, agent, &VolumeProtection::agent) == 0) {
    const auto found = find_target_agent(call, agent);
    if (found) agent = found->id.value();
  }
  std::erase_if(all, [&](const VolumeProtection& one) {
    return one.points.empty() || (!agent.empty() && one.agent != agent) ||
           (!options.id.empty() && one.id != options.id);
  });
  if (all.empty() && !name.empty()) return no_scheduled_backup(name);
  std::ranges::stable_partition(all, [](const auto& one) { return !one.agent.empty(); });
  ProtectedVolumes chosen;
  for (const VolumeProtection& one : all) {
    const auto rival = std::ranges::find_if(chosen, [&](const VolumeProtection& other) {
      return other.name == one.name && other.instance == one.instance;
    });
    if (rival == chosen.end()) {
      chosen.push_back(one);
    } else if (rival->agent.empty() == one.agent.empty()) {
      return Error{Errc::invalid_argument,
                   fmt::format("several volumes named {} have backups; choose --id {} or --id {}, "
                               "which `cluster volumes protection` describes",
                               one.name, rival->id, one.id)};
    }
  }
  return chosen;
}

Result<wire::RecoveryStatus> recover_one(const VolumeContext& context,
                                         const wire::RecoverVolumeRequest& request) {
  auto status = context.call.change<wire::RecoveryStatus>(request, {}).get();
  if (!status) return status;
  const wire::GetVolumeRecovery query{status->key};
  const auto has_ended = [&]() -> Result<bool> {
    status = context.call.ask<wire::RecoveryStatus>(query).get();
    if (!status) return status.error();
    return status->has_ended ? Result<bool>(true) : context.steps.wait({});
  };
  context.steps.set_begun();
  context.steps.advise("the masters continue to restore " + request.volume, Outcome::maybe);
  if (auto ended = context.steps.run({{.round = has_ended}}); !ended) return ended.error();
  if (status->problem.empty()) return status;
  return Error{Errc::failed, "cannot restore " + request.volume + ": " + status->problem,
               Outcome::maybe};
}

VolumeResult result_of_recovery(const wire::RecoveryStatus& status) {
  VolumeResult result;
  for (const VolumeProtection& one : status.volumes) {
    result.volumes.push_back(
        {.name = one.name,
         .agent = one.agent,
         .hostname = status.hostname,
         .instance = one.instance ? fmt::format("{}.{}", one.service, *one.instance) : ""});
    result.notices.push_back(fmt::format("restored volume {} on {} from its backup of {}", one.name,
                                         status.hostname, utc_text(one.backed_up_at)));
  }
  for (const std::string& name : status.emptied)
    result.warnings.push_back("the volume " + name + " has no backup, so it starts empty");
  return result;
}

Result<void> recover_work(const std::string& name, const RecoverVolumeOptions& options,
                          const VolumeContext& context) {
  const auto chosen = select_recovered(context.call, name, options);
  if (!chosen) return chosen.error();
  const auto target =
      options.to.empty() ? AgentRecord() : find_target_agent(context.call, options.to);
  if (!target) return target.error();
  if (chosen->empty())
    context.report({.notices = {"agent " + options.agent + " has no volume with a backup"}});
  std::set<std::pair<std::string, std::string>> restored;
  Result<void> done;
  for (const VolumeProtection& one : *chosen) {
    if (restored.contains({one.name, one.id})) continue;
    const auto status = recover_one(context, {.volume = one.name,
                                              .id = one.id,
                                              .agent = one.agent,
                                              .at = options.at,
                                              .to = target->id.value(),
                                              .allow_empty = options.allow_empty,
                                              .force = options.force});
    // One volume that cannot be restored must not keep the others down.
    if (!status && done) done = status.error();
    if (!status) continue;
    for (const VolumeProtection& volume : status->volumes) restored.emplace(volume.name, volume.id);
    context.report(result_of_recovery(*status));
  }
  if (done || restored.empty()) return done;
  return Error{done.error().code, done.error().context, Outcome::maybe, done.error().reason};
}

Result<void> remove_points_call(const Call& call, const std::string& name, const std::string& id) {
  if (name.empty()) return Error{Errc::invalid_argument, "name a volume, an instance or a service"};
  const auto list = get_volume_protection(call, name).get();
  if (!list) return list.error();
  Result<void> done = no_scheduled_backup(name);
  for (const VolumeProtection& one : list->volumes) {
    if (one.points.empty() || (!id.empty() && one.id != id)) continue;
    done = call.change<void>(wire::RemoveRecoveryPointsRequest{one.name, one.id}, {}).get();
    if (!done) break;
  }
  return done;
}

}  // namespace

Op<VolumeProtectionList> get_volume_protection(Call call, std::string name) {
  const wire::GetVolumeProtection request{name};
  const auto is_known = co_await masters_know(call, request);
  if (!is_known) co_return is_known.error();
  if (!*is_known) co_return VolumeProtectionList();
  auto list = co_await call.ask<VolumeProtectionList>(request);
  if (list && name.empty())
    std::erase_if(list->volumes,
                  [&](const VolumeProtection& one) { return !call.shows(one.name); });
  co_return list;
}

}  // namespace cluster::calls

namespace cluster {

Op<VolumeProtectionList> Client::volume_protection(VolumeBackupListOptions options) const {
  options.name = qualified_name(project_, options.name);
  return calls::start(*this, calls::get_volume_protection, std::move(options.name));
}

Op<VolumeResult> Client::recover_volumes(std::string name, RecoverVolumeOptions options) const {
  name = qualified_name(project_, name);
  const auto key =
      calls::call_key(options.idempotency_key, "recover_volumes", name, options.agent, options.id,
                      utc_text(options.at), options.to, options.allow_empty, options.force);
  return calls::run_volume_work(
      *this, calls::keyed_work(
                 key, std::bind_front(calls::recover_work, std::move(name), std::move(options))));
}

Op<void> Client::remove_recovery_points(std::string name,
                                        RemoveRecoveryPointsOptions options) const {
  name = qualified_name(project_, name);
  return calls::start_on_thread(*this, calls::remove_points_call, std::move(name),
                                std::move(options.id));
}

}  // namespace cluster
