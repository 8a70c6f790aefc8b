#include "client/volumes/protection.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <utility>

#include "api/model/volume_backups.hpp"
#include "api/rules/archive_rows.hpp"
#include "api/rules/recovery_requests.hpp"
#include "api/wire/protection_messages.hpp"
#include "api/wire/resource_messages.hpp"
#include "client/agents/agent_finder.hpp"
#include "client/agents/machine_probe.hpp"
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
  const bool uses_replica =
      options.replicas == ReplicaRestore::rebuild || options.replicas == ReplicaRestore::copy;
  std::set<std::string> present;
  for (const VolumeProtection& one : all) {
    if (!one.agent.empty()) present.insert(one.name);
  }
  const bool accepts_former = !options.id.empty() || options.force || !options.new_name.empty();
  std::erase_if(all, [&](const VolumeProtection& one) {
    const bool has_data = !one.points.empty() || one.missing_at != WallTime() ||
                          has_unlisted_archives(one) ||
                          (uses_replica && one.instance && !one.agent.empty());
    return !has_data || (!agent.empty() && one.agent != agent) ||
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
      if (one.agent.empty() && present.contains(one.name) && !accepts_former) {
        return reasons::volume_exists
            .of(fmt::format("the present volume {} has no backup; --id {} --force replaces it with "
                            "that of an earlier volume of this name",
                            one.name, one.id))
            .with("volume", one.name)
            .as(Errc::already_exists);
      }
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

// Sets `may_have_changed` unless the restore was refused, or has found damage before its decision.
Result<wire::RecoveryStatus> recover_one(const VolumeContext& context,
                                         const wire::RecoverVolumeRequest& request, bool dry_run,
                                         bool& may_have_changed) {
  const Call& call = context.call;
  Result<wire::RecoveryStatus> status = wire::RecoveryStatus();
  const auto has_verdict = [&]() -> Result<bool> {
    status = dry_run ? call.ask<wire::RecoveryStatus>(wire::PlanVolumeRecovery{request}).get()
                     : call.change<wire::RecoveryStatus>(request, {}).get();
    if (status || status.error().reason != reasons::backups_awaited) return true;
    return context.steps.wait(status.error().context);
  };
  context.steps.advise({});
  if (auto asked = context.steps.run({{.round = has_verdict}}); !asked) return asked.error();
  if (!status || dry_run) return status;
  const wire::GetVolumeRecovery query{status->key};
  const bool had_changed = std::exchange(may_have_changed, true);
  bool is_decided = false;
  const auto has_ended = [&]() -> Result<bool> {
    const RestoreStep step = status ? status->restore.step : RestoreStep::staging;
    is_decided |= step == RestoreStep::planned || step == RestoreStep::switching;
    status = call.ask<wire::RecoveryStatus>(query).get();
    if (!status) return status.error();
    return status->has_ended || failure_of_restore(*status) ? Result<bool>(true)
                                                            : context.steps.wait({});
  };
  context.steps.set_begun();
  context.steps.advise("the masters continue to restore " + request.volume, Outcome::maybe);
  if (auto ended = context.steps.run({{.round = has_ended}}); !ended) return ended.error();
  const auto failure = failure_of_restore(*status);
  if (!failure) return status;
  if (!is_decided && failure->reason == reasons::backup_damaged) may_have_changed = had_changed;
  return reasons::reworded(*failure, "cannot restore " + request.volume + ": " + failure->context);
}

VolumeResult result_of_recovery(const wire::RecoveryStatus& status, const wire::AgentRows& agents,
                                const RecoverVolumeOptions& options) {
  const auto host_of = [&](const std::string& place) {
    const auto agent = find_agent(agents, place);
    return agent ? agent->record.hostname : place;
  };
  VolumeResult result;
  std::vector<RestoredVolumeInfo> volumes = status.restore.volumes;
  if (status.restore.target.empty()) {
    for (const VolumeProtection& one : status.volumes)
      volumes.push_back({one.name, one.id, one.agent, one.service, one.instance, one.backed_up_at});
  } else {
    result.restores = {status.restore};
  }
  for (const RestoredVolumeInfo& one : volumes) {
    result.volumes.push_back(
        {.name = one.name,
         .agent = one.agent,
         .hostname = host_of(one.agent),
         .instance = one.instance ? fmt::format("{}.{}", one.service, *one.instance) : ""});
    result.notices.push_back(fmt::format(
        "{} volume {} on {} from {} of {}{}", options.dry_run ? "would restore" : "restored",
        one.name, host_of(one.agent), one.origin.empty() ? "its backup" : one.origin + " as",
        utc_text(one.taken_at), options.dry_run ? " on " + host_of(one.place) : ""));
  }
  for (const std::string& name :
       result.restores.empty() ? status.emptied : status.restore.emptied) {
    result.warnings.push_back(
        "the volume " + name +
        (options.replicas == ReplicaRestore::rebuild ? "" : " has no backup, so it") +
        (options.dry_run ? " would start empty" : " starts empty"));
  }
  return result;
}

bool is_on_connected_agent(const VolumeProtection& volume, const wire::AgentRows& agents) {
  return std::ranges::any_of(agents.rows, [&](const wire::AgentRow& row) {
    return row.connected && row.record.id.value() == volume.agent;
  });
}

bool is_in_restore(const VolumeProtection& volume, const wire::RecoveryStatus& status) {
  const VolumeRestoreInfo& restore = status.restore;
  const auto is_same = [&](const auto& one) {
    return one.name == volume.name && (one.id == volume.id || volume.agent == restore.source);
  };
  return std::ranges::any_of(status.volumes, is_same) ||
         std::ranges::any_of(restore.volumes, is_same) ||
         std::ranges::count(restore.emptied, volume.name) > 0;
}

// Narrows the volumes and checks the options for a name that stands for several volumes.
Result<void> fit_recovery(const std::string& name, ProtectedVolumes& chosen,
                          const RecoverVolumeOptions& options, const wire::AgentRows& agents) {
  if (options.copy_from && options.replicas != ReplicaRestore::copy)
    return Error{Errc::invalid_argument, "--copy-from needs --replicas copy"};
  if (chosen.size() < 2) return {};
  const VolumeProtection first = chosen.front();
  if (!options.new_name.empty()) {
    return Error{Errc::invalid_argument,
                 fmt::format("--as restores one volume; name it, such as {} or {}", first.name,
                             chosen[1].name)};
  }
  const auto is_other_instance = [&](const VolumeProtection& one) {
    return one.instance != first.instance;
  };
  if (name.empty() || name != first.service || std::ranges::none_of(chosen, is_other_instance))
    return {};
  const auto is_live = [&](const VolumeProtection& one) {
    return is_on_connected_agent(one, agents);
  };
  const bool uses_replica =
      options.replicas == ReplicaRestore::rebuild || options.replicas == ReplicaRestore::copy;
  if (uses_replica && std::ranges::all_of(chosen, is_live)) {
    return Error{Errc::invalid_argument,
                 fmt::format("no instance of {0} is lost; name the one that gets the data of the "
                             "others, such as {0}.{1}",
                             name, first.instance.value_or(0))};
  }
  // The instances that still run are the source of the data, or come along with a lost one.
  if ((uses_replica || options.replicas == ReplicaRestore::all || !options.force) &&
      !std::ranges::all_of(chosen, is_live))
    std::erase_if(chosen, is_live);
  if (options.force && options.replicas == ReplicaRestore::ask && options.agent.empty()) {
    return Error{Errc::invalid_argument,
                 fmt::format("if each instance of {} goes back to its own backup, one may be ahead "
                             "of another; choose --replicas all for replicas, or --replicas alone "
                             "for independent instances",
                             name)};
  }
  return {};
}

Result<void> recover_work(const std::string& name, const RecoverVolumeOptions& given,
                          const VolumeContext& context) {
  RecoverVolumeOptions options = given;
  auto chosen = select_recovered(context.call, name, options);
  if (!chosen) return chosen.error();
  const auto target =
      options.to.empty() ? AgentRecord() : find_target_agent(context.call, options.to);
  if (!target) return target.error();
  options.to = target->id.value();
  const auto agents = context.call.ask<wire::AgentRows>(wire::GetAgents()).get();
  if (!agents) return agents.error();
  if (auto fits = fit_recovery(name, *chosen, options, *agents); !fits) return fits;
  // The restored volume would get a writer while the original still has one.
  std::set<std::string> probed;
  for (const VolumeProtection& one : *chosen) {
    if (options.dry_run || !options.new_name.empty() || is_on_connected_agent(one, *agents) ||
        !probed.insert(one.agent).second)
      continue;
    if (auto is_off = check_machine_is_off(*agents, one.agent); !is_off) return is_off;
  }
  if (chosen->empty())
    context.report({.notices = {"agent " + options.agent + " has no volume with a backup"}});
  std::set<std::pair<std::string, std::string>> restored;
  Result<void> done;
  bool may_have_changed = false;
  for (const VolumeProtection& one : *chosen) {
    if (restored.contains({one.name, one.id})) continue;
    using Source = wire::ExpectedSource;
    const Source seen = is_on_connected_agent(one, *agents) ? Source::connected : Source::lost;
    const auto request =
        recovery_request(one, options, options.new_name.empty() ? seen : Source::any);
    auto status = recover_one(context, request, options.dry_run, may_have_changed);
    for (std::size_t i = 1;
         i < one.points.size() && !status && may_try_older(status.error(), options.allow_older);
         ++i)
      status = recover_one(context, request, options.dry_run, may_have_changed);
    // One volume that cannot be restored must not keep the others down.
    if (!status && done) done = status.error();
    if (!status && (status.error().reason == reasons::restore_cancelled ||
                    options.replicas == ReplicaRestore::all))
      break;
    if (!status) continue;
    for (const VolumeProtection& other : *chosen) {
      if (is_in_restore(other, *status)) restored.emplace(other.name, other.id);
    }
    context.report(result_of_recovery(*status, *agents, options));
  }
  if (done || options.dry_run) return done;
  Error error = std::move(done).error();
  if (may_have_changed) {
    error.outcome = Outcome::maybe;
  } else if (error.reason == reasons::backup_damaged) {
    error.outcome = Outcome::not_applied;
    error.context += "; nothing has changed";
  }
  return error;
}

CallKey key_of_recovery(const std::string& name, const RecoverVolumeOptions& options) {
  if (options.dry_run) return {};
  CallKey key =
      call_key(options.idempotency_key, "recover_volumes", name, options.agent, options.id,
               utc_text(options.at), options.to, options.allow_empty, options.force);
  // Receipts are stored, so the following options count only if one of them is set.
  if (options.new_name.empty() && options.not_before == WallTime() && !options.allow_older &&
      options.allow_empty_for.empty() && options.replicas == ReplicaRestore::ask &&
      !options.copy_from)
    return key;
  return call_key(key.key, key.call, options.new_name, utc_text(options.not_before),
                  options.allow_older, fmt::join(options.allow_empty_for, " "),
                  word_of(options.replicas), options.copy_from.has_value(),
                  options.copy_from.value_or(0));
}

Result<void> remove_points_call(const Call& call, const std::string& name, const std::string& id) {
  if (name.empty()) return Error{Errc::invalid_argument, "name a volume, an instance or a service"};
  const auto list = get_volume_protection(call, name).get();
  if (!list) return list.error();
  Result<void> done = no_scheduled_backup(name);
  for (const VolumeProtection& one : list->volumes) {
    const bool has_none =
        one.points.empty() && one.leftovers.empty() && one.missing_at == WallTime();
    if (has_none || (!id.empty() && one.id != id)) continue;
    done = call.change<void>(wire::RemoveRecoveryPointsRequest{one.name, one.id}, {}).get();
    if (!done) break;
  }
  return done;
}

}  // namespace

Op<VolumeProtectionList> get_volume_protection(Call call, std::string name) {
  const wire::GetVolumeProtection request{name};
  auto list = co_await call.ask<VolumeProtectionList>(request);
  if (list && name.empty())
    std::erase_if(list->volumes,
                  [&](const VolumeProtection& one) { return !call.shows(one.name); });
  co_return list;
}

}  // namespace cluster::calls

namespace cluster {

Op<VolumeProtectionList> Client::VolumeApi::protection(VolumeBackupListOptions options) const {
  options.name = qualified_name(client_.project_, options.name);
  return calls::start(client_, calls::get_volume_protection, std::move(options.name));
}

Op<VolumeResult> Client::VolumeApi::recover(std::string name, RecoverVolumeOptions options) const {
  name = qualified_name(client_.project_, name);
  for (std::string& volume : options.allow_empty_for)
    volume = qualified_name(client_.project_, volume);
  const std::string project(name.empty() ? client_.project_ : project_of_name(name));
  options.new_name = qualified_name(project, options.new_name);
  const auto key = calls::key_of_recovery(name, options);
  return calls::run_volume_work(
      client_, calls::keyed_work(
                   key, std::bind_front(calls::recover_work, std::move(name), std::move(options))));
}

Op<void> Client::VolumeApi::remove_recovery_points(std::string name,
                                                   RemoveRecoveryPointsOptions options) const {
  name = qualified_name(client_.project_, name);
  return calls::start_on_thread(client_, calls::remove_points_call, std::move(name),
                                std::move(options.id));
}

}  // namespace cluster
