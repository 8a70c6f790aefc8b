// Lists and cancels the restores of scheduled backups.
#include <algorithm>
#include <string>
#include <utility>

#include "api/wire/protection_messages.hpp"
#include "base/reasons/reasons.hpp"
#include "client/steps/on_thread.hpp"
#include "client/volumes/volume_finder.hpp"
#include "cluster/client.hpp"
#include "cluster/project_names.hpp"

namespace cluster::calls {
namespace {

bool shows_restore(const Call& call, const VolumeRestoreInfo& restore) {
  const auto shows = [&](const std::string& name) { return call.shows(name); };
  return std::ranges::any_of(restore.volumes, shows, &RestoredVolumeInfo::name) ||
         std::ranges::any_of(restore.emptied, shows);
}

Op<VolumeRestoreList> list_volume_restores(Call call, std::string name) {
  const wire::GetVolumeRestores request{name};
  auto list = co_await call.ask<VolumeRestoreList>(request);
  if (list && name.empty())
    std::erase_if(list->restores, [&](const auto& one) { return !shows_restore(call, one); });
  co_return list;
}

Result<VolumeRestoreList> cancel_restores_call(const Call& call, const std::string& name,
                                               const CancelRestoreOptions& options) {
  if (name.empty() && options.agent.empty() && options.key.empty())
    return Error{Errc::invalid_argument, "name a volume, an instance, a service or an agent"};
  auto list = list_volume_restores(call, name).get();
  if (!list) return list;
  auto& chosen = list->restores;
  std::string agent = options.agent;
  if (!agent.empty() && std::ranges::count(chosen, agent, &VolumeRestoreInfo::source) == 0) {
    const auto found = find_target_agent(call, agent);
    if (!found) return found.error();
    agent = found->id.value();
  }
  std::erase_if(chosen, [&](const VolumeRestoreInfo& one) {
    return (!agent.empty() && one.source != agent) ||
           (!options.key.empty() && one.key != options.key);
  });
  if (chosen.empty()) {
    const std::string& subject = !name.empty() ? name : agent.empty() ? options.key : options.agent;
    return reasons::not_found(
        "restore", subject,
        "there is no restore of " + subject + "; `cluster volumes restores` lists them");
  }
  // If all have ended, the leader says whether the call is a repetition or comes too late.
  const auto has_ended = [](const VolumeRestoreInfo& one) { return one.ended_at != WallTime(); };
  if (!std::ranges::all_of(chosen, has_ended)) std::erase_if(chosen, has_ended);
  Result<void> done;
  for (VolumeRestoreInfo& one : chosen) {
    const auto cancelled = call.change<void>(wire::CancelVolumeRestore{one.key}, {}).get();
    if (done) done = cancelled;
    if (!cancelled) continue;
    const auto status = call.ask<wire::RecoveryStatus>(wire::GetVolumeRecovery{one.key}).get();
    if (status) one = status->restore;
  }
  if (done) return list;
  Error error = done.error();
  if (chosen.size() > 1) error.outcome = Outcome::maybe;
  return error;
}

}  // namespace
}  // namespace cluster::calls

namespace cluster {

Op<VolumeRestoreList> Client::VolumeApi::list_restores(VolumeBackupListOptions options) const {
  return calls::start(client_, calls::list_volume_restores,
                      qualified_name(client_.project_, options.name));
}

Op<VolumeRestoreList> Client::VolumeApi::cancel_restore(std::string name,
                                                        CancelRestoreOptions options) const {
  return calls::start_on_thread(client_, calls::cancel_restores_call,
                                qualified_name(client_.project_, name), std::move(options));
}

}  // namespace cluster
